// Package laws has only tests. They run the real commands on changed state files, and check the laws for a single file:
//
//  1. verify, explain, diff and fix use the same judgement, in text and JSON, whether the file is named, in a directory or
//     in an archive.
//  2. A file is good only if the named releases accept it, or else the releases that write its format. A zero in one checksum
//     never excuses a mismatch in the other.
//  3. A release reads a file, reads it and loses something, or refuses it. Sentences and tables agree on that.
//  4. fix exits 0 only if verify accepts the result. verify advises ckpt fix FILE exactly when that command works.
//  5. A restoration gives the original. Resealing keeps the edit.
//  6. Each undo takes back one more fix, byte for byte, until none is left.
//  7. No input causes a panic, or an unbounded search.
//
// A kind and a seed reproduce a case:
//
//	go test ./cmd/ckpt/internal/laws -run TestLaws -v -kind cpu -first 513 -cases 1
package laws
