package message

// notChecked ends what ckpt says about a rejection that it does not simulate.
const notChecked = "ckpt does not check"

// The causes that several reasons share.
const (
	nodeDiffers    = "the node's labels, taints or name do not fit the pod; possibly they changed after the pod was scheduled"
	featureRemoved = "the kubelet does not support a feature that the pod uses; possibly a rollback or a feature gate has removed it"
	featureLacking = "the node or its container runtime does not support a feature that the pod uses"
	internalError  = "the kubelet had an internal error, and its log may say more"
	underPressure  = "the node was short of memory, disk space or process IDs"
)

// uncheckedRejection has the reasons that config/rejections.txt lists as not simulated, apart from those of a shortage.
var uncheckedRejection = Topic{Title: "A pod is rejected for another reason", Effect: Rejects, Next: describe, Entries: []Entry{
	unchecked("node-affinity", "NodeAffinity", nodeDiffers, "Predicate NodeAffinity failed"),
	unchecked("taint-toleration", "TaintToleration", nodeDiffers, "Predicate TaintToleration failed"),
	unchecked("node-name", "NodeName", nodeDiffers, "Predicate NodeName failed"),
	unchecked("os-label", "PodOSSelectorNodeLabelDoesNotMatch", nodeDiffers, "Failed to admit pod as the {} label doesn't match node label"),
	unchecked("node-ports", "NodePorts", "another pod on the node has a host port that the pod needs", "Predicate NodePorts failed"),
	{
		ID:    "node-pressure",
		Texts: []Text{"The node had condition: {error}", "Failed to admit pod to node"},
		Says:  reasonIs("Evicted"), Cause: underPressure, Rank: Wrapper,
	},
	{
		ID:    "status-evicted",
		Texts: []Text{"Evicted"},
		Says:  reasonIs("Evicted"), Cause: underPressure + ", or the pod used more storage than its limit", Rank: Wrapper, MayBeEviction: true,
	},
	unchecked("node-shutdown", "NodeShutdown", "the node was shutting down", "Pod was rejected as the node is shutting down"),
	unchecked("volume-limit", "VolumeAttachmentLimitExceeded", "the node cannot attach more volumes", "Node has reached its volume attachment limit"),
	unchecked("sysctl-forbidden", "SysctlForbidden", "the pod sets a sysctl that the kubelet does not allow; see allowedUnsafeSysctls",
		"forbidden sysctl: {error}"),
	unchecked("feature-unsupported", "PodFeatureUnsupported", featureRemoved, "Pod requires node features that are not available: {error}"),
	unchecked("sidecar-forbidden", "InitContainerRestartPolicyForbidden", featureRemoved),
	unchecked("pid-limit-unsupported", "PerPodPIDLimitNotSupported", featureRemoved),
	unchecked("apparmor", "AppArmor", featureLacking, "Cannot enforce AppArmor: {error}"),
	unchecked("os-unsupported", "PodOSNotSupported", featureLacking, "Failed to admit pod as the OS field doesn't match node OS"),
	unchecked("groups-policy-unsupported", "SupplementalGroupsPolicyNotSupported", featureLacking,
		"SupplementalGroupsPolicy=Strict is not supported in this node"),
	unchecked("security-profile-unsupported", "SecurityProfileOCIUnsupported", featureLacking),
	unchecked("security-profile-rejected", "SecurityProfileRejected", featureLacking),
	unchecked("invalid-node-info", "InvalidNodeInfo", internalError, "Kubelet cannot get node info"),
	unchecked("unexpected-predicate", "UnexpectedPredicateFailureType", internalError),
	unchecked("unknown-reason", "UnknownReason", internalError, "GeneralPredicates failed due to unknown reason"),
	{
		ID:    "other-rejection",
		Texts: []Text{"Pod was rejected: {error}", "Pod admission denied {} reason={error}"},
		Says:  notChecked + " the reason: {error}",
		Cause: "possibly the reason comes from a newer or a patched kubelet",
		Rank:  Fallback,
	},
}}

// unchecked returns the entry for a reason that ckpt does not simulate. messages are what the kubelet says with that reason.
func unchecked(id string, reason Text, cause string, messages ...Text) Entry {
	return Entry{ID: id, Texts: append([]Text{reason}, messages...), Says: reasonIs(reason), Cause: cause, Rank: Wrapper}
}

func reasonIs(reason Text) Text { return "the reason is " + reason + ", which " + notChecked }
