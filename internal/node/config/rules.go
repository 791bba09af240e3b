package config

import (
	"math"
	"path"
	"strings"
	"time"
)

// Moment is a point of the start at which a kubelet refuses values of its configuration.
type Moment int

// The moments, in the kubelet's order. During validation the kubelet collects all faults. At the other moments it stops
// at the first.
const (
	AtFlags Moment = iota
	AtValidation
	// AtValidationEnd is the part of the validation that follows reservedMemory.
	AtValidationEnd
	// AtSetup is when the kubelet creates its server and its managers.
	AtSetup
)

const invalid = "invalid configuration: "

// rules are the values that a kubelet refuses on any node, in its order and with its words. They follow
// ValidateKubeletFlags in cmd/kubelet/app/options, ValidateKubeletConfiguration in pkg/kubelet/apis/config/validation,
// and the constructors that check a field later.
var rules = [...][]rule{
	AtFlags: {
		refuse("--node-labels", hasReservedLabels, badFlags+"unknown 'kubernetes.io' or 'k8s.io' labels specified with "+
			"--node-labels: {labels}\n--node-labels in the 'kubernetes.io' namespace must begin with an allowed prefix ("+
			strings.Join(kubeletNamespaces, ", ")+") or be in the specifically allowed set ({allowedLabels})"),
		oneOf("logging.format", noLogging+`logging.format: Invalid value: "{}": Unsupported log format`, "text json"),
		refuse("logging.format", all(is("json"), gateOff("LoggingBetaOptions")),
			noLogging+"logging.format: Forbidden: Log format json is disabled, see LoggingBetaOptions feature"),
		refuse("logging.vmodule", all(isSet, of("logging.format", is("json"))),
			noLogging+"logging.vmodule: Forbidden: Only supported for text log format"),
	},
	AtValidation: {
		refuse("nodeLeaseDurationSeconds", below(1), invalid+"{name} must be greater than 0"),
		refuse("enforceNodeAllocatable", all(isSet, withoutQOS),
			invalid+"{name} is not supported unless cgroupsPerQOS (--cgroups-per-qos) is set to true").until("1.30").or("cgroupsPerQOS"),
		refuse("systemCgroups", all(isSet, of("cgroupRoot", not(isSet))),
			invalid+"{name} was specified and cgroupRoot (--cgroup-root) was not specified"),
		notNegative("eventBurst"),
		notNegative("eventRecordQPS"),
		refuse("healthzPort", outside(0, math.MaxUint16), invalid+"{name} {} must be between 1 and 65535, inclusive"),
		refuse("cpuCFSQuotaPeriod", all(gateOff(gateQuotaPeriod), outside(100*time.Millisecond, 100*time.Millisecond)),
			invalid+"{name} {{}} requires feature gate "+gateQuotaPeriod),
		refuse("cpuCFSQuotaPeriod", all(gateOn(gateQuotaPeriod), outside(time.Millisecond, time.Second)),
			invalid+"{name} {{}} must be between 1ms and 1sec, inclusive"),
		between("imageGCHighThresholdPercent", 0, 100),
		between("imageGCLowThresholdPercent", 0, 100),
		refuse("imageGCLowThresholdPercent", not(lessThan("imageGCHighThresholdPercent")),
			invalid+"{name} {} must be less than imageGCHighThresholdPercent (--image-gc-high-threshold) {other}").or("imageGCHighThresholdPercent"),
		refuse("imageMaximumGCAge", all(isSet, gateOff("ImageMaximumGCAge")), invalid+needsMaximumAge+"ImageMaximumGCAge").until("1.29"),
		refuse("imageMaximumGCAge", all(isSet, gateOff("ImageMaximumGCAge")), invalid+needsMaximumAge+"{name}").from("1.30"),
		refuse("imageMinimumGCAge", below(0), invalid+"imageMinimumGCAge {} must not be negative").from("1.36"),
		refuse("imageMaximumGCAge", below(0), invalid+"{name} {} must not be negative"),
		refuse("imageMaximumGCAge", all(above(0), not(greaterThan("imageMinimumGCAge"))),
			invalid+"{name} {} must be greater than imageMinimumGCAge {other}").or("imageMinimumGCAge"),
		refuse("defaultPodSysctls", all(isSet, gateOff("DefaultPodSysctls")),
			invalid+"DefaultPodSysctls feature gate is required for Kubelet configuration option {name}"),
		between("iptablesDropBit", 0, 31),
		between("iptablesMasqueradeBit", 0, 31),
		notNegative("kubeAPIBurst"),
		notNegative("kubeAPIQPS"),
		refuse("nodeStatusMaxImages", below(-1), invalid+"{name} {} must be -1 or greater"),
		notNegative("maxOpenFiles"),
		notNegative("maxPods"),
		between("oomScoreAdj", -1000, 1000),
		notNegative("podsPerCore"),
		between("port", 1, math.MaxUint16),
		between("readOnlyPort", 0, math.MaxUint16),
		notNegative("registryBurst"),
		notNegative("registryPullQPS"),
		refuse("maxParallelImagePulls", below(1), invalid+"{name} {} must be a positive number"),
		refuse("maxParallelImagePulls", all(above(1), of("serializeImagePulls", isSet)),
			invalid+"{name} cannot be larger than 1 unless SerializeImagePulls (--serialize-image-pulls) is set to false"),
		refuse("serverTLSBootstrap", all(isSet, gateOff("RotateKubeletServerCertificate")),
			invalid+"serverTLSBootstrap true requires feature gate RotateKubeletServerCertificate"),
		oneOf("clientCertificateKeyAlgorithm", invalid+`{name} "{}" is not a supported algorithm`, keyAlgorithms),
		oneOf("serverCertificateKeyAlgorithm", invalid+`{name} "{}" is not a supported algorithm`, keyAlgorithms),
		refuse("tlsMinVersion", all(is("", "VersionTLS10", "VersionTLS11", "VersionTLS12"), of("serverCertificateKeyAlgorithm", is("ML-DSA-44", "ML-DSA-65", "ML-DSA-87"))),
			invalid+`tlsMinVersion "{}" is incompatible with serverCertificateKeyAlgorithm "{other}", ML-DSA requires VersionTLS13`).or("serverCertificateKeyAlgorithm"),
		refuse("runOnce", isSet, invalid+"runOnce (--runOnce) true, Runonce mode has been deprecated and should not be set").from("1.32"),
		forEach("registerWithTaints",
			refuse("", isBadTaint, "invalid taint: {taint}"),
			refuse("", func(s setting) bool { return s.member("timeAdded") != "" }, invalid+"taint.TimeAdded is not nil")),
		oneOf("topologyManagerPolicy", invalid+`{name} "{}" must be one of: ["none" "best-effort" "restricted" "single-numa-node"]`,
			"none best-effort restricted single-numa-node"),
		oneOf("topologyManagerScope", invalid+`{name} "{}" must be one of: "container", or "pod"`, "container pod"),
		refuse(criticalGrace, all(gateOn(gateShutdown), greaterThan(grace)), invalid+"{name} {{}} must be <= shutdownGracePeriod {{other}}").or(grace),
		refuse(grace, all(gateOn(gateShutdown), isSet, below(time.Second)), invalid+"{name} {{}} must be either zero or otherwise >= 1 sec"),
		refuse(criticalGrace, all(gateOn(gateShutdown), isSet, below(time.Second)), invalid+"{name} {{}} must be either zero or otherwise >= 1 sec"),
		refuse(grace, all(gateOff(gateShutdown), hasGracePeriod),
			invalid+"specifying "+grace+" or "+criticalGrace+" requires feature gate "+gateShutdown).or(criticalGrace),
		refuse("shutdownGracePeriodByPodPriority", all(isSet, gateOn(gateShutdownPriority), hasGracePeriod),
			invalid+"Cannot specify both {name} and shutdownGracePeriod at the same time"),
		refuse("shutdownGracePeriodByPodPriority", all(isSet, gateOff(gateShutdownPriority)),
			invalid+"Specifying {name} requires feature gate "+gateShutdownPriority),
		oneOf(swap, invalid+`{name} "{}" must be one of: "", "LimitedSwap", or "UnlimitedSwap"`, " LimitedSwap UnlimitedSwap").when(gateOn("NodeSwap")).until("1.29"),
		oneOf(swap, invalid+`{name} "{}" must be one of: "", "LimitedSwap" or "NoSwap"`, " LimitedSwap NoSwap").when(gateOn("NodeSwap")).from("1.30").until("1.37"),
		oneOf(swap, invalid+`{name} "{}" must be one of: "", "LimitedSwap", "NoSwap" or "WorkloadControlledSwap"`, " LimitedSwap NoSwap WorkloadControlledSwap").from("1.38"),
		refuse(swap, all(is("WorkloadControlledSwap"), gateOff("WorkloadControlledSwap")),
			invalid+`{name} "{}" requires feature gate WorkloadControlledSwap`).from("1.38"),
		refuse(swap, all(isSet, gateOff("NodeSwap")), invalid+"{name} cannot be set when NodeSwap feature flag is disabled").until("1.37"),
		refuse(restartPeriod, all(gateOn(GateRestartPeriod), is("")),
			invalid+"FeatureGate KubeletCrashLoopBackOffMax is enabled, CrashLoopBackOff.MaxContainerRestartPeriod must be set"),
		refuse(restartPeriod, all(gateOn(GateRestartPeriod), not(is("")), outside(time.Second, 300*time.Second+time.Millisecond-1)),
			invalid+"CrashLoopBackOff.MaxContainerRestartPeriod (got: {seconds} seconds) must be set between 1s and 300s"),
		refuse(restartPeriod, all(gateOff(GateRestartPeriod), not(is(""))),
			invalid+"FeatureGate KubeletCrashLoopBackOffMax not enabled, CrashLoopBackOff.MaxContainerRestartPeriod must not be set"),
		refuse(enforce, all(has("system-reserved"), has("system-reserved-compressible")),
			invalid+`both "system-reserved" and "system-reserved-compressible" cannot be specified together in {name}`).from("1.32"),
		refuse(enforce, all(has("kube-reserved"), has("kube-reserved-compressible")),
			invalid+`both "kube-reserved" and "kube-reserved-compressible" cannot be specified together in {name}`).from("1.32"),
		forEach(enforce,
			refuse("", isRepeated, invalid+`duplicated enforcements "{}" in {name}`).from("1.31"),
			refuse("", all(is("system-reserved"), of("systemReservedCgroup", not(isSet))), invalid+needsSystemCgroup+`"{}" contained in {name}`).until("1.31"),
			refuse("", all(is("kube-reserved"), of("kubeReservedCgroup", not(isSet))), invalid+needsKubeCgroup+`"{}" contained in {name}`).until("1.31"),
			refuse("", all(is("system-reserved", "system-reserved-compressible"), of("systemReservedCgroup", not(isSet))),
				invalid+needsSystemCgroup+`"system-reserved" or "system-reserved-compressible" included in {name}`).from("1.32"),
			refuse("", all(is("kube-reserved", "kube-reserved-compressible"), of("kubeReservedCgroup", not(isSet))),
				invalid+needsKubeCgroup+`"kube-reserved" or "kube-reserved-compressible" included in {name}`).from("1.32"),
			refuse("", all(is("none"), of(enforce, func(s setting) bool { return len(s.items()) > 1 })),
				invalid+`{name} may not contain additional enforcements when "none" is specified`),
			oneOf("", invalid+`option "{}" specified for {name}. Valid options are "pods", "system-reserved", "kube-reserved", or "none"`,
				"pods system-reserved kube-reserved none").until("1.31"),
			oneOf("", invalid+`option "{}" specified for {name}. Valid options are "pods", "system-reserved", "system-reserved-compressible", `+
				`"kube-reserved", "kube-reserved-compressible" or "none"`,
				"pods system-reserved system-reserved-compressible kube-reserved kube-reserved-compressible none").from("1.32"),
			refuse("", all(withoutQOS, is("pods", "system-reserved", "kube-reserved")), invalid+needsQOS).from("1.31"),
			refuse("", all(withoutQOS, is("system-reserved-compressible", "kube-reserved-compressible")), invalid+needsQOS).from("1.32"),
		).or("cgroupsPerQOS"),
		oneOf("hairpinMode", invalid+`option "{}" specified for {name}. Valid options are "none", "hairpin-veth" or "promiscuous-bridge"`,
			"none hairpin-veth promiscuous-bridge"),
		oneOf(pullPolicy, invalid+`option "{}" specified for {name}. Valid options are "NeverVerify", "NeverVerifyPreloadedImages", `+
			`"NeverVerifyAllowlistedImages" or "AlwaysVerify"`,
			"NeverVerify NeverVerifyPreloadedImages NeverVerifyAllowlistedImages AlwaysVerify").when(gateOn(GateImagePull)),
		refuse(pullAllowlist, all(isSet, gateOn(GateImagePull), of(pullPolicy, not(is("NeverVerifyAllowlistedImages")))),
			invalid+"can't set `{name}` if `imagePullCredentialsVertificationPolicy` is not \"NeverVerifyAllowlistedImages\""),
		refuse(pullPolicy, all(isSet, gateOff(GateImagePull)), invalid+"`{name}` must not be set if "+GateImagePull+" feature gate is not enabled"),
		refuse(pullAllowlist, all(isSet, gateOff(GateImagePull)), invalid+"`{name}` must not be set if "+GateImagePull+" feature gate is not enabled"),
		refuse("reservedSystemCPUs", all(isSet, func(s setting) bool { return s.SystemReservedCgroup+s.KubeReservedCgroup != "" }),
			invalid+"can't use {name} with systemReservedCgroup (--system-reserved-cgroup) or kubeReservedCgroup (--kube-reserved-cgroup)"),
		refuse("reservedSystemCPUs", func(s setting) bool { return cpuListError(s) != nil },
			invalid+"unable to parse {name} {}, error: {cpuListError}"),
	},
	AtValidationEnd: {
		refuse("failCgroupV1", all(isSet, onCgroupV1), refusesV1+"in maintenance mode").until("1.34"),
		refuse("failCgroupV1", all(isSet, onCgroupV1), refusesV1+"unsupported and will be removed in a future release").from("1.35"),
		refuse("singleProcessOOMKill", all(not(isSet), onCgroupV1), invalid+"{name} must not be explicitly set to false when using cgroup v1"),
		refuse(idsPerPod, below(idBlock), invalid+"{name} must not be less than 65536"),
		refuse(idsPerPod, all(above(idBlock), not(isWholeBlocks)), invalid+"{name} must be a multiple of 65536"),
		refuse(idsPerPod, all(above[int64](math.MaxUint32), isWholeBlocks), invalid+"{name} must not be more than 4294967295"),
		refuse("showHiddenMetricsForVersion", all(isSet, not(isPreviousRelease)),
			"--show-hidden-metrics-for-version must be omitted or have the value '{previous}'. Only the previous minor version is allowed").until("1.35"),
		refuse("showHiddenMetricsForVersion", all(isSet, not(isPreviousRelease)), `invalid {name}: {name}: Invalid value: "{}": `+
			"must be omitted or have the value '{previous}'; only the previous minor version is allowed").from("1.36"),
		refuse("tracing", gateOff("KubeletTracing"), invalid+"tracing should not be configured if KubeletTracing feature flag is disabled.").until("1.33"),
		refuse(samplingRate, below(0), "{name}: Invalid value: {}: sampling rate must be positive"),
		refuse(samplingRate, above(1_000_000), "{name}: Invalid value: {}: sampling rate per million must be less than or equal to one million"),
		refuse("memoryThrottlingFactor", all(gateOff("MemoryQoS"), outside(0.9, 0.9)),
			invalid+"{name} must not be set when MemoryQoS feature gate is disabled").from("1.37"),
		refuse("memoryThrottlingFactor", not(isFraction), invalid+"{name} {} must be greater than 0 and less than or equal to 1.0"),
		refuse(protection, all(is("TieredReservation"), gateOff("MemoryQoS")), invalid+`{name} "{}" requires MemoryQoS feature gate to be enabled`),
		refuse(protection, all(is("Soft", "Hard"), gateOff(gateProtection)), invalid+`{name} "{}" requires `+gateProtection+" feature gate to be enabled").from("1.38"),
		oneOf(protection, invalid+`option "{}" specified for {name}. Valid options are "None" or "TieredReservation"`, "None TieredReservation").until("1.37"),
		oneOf(protection, invalid+`"{}" specified for {name}. Valid options are "None" or "TieredReservation"`,
			"None TieredReservation Soft Hard").when(gateOff(gateProtection)).from("1.38"),
		oneOf(protection, invalid+`"{}" specified for {name}. Valid options are "None", "TieredReservation", "Soft" or "Hard"`,
			"None TieredReservation Soft Hard").when(gateOn(gateProtection)),
		refuse("containerRuntimeEndpoint", is(""), invalid+"the containerRuntimeEndpoint was not specified or empty"),
		refuse("enableSystemLogQuery", all(isSet, gateOff("NodeLogQuery")), invalid+"NodeLogQuery feature gate is required for enableSystemLogHandler").until("1.34"),
		refuse("enableSystemLogQuery", all(isSet, gateOff("NodeLogQuery")), invalid+"NodeLogQuery feature gate is required for {name}").from("1.35"),
		refuse("enableSystemLogQuery", all(isSet, of("enableSystemLogHandler", not(isSet))), invalid+"enableSystemLogHandler is required for {name}"),
		refuse("containerLogMaxWorkers", below(1), invalid+"{name} must be greater than or equal to 1"),
		refuse("containerLogMonitorInterval", below(3*time.Second), invalid+"{name} must be a positive time duration greater than or equal to 3s"),
		refuse("containerLogMaxFiles", below(2), invalid+"containerLogMaxFiles must be greater than 1").from("1.33"),
		refuse("podLogsDir", is(""), invalid+"{name} was not specified"),
		refuse("podLogsDir", func(s setting) bool { return !path.IsAbs(s.text()) }, invalid+`pod logs path "{}" must be absolute path`),
		refuse("podLogsDir", func(s setting) bool { return path.Clean(s.text()) != s.text() }, invalid+`pod logs path "{}" must be normalized`),
		refuse("podLogsDir", isBeyondASCII, invalid+`pod logs path "{}" mut contains ASCII characters only`),
	},
	AtSetup: {
		forEach("tlsCipherSuites", oneOf("", noDependencies+"Cipher suite {} not supported or doesn't exist", cipherSuites)),
		oneOf("tlsMinVersion", noDependencies+`unknown tls version "{}"`, " VersionTLS10 VersionTLS11 VersionTLS12 VersionTLS13"),
		oneOf("authorization.mode", noRun+"unknown authorization mode {}", "AlwaysAllow Webhook"),
		refuse("syncFrequency", below(1), noKubelet+"invalid sync frequency {nanoseconds}"),
		refuse("evictionSoft", func(s setting) bool { return signalWithoutGrace(s) != "" },
			noKubelet+"grace period must be specified for the soft eviction threshold {signal}"),
		refuse("fileCheckFrequency", all(below(1), of("staticPodPath", isSet)), "panic: non-positive interval for NewTicker"),
		refuse("containerLogMaxFiles", below(2), noKubelet+"failed to initialize container log manager: invalid MaxFiles {}, must be > 1").until("1.32"),
		refuse("containerLogMaxSize", func(s setting) bool { return logSizeError(s) != nil },
			noKubelet+`failed to initialize container log manager: failed to parse container log max size "{}": {logSizeError}`),
	},
}

