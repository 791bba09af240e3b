// Package sequences has only tests. They play random sequences of damage, edits, repairs, undos, kills and restarts on a
// fake node, and check the laws for a repair after each run of ckpt fix:
//
//  1. The plan is what happens. fix changes no content that its plan does not mention, and takes every step that it lists.
//  2. Consent is asked once. Every risk is named before the kubelet is stopped, and an accepted risk never ends the repair.
//  3. A kubelet that fix stopped is started again, unless the plan said otherwise. After a kill, the same command finishes
//     the job.
//  4. A node has one history. Each undo takes back the latest fix, however that fix named its files.
//  5. An edit is neither kept nor dropped silently.
//
// Some runs have flags such as --config or --only, or reach the files by a second name of their directory. The fake kubelet
// always starts with the node's own settings and all its files.
//
// The node does not wait. After every event and every step, systemd restarts a kubelet that is in a crash loop. In some
// sequences, an operator follows the printed steps, and no such restart between two of them may harm a pod.
//
// A fix that always refused would obey these laws, so the tests also demand each repair that they know to be possible.
//
// The tests see only the command's output, its calls of systemctl, and the files. They share no code with the planner. Only
// checksums are left to package kubelet, which is tested against real kubelets. A seed reproduces a sequence:
//
//	CKPT_EFFORT=1 go test ./cmd/ckpt/internal/sequences -run TestSequences -v -first 513 -cases 1
//
// The second name is a bind mount only for root with CKPT_EFFORT set. Otherwise it is a link.
package sequences
