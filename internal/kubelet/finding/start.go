package finding

// Findings about a kubelet's start on a node: why it does not start, or what running pods lose when it does.
//
// Many rows have only "%s" and no hint. Their message quotes the kubelet, and their advice depends on the node, so
// the code that assesses the node supplies both. An error becomes a warning if it affects only some of the
// selected kubelets.
var (
	ConfigRefused  = Row{"config-refused", Error, "%s", ""}
	ConfigUnfit    = Row{"config-unfit", Error, "%s", ""}
	FieldsIgnored  = Row{"config-fields-dropped", Warning, "%s", ""}
	NoConfigKind   = Row{"config-without-kind", Error, "%s", ""}
	FieldTwice     = Row{"config-field-twice", Warning, "%s", ""}
	ReservedSum    = Row{"reserved-memory-sum", Error, "%s", ""}
	NoCPUs         = Row{"no-cpus", Error, "%s", ""}
	PolicyChanged  = Row{"policy-changed", Error, "%s", ""}
	FileRefused    = Row{"state-file-refused", Error, "%s", ""}
	StateIgnored   = Row{"state-forgotten", Warning, "%s", ""}
	DevicesIgnored = Row{"devices-forgotten", Warning, "%s", ""}
	SharedEmpty    = Row{"default-set-empty", Error, "%s", ""}
	ReservedCPUs   = Row{"reserved-cpus-changed", Error, "%s", ""}
	Overlap        = Row{"assignment-overlap", Error, "%s", ""}
	CPUsChanged    = Row{"cpus-changed", Error, "%s", ""}
	MemoryChanged  = Row{"memory-changed", Error, "%s", ""}
	ReservedMemory = Row{"reserved-memory-changed", Error, "%s", ""}
	SumsDiffer     = Row{"memory-books-differ", Error, "%s", ""}
	StartCrash     = Row{"start-crash", Error, "%s", ""}

	ByChance = Row{"start-by-chance", Error, "kubelet %s processes the entries in random order, so the result can differ from one start to the next",
		"the next start can fail even if this one succeeds"}
	Undecided   = Row{"start-undecided", Warning, "ckpt cannot predict what kubelet %s does: %s", ""}
	FileMissing = Row{"state-file-missing", Warning, "%s is missing, although other files of the node show that it is needed: %s",
		"run ckpt fix; if it cannot rebuild the file, put a copy back or restart these pods"}
	FileDeleted   = Row{"state-file-deleted", Warning, "%s %s %s before the kubelet starts", "remove that command: running pods lose their assignments with the file"}
	ServiceMasked = Row{"service-masked", Error, "%s is masked, so systemd does not start it", "unmask the unit"}
	BrokenLink    = Row{"directory-link-broken", Error, "%s", "bring back the target of the link, or correct the link"}
	EntryMissing  = Row{"state-entry-missing", Warning, "%s does not list all assignments of pods: %s",
		"run ckpt fix; if it cannot rebuild the entries, restart these pods"}
	ResizeCrash = Row{"resize-crash", Warning, "with cgroupsPerQOS false, this kubelet crashes if a pod is running that %s does not list",
		"copy allocated_pods_state to that file, if it lists the running pods"}
	ManagerDisabled     = Row{"manager-disabled", Warning, "the kubelet ignores the %s of %s: feature gate %s is off", "turn on that feature gate if these pods still run"}
	PolicyTurnedOff     = Row{"policy-turned-off", Warning, "%s, but %s is %s", "turn the policy on again and run ckpt fix, or drain the node"}
	PodLevelIgnored     = Row{"pod-level-resources-ignored", Warning, "the kubelet ignores pod-level resources that %s does not list: %s", "turn off feature gate InPlacePodLevelResourcesVerticalScaling"}
	PodLevelUnsupported = Row{"pod-level-resources-unsupported", Warning, "the kubelet ignores the pod-level resources of %s", "drain the node if these pods still run"}
	PodRejected         = Row{"pod-rejected", Warning, "the kubelet repeats the admission of all pods when it starts: %s", "drain the node before the kubelet is restarted"}
	PodLevelMoved       = Row{"pod-level-cpus-moved", Warning, "the kubelet assigns pod-level CPUs again at each start: %s", "drain the node before the kubelet is restarted, or upgrade to 1.38"}
	PodUnpinned         = Row{"pod-unpinned", Warning, "the kubelet reads the request of a waiting container as zero: %s", "recreate these pods"}
	StaticPodReplaced   = Row{"static-pod-replaced", Warning, "static pods get a new UID with each release or edit: %s", "move their manifests away before the kubelet changes, and back afterwards"}
	ManifestsMissing    = Row{"manifests-missing", Warning, "the kubelet finds no directory at staticPodPath, and stops its static pods: %s", "correct staticPodPath"}
	ManifestInvalid     = Row{"manifest-invalid", Warning, "the kubelet stops static pod %s, because its manifest is invalid: %s", "correct the manifest"}
	InitMemory          = Row{"init-memory-taken", Warning, "the kubelet reserves memory for completed init containers again, and too little is free: %s", "run ckpt fix"}
	MemoryInUse         = Row{"memory-in-use", Warning, "pods use %s, but the reservations and the eviction threshold leave them only %s", "reserve less memory, or move pods to other nodes"}
	ReservedCgroup      = Row{"reserved-cgroup-unusable", Error, "%s", "create the cgroup with all controllers, or stop enforcing the reservation"}
	ReservationEmpty    = Row{"enforced-reservation-empty", Error, "enforceNodeAllocatable includes %s, but %s is empty", "reserve an amount, or stop enforcing the reservation"}
	Announced           = Row{"change-announced", Info, "kubelet %s is planned to %s", ""}
	PlainEnv            = Row{"env-in-plain-text", Info, "%s contains %s in plain text; %s", ""}
	ExposedEnv          = Row{"env-exposed", Warning, "%s contains %s in plain text, and its mode lets every user read it; run: %s", ""}
	NoDirectory         = Row{"no-state-directory", Warning, "%s does not exist, so ckpt found no state files of a kubelet",
		"check that this is the node's root, and that --kubelet-flags has the kubelet's --root-dir; " +
			"a kubelet that has never started has no files"}
	StrayPods = Row{"pod-directories-missing", Warning, "no running pod has a directory in %s; if --root-dir was changed, change it back first", "check the kubelet's --root-dir"}

	UserNamespaceLength = Row{"user-namespace-length", Error, "the kubelet expects %s user IDs for each pod, but has recorded another number for %s: %s",
		"go back to the earlier release and settings, and drain the node before you change them"}
	UserNamespaceDamaged = Row{"user-namespace-damaged", Error, "the user namespace record is damaged for %s", "delete the record, and recreate its pod"}
	UserNamespaceRange   = Row{"user-namespace-range", Error, "the kubelet refuses its range of user IDs: %s", "correct /etc/subuid, or the setting"}
	UserNamespaceOutside = Row{"user-namespace-outside", Error, "the user IDs of %s are outside the kubelet's range: %s",
		"go back to the earlier release and /etc/subuid, and drain the node before you change them"}

	SwapOn             = Row{"swap-on", Error, "swap is on while failSwapOn is true", "turn swap off, or set failSwapOn to false"}
	CredentialUnusable = Row{"credential-unusable", Error, "%s", "put the file back, or have the kubelet get a new one"}
)
