// Package doctest runs the code blocks of the pages at the top level and in docs/, deploy/
// and examples/ as tests, so that what they show is what happens. It has nothing to import.
//
// A block is run by the language behind its opening fence:
//
//	console  lines that begin with "$ " are commands for a POSIX shell, run one
//	         after the other in one shell at the root of the module; a command
//	         goes on behind a line that ends in \. The lines after a command are
//	         what it prints, to stdout and stderr; a line that is only "..."
//	         stands for any number of lines. ckpt is in the PATH. Only commands
//	         that leave the checkout alone are run; the tests list them. The output
//	         of a command with sudo is looked up in the goldens of cmd/ckpt/command.
//	         Each block gets a directory of its own in place of /tmp/node.
//	go       a whole file is compiled. A fragment gets the imports it needs, and is
//	         compiled as the body of a function, unless it declares functions itself.
//	         A block is run too if its last lines are an "// Output:" comment, which
//	         must be what it prints.
//	json     must parse.
//	sh       in docs/install.md, is run by the test of tools/release.
//
// Text, yaml, ini, diff and mermaid are for reading only. Any other language,
// or none, is an error, so that no block goes unchecked by accident.
package doctest
