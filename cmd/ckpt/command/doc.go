// Package command is the ckpt command line as a value: New builds it from an
// Env, so that tests run the real commands without a process.
//
// # What is promised
//
//   - Only fix changes a node's state files, and it asks first unless it has --yes or
//     --boot. The deprecated repair, adopt and migrate write when their flags say so.
//     Besides, collect writes its archive, and verify the file of --write.
//   - Data goes to Env.Stdout, commentary to Env.Stderr. Nothing that came from
//     a file or a file name reaches either with its control characters intact.
//   - Answers are printed as they are found: memory does not grow with the
//     number of files, and an interrupt keeps the output so far. A write that has
//     begun is finished and reported despite an interrupt.
//   - One bad file never hides another.
//
// # Exit codes
//
//	0  good
//	1  a file is bad, the kubelet will not start, or a running pod loses something;
//	   with --strict, a warning is enough
//	2  the command line is wrong
//	3  unknown: evidence is missing, a file is unreadable or of no known kind, or the
//	   answer could not be written
//	130  interrupted
//
// These are the codes of verify; each other command's help has its own. Of several
// results the worst decides, in the order 1, 3, 0: a bad file stays bad whatever else
// could not be read.
package command
