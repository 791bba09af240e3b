package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// guessedCommands maps words that other tools use to the command that does the job in ckpt.
var guessedCommands = map[string]string{
	"check":     "ckpt verify",
	"status":    "ckpt verify",
	"validate":  "ckpt verify",
	"describe":  "ckpt explain",
	"get":       "ckpt explain",
	"inspect":   "ckpt explain",
	"list":      "ckpt explain",
	"show":      "ckpt explain",
	"compare":   "ckpt diff",
	"restore":   "ckpt fix",
	"reseal":    "ckpt fix --reseal FILE",
	"revert":    "ckpt fix --undo",
	"undo":      "ckpt fix --undo",
	"convert":   "ckpt migrate",
	"downgrade": "ckpt verify --kubelet RELEASE",
	"rollback":  "ckpt verify --kubelet RELEASE",
	"upgrade":   "ckpt verify --kubelet next",
}

// guessedFlags does the same for flags. A hint is given only if the command has the flag that it needs.
var guessedFlags = map[string]struct{ needs, hint string }{
	"json":    {"output", "-o json"},
	"format":  {"output", "--output"},
	"force":   {"yes", "--yes"},
	"release": {"kubelet", "--kubelet"},
	"to":      {"kubelet", "--kubelet"},
}

// noSuchCommand is the cobra argument check of a command that only has subcommands: any argument is an error, which
// suggests the closest command.
func noSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	return fmt.Errorf("there is no command %q%s", cmd.CommandPath()+" "+args[0], didYouMean(intendedCommand(cmd.Root(), args[0])))
}

// intendedCommand returns the command line that the user probably meant by word, or "".
func intendedCommand(root *cobra.Command, word string) string {
	if command, ok := guessedCommands[word]; ok {
		return command
	}
	if looksLikePath := strings.ContainsAny(word, "/._") || word == input.Stdin; looksLikePath {
		return "ckpt verify " + termtext.ShellPath(word)
	}
	var names []string
	fullNames := map[string]string{} // such as "ckpt debug dump" for "dump"
	for _, c := range visibleCommandsBelow(root) {
		names = append(names, c.Name())
		fullNames[c.Name()] = c.CommandPath()
	}
	return fullNames[closestName(word, names)]
}

// visibleCommandsBelow returns the subcommands of parent at any depth, without the hidden ones.
func visibleCommandsBelow(parent *cobra.Command) (all []*cobra.Command) {
	for _, c := range parent.Commands() {
		if !c.Hidden {
			all = append(all, c)
			all = append(all, visibleCommandsBelow(c)...)
		}
	}
	return all
}

// noSuchFlag adds the closest flag as a suggestion if err is about an unknown long flag. Any other error is returned as
// it is. That includes an unknown short flag, since one letter is too little for a guess.
func noSuchFlag(cmd *cobra.Command, err error) error {
	var e *pflag.NotExistError
	if !errors.As(err, &e) {
		return err
	}
	if isUnknownCommand := cmd.HasSubCommands() && cmd.Flags().NArg() > 0; isUnknownCommand { // as in "ckpt undo --yes"
		return noSuchCommand(cmd, cmd.Flags().Args())
	}
	if e.GetSpecifiedShortnames() != "" {
		return err
	}
	if e.GetSpecifiedName() == "to" && cmd.Flags().Lookup("format") != nil {
		return fmt.Errorf("%w; name a release with --kubelet 1.37, or the version of the file with --format v3", err)
	}
	if guess, ok := guessedFlags[e.GetSpecifiedName()]; ok && cmd.Flags().Lookup(guess.needs) != nil {
		return fmt.Errorf("%w%s", err, didYouMean(guess.hint))
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	name := closestName(e.GetSpecifiedName(), names)
	if name != "" {
		name = "--" + name
	}
	return fmt.Errorf("%w%s", err, didYouMean(name))
}

// didYouMean returns the suffix `; did you mean "what"?` for an error, or "" if what is empty.
func didYouMean(what string) string {
	if what == "" {
		return ""
	}
	return fmt.Sprintf("; did you mean %q?", what)
}

// closestName returns the name with the smallest edit distance from word, or "" if even that is too far: one to three
// typing errors are allowed, by the word's length. A word of two or more letters that is the start of a name counts as
// one error, however much of the name is missing.
func closestName(word string, names []string) (found string) {
	word = strings.ToLower(word)
	maxErrors := min(len(word)/3+1, 3)
	best := maxErrors + 1
	for _, name := range names {
		d := words.Distance(word, name)
		if len(word) > 1 && strings.HasPrefix(name, word) {
			d = min(d, 1)
		}
		if d < best {
			best, found = d, name
		}
	}
	return found
}
