// Package remedy finds the smallest change to a node's state files that lets its kubelet start.
//
// A remedy proposes new bytes for one file, and names the evidence for them. Each proposal is checked with
// [startup.Start], and counts only if the simulated kubelet accepts the file. A restored or rebuilt file is the
// exception, because a later remedy may still adapt it.
//
// The remedies are tried in this order, and each works on the result of the one before:
//
//  1. Undo damage.
//  2. Convert the file for the release.
//  3. Rebuild the file from the running containers.
//  4. Adapt the file to the machine and the policy.
//  5. Keep what can still be read.
//  6. Replace the file with an empty one.
//
// Finally, containers that are not running get the entries that a kubelet would have made for them. Entries that no
// container uses are dropped if they would make the kubelet reject pods.
//
// # Guarantees
//
// [Find] does no I/O. If its context ends, it may find fewer remedies.
//
// A change that is not [Change.Lossy] takes no CPU, memory or claim from a pod, whether or not the pod has started.
// Where the files do not prove that, the change says what pods may lose, and a person has to accept the loss.
//
// # Limits
//
// The package does not correct a configuration that the kubelet refuses, and does not bring CPUs online.
package remedy
