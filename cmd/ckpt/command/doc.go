// Package command implements the ckpt command line. New builds the commands from an Env, so that tests can run them
// without starting a process.
//
// # What is promised
//
//   - fix asks before it changes a node's state files, unless it has --yes or
//     --boot. migrate writes when its flags say so.
//     The only other writes are the archive of collect and the file of verify --write.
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
// These are the codes of verify; each other command's help has its own. If there are
// several results, 1 wins over 3, and 3 over 0. So an unreadable file never hides a bad one.
package command
