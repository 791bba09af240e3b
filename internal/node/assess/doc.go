// Package assess answers the question about a node: will its kubelet start, and do running
// pods keep their CPUs, memory and devices?
//
// [Node] turns a snapshot into a [Result], and [PlanFix] adds what ckpt fix may write. Text,
// JSON, metrics and the exit code are views of these values. The package does no I/O, and never
// bases a decision on the text of a message.
//
// Missing evidence makes a result unknown, never good or bad. A problem that is certain without
// that evidence is reported all the same.
//
// The package is divided into the jobs below. Each file's name begins with its job, and its code
// uses only that job and the jobs listed before it.
//
//	phrases   names for pods, CPUs and amounts, and helpers for lists
//	scenario  Scenario: one release on one node, and what its simulated start shows
//	action    Action, and the types that create actions: editor, commands and evictor
//	check     a type for each kind of problem; checker runs them, and evidence says what stays unknown
//	search    search: finds the least disruptive actions that solve all problems
//	answer    Answer: the outcome for one release, which answerer puts into words
//	result    Result and Fix: the answers of all releases, and their views
package assess