// Fields, feature gates and words that several rules share.
const (
	enforce       = "enforceNodeAllocatable"
	grace         = "shutdownGracePeriod"
	criticalGrace = "shutdownGracePeriodCriticalPods"
	swap          = "memorySwap.swapBehavior"
	restartPeriod = "crashLoopBackOff.maxContainerRestartPeriod"
	pullPolicy    = "imagePullCredentialsVerificationPolicy"
	pullAllowlist = "preloadedImagesVerificationAllowlist"
	idsPerPod     = "userNamespaces.idsPerPod"
	samplingRate  = "tracing.samplingRatePerMillion"
	protection    = "memoryReservationPolicy"

	gateQuotaPeriod      = "CustomCPUCFSQuotaPeriod"
	gateShutdown         = "GracefulNodeShutdown"
	gateShutdownPriority = "GracefulNodeShutdownBasedOnPodPriority"
	gateProtection       = "NodeMemoryReservationPolicy"

	needsMaximumAge   = "ImageMaximumGCAge feature gate is required for Kubelet configuration option "
	needsSystemCgroup = "systemReservedCgroup (--system-reserved-cgroup) must be specified when "
	needsKubeCgroup   = "kubeReservedCgroup (--kube-reserved-cgroup) must be specified when "
	needsQOS          = `cgroupsPerQOS (--cgroups-per-qos) must be set to true when "{}" contained in {name}`
	refusesV1         = "kubelet is configured to not run on a host using cgroup v1. cgroup v1 support is "
	badFlags          = "failed to validate kubelet flags: "
	noLogging         = "initialize logging: "
	noDependencies    = "failed to construct kubelet dependencies: "
	noRun             = "failed to run Kubelet: "
	noKubelet         = noRun + "failed to create kubelet: "

	// idBlock is the number of user IDs of which idsPerPod must be a multiple.
	idBlock       = 1 << 16
	keyAlgorithms = "ECDSA-P256 ECDSA-P384 RSA-2048 RSA-3072 RSA-4096 ML-DSA-44 ML-DSA-65 ML-DSA-87"
	// cipherSuites are those of Go's crypto/tls, and two older names.
	cipherSuites = "TLS_AES_128_GCM_SHA256 TLS_AES_256_GCM_SHA384 TLS_CHACHA20_POLY1305_SHA256 TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256 TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305 TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256 TLS_ECDHE_ECDSA_WITH_RC4_128_SHA TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256 TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305 TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256 TLS_ECDHE_RSA_WITH_RC4_128_SHA TLS_RSA_WITH_3DES_EDE_CBC_SHA TLS_RSA_WITH_AES_128_CBC_SHA TLS_RSA_WITH_AES_128_CBC_SHA256 TLS_RSA_WITH_AES_128_GCM_SHA256 TLS_RSA_WITH_AES_256_CBC_SHA TLS_RSA_WITH_AES_256_GCM_SHA384 TLS_RSA_WITH_RC4_128_SHA"
)

