package assess

import "slices"

// candidate is a list of actions that may solve one problem. Whoever proposes it need not know that it works: the
// search simulates it.
type candidate struct {
	actions []Action
	// note is printed if the candidate is the advised one. If noteIsAlternative is set, the note's actions replace the candidate's.
	note              note
	noteIsAlternative bool
	// alternativeIntro, such as "to avoid the drain, do this instead", introduces the candidate as an alternative to the advised one.
	// A candidate is printed as an alternative only if it has this text, and works too.
	alternativeIntro string

	overrides bool // it takes back a --set change
	concedes  bool // it gives up what a setting was for
	loses     bool // running pods lose something
	untested  bool // missing evidence keeps its ckpt fix from being simulated
	unsolved  bool // the operator has to find the solution

	// letsLossHappen is set if the actions do not prevent the loss, but make up for it afterwards by restarting the pods.
	letsLossHappen bool
	// needsKubelet is set if the actions need a running kubelet. The search then starts a stopped kubelet first, and
	// drops the candidate if no kubelet can start.
	needsKubelet bool
}

// changing returns a candidate solution that consists of the given actions, and has no drawback for pods or settings.
func changing(actions ...Action) candidate { return candidate{actions: actions} }

// givingUp returns a candidate whose actions give up what a setting was for, such as removing an option. The search
// prefers other candidates.
func givingUp(actions ...Action) candidate { return candidate{actions: actions, concedes: true} }

// undoing returns a candidate that takes back a change of the configuration. setting is that change, as field=value.
func (cmd commands) undoing(setting string, actions ...Action) candidate {
	actions = slices.Clone(actions)
	if !cmd.Planned { // another release may have another default
		actions[0].Text = "undo the change: " + actions[0].Text
		for i := range actions {
			actions[i].revertsChange = true
		}
	}
	return candidate{actions: actions, note: cmd.noteOnSafeChange(setting)}
}

// noteOnSafeChange returns a note with the command that shows how to make a change safely. setting is that change, as field=value.
// The command is for later, because the safe way needs a working kubelet for a drain.
func (cmd commands) noteOnSafeChange(setting string) note {
	ask := cmd.verifyAt(atFiles)
	ask.args += SetFlags([]string{setting})
	return note{"to see how to make the change safely afterwards", []Action{Action{when: afterwards}.running(ask)}}
}

// noting returns a copy of the candidate with a note.
func (c candidate) noting(text string) candidate {
	c.note = note{text: text}
	return c
}

// has reports whether the candidate has an action with the same instruction and phase as a.
func (c candidate) has(a Action) bool {
	id := a.id()
	return slices.ContainsFunc(c.actions, func(own Action) bool { return own.id() == id })
}

// proof says how the search verifies that a candidate solves its problem.
type proof int

const (
	byTrust    proof = iota // the candidate is not verified
	byChange                // the problem is gone after the actions
	byEviction              // the problem is gone after the eviction; if it is not, the plan gets a further step for it
	byFix                   // the problem is gone after ckpt fix
)

// proof returns the way in which the search verifies that the candidate works. That depends on its most far-reaching
// action: ckpt fix, an eviction, or another simulated change. A candidate that cannot be simulated is taken on trust.
func (c candidate) proof() proof {
	switch {
	case c.untested:
		return byTrust
	case slices.ContainsFunc(c.actions, Action.isFix):
		return byFix
	case slices.ContainsFunc(c.actions, Action.evicts):
		return byEviction
	case slices.ContainsFunc(c.actions, Action.isSimulated):
		return byChange
	}
	return byTrust
}

// isHarmlessChange reports whether the candidate only changes the node's configuration, machine or files. It needs
// neither ckpt fix nor an eviction, and running pods lose nothing.
func (c candidate) isHarmlessChange() bool { return c.proof() == byChange && !c.loses }

// mayLetLossHappen is like letsLossHappen, but includes a candidate that prevents the loss only if the operator finds room.
func (c candidate) mayLetLossHappen() bool {
	return c.letsLossHappen || slices.ContainsFunc(c.actions, isMakingRoom)
}

// editedFields returns the configuration fields that the candidate sets or removes.
func (c candidate) editedFields() (fields []string) {
	for _, a := range c.actions {
		if a.edit != nil {
			fields = append(fields, a.Field)
		}
	}
	return fields
}
