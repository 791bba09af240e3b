package assess

import (
	"reflect"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// simulateAdmission returns what happens when the started kubelet admits the running pods again. The outcome is empty
// if it does not start, or if only one manager is simulated. It leaves out the routine risks. The result is cached.
func (s *Scenario) simulateAdmission() *admission.Outcome {
	if s.cache.admission != nil {
		return s.cache.admission
	}
	var out admission.Outcome
	if s.Start.Starts && s.Node.Only == "" {
		in := s.startInput()
		simulated := admission.New(&in, &s.Start)
		out = simulated.Restart()
		if why := s.doubtAboutRequests(simulated); why != "" {
			out.Unknown = append(out.Unknown, admission.UnknownOutcome{Why: why, OfRequests: true})
		}
		out.Unknown = append(out.Unknown, simulated.DoubtsAfterBoot(&in, &out)...)
		if !hasPodList(s.Node) { // a pod that a given list lacks has been deleted
			for _, uid := range in.PodsDroppedOrLost() {
				const why = "it runs, but the state files do not list it; either it was just deleted by force, or the files are out of date"
				out.Unknown = append(out.Unknown, admission.UnknownOutcome{Pod: uid, Why: why})
			}
		}
		s.cache.routineRisks = s.takeRoutineRisks(&out)
	}
	s.cache.admission = &out
	return &out
}

// hasPodList reports whether a list of pods was given, to this command or to ckpt collect.
func hasPodList(n *node.Snapshot) bool { return n.Specs.Listed || n.Specs.ListFault != "" }

// doubtAboutRequests returns the reason why the simulated kubelet k may reject pods for resource requests that ckpt
// cannot see, or "" if there is no such doubt. That the pods run now proves only that they fit the kubelet which
// admitted them, and k may have less room.
func (s *Scenario) doubtAboutRequests(k *admission.Kubelet) string {
	if k.MayGrantPendingResize() {
		return "if a pod is waiting for an in-place resize, this kubelet may reject it, because it does not read " + startup.AllocatedPods
	}
	if why := k.DoubtAboutUnrecordedMemory(); why != "" {
		return why
	}
	if why := k.UnknownAfterManifestChange(); why != "" {
		return why
	}
	if !s.isReconfigured() { // pods have as much room as before
		return ""
	}
	previous, start := s.previousStart()
	if start == nil {
		return ""
	}
	return k.UnknownAfterShrinking(admission.RoomOf(&previous, start))
}

// isReconfigured reports whether the simulated kubelet may have another configuration than the one that has admitted
// the running pods. Another release counts too, because it may have other defaults.
func (s *Scenario) isReconfigured() bool {
	// Simulated actions may have edited the configuration files and flags (Source). The loaded Config cannot show that,
	// because it holds a function, which DeepEqual cannot compare.
	edited := !reflect.DeepEqual(s.Node.Source, s.original().Node.Source)
	return len(s.Settings) > 0 || edited || isOtherRelease(s.Node, s.Start.Release) || s.isConfigOverwritten()
}

// isConfigOverwritten reports whether the node shows that its configuration has changed since the pods were admitted.
func (s *Scenario) isConfigOverwritten() bool {
	if filesWereModified := s.Node.Since.Config != nil; filesWereModified {
		return true
	}
	// Another sign is that the configuration, without --set, reserves more than the node's cgroups show.
	in := s.startInput()
	in.Config = s.Node.Configured
	return admission.OutgrowsObservedReservation(&in, s.Start.Release)
}

// previousStart simulates the start of the kubelet that has admitted the running pods, without state files. It returns
// the input and the result of that simulation. The result is nil if the start cannot be simulated.
//
// That kubelet is normally taken to have had the configuration that is on the node now. If this was edited since, or
// the kubelet refuses it, the earlier configuration is inferred from what the node shows.
func (s *Scenario) previousStart() (startup.Input, *startup.Result) {
	in := s.startInput()
	in.Config, in.Files, in.Backups = s.Node.Configured, nil, nil
	if own := s.Node.Kubelet.Release; own != "" {
		in.Releases = []string{own}
	}
	if s.isConfigOverwritten() {
		return startWithObservedConfig(in)
	}
	starts, err := startup.Start(in) // the input names one release, so there is one start
	if err != nil {
		return in, nil
	}
	// A start that gets as far as computing its reservations has accepted the configuration.
	if acceptsConfig := starts[0].Starts || starts[0].Reservation != nil; !acceptsConfig {
		return startWithObservedConfig(in)
	}
	return in, &starts[0]
}

// startWithObservedConfig simulates a start with the configuration that the node's cgroups suggest. It returns the
// changed input and the result, which is nil if the start cannot be simulated. in must name one release.
func startWithObservedConfig(in startup.Input) (startup.Input, *startup.Result) {
	in.Config = config.OfFields(admission.ObservedConfig(&in))
	starts, err := startup.Start(in)
	if err != nil {
		return in, nil
	}
	return in, &starts[0]
}

// holdersOf returns the pods with these UIDs as Holders, which is the form that problems and phrases use.
func holdersOf(uids []string) (pods []startup.Holder) {
	for _, uid := range uids {
		pods = append(pods, startup.Holder{Pod: uid})
	}
	return pods
}