// The labels of Kubernetes that a kubelet may give its own node.
var (
	kubeletNamespaces = []string{"kubelet.kubernetes.io", "node.kubernetes.io"}
	kubeletLabels     = strings.Fields(`beta.kubernetes.io/arch beta.kubernetes.io/instance-type beta.kubernetes.io/os
		failure-domain.beta.kubernetes.io/region failure-domain.beta.kubernetes.io/zone kubernetes.io/arch kubernetes.io/hostname
		kubernetes.io/os node.kubernetes.io/instance-type topology.kubernetes.io/region topology.kubernetes.io/zone`)
)

// defaults are the default values that rules and checks compare with. Any other field passes its rules if it is not set.
var defaults = map[string]any{
	"imageGCHighThresholdPercent": 85, "imageGCLowThresholdPercent": 80, "imageMinimumGCAge": "2m", "imageMaximumGCAge": "0s",
	grace: "0s", criticalGrace: "0s", enforce: []any{"pods"}, "tlsMinVersion": "",
	"cgroupsPerQOS": true, "serializeImagePulls": true, "enableSystemLogHandler": true, "enableServer": true, FailSwapOnField: true,
}

// zeroIsDefault are the fields in which the kubelet replaces 0 or "" from a file with the default. A flag can still set
// them to zero. Only fields that have a rule are listed.
var zeroIsDefault = []string{"authorization.mode", "containerLogMaxSize", "containerRuntimeEndpoint", "fileCheckFrequency", "hairpinMode",
	"imageMinimumGCAge", "logging.format", "maxPods", protection, "nodeLeaseDurationSeconds", "podLogsDir", "port", "syncFrequency"}
