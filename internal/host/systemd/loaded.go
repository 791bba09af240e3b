package systemd

import (
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
	"github.com/kubeckpt/ckpt/internal/text/unitwords"
)

var (
	shownCommand     = lazyregexp.New(`(?m)^ExecStart=\{ path=(\S+) ; argv\[\]=\S+(.*) ; ignore_errors=`)
	shownEnvironment = lazyregexp.New(`(?m)^Environment=(.*)`)
	shownEnvFile     = lazyregexp.New(`(?m)^EnvironmentFiles?=(.*) \(ignore_errors=`)

	anySpecifier = lazyregexp.New(`%[%[:alnum:]]`)
	anyVariable  = lazyregexp.New(`\$\{?(\w+)`)
	quoting      = strings.NewReplacer(`"`, "", `'`, "", `\`, "")
)

// StartDiffers reports whether systemd would certainly start a service with a command line that differs from the one on disk.
// shown is the output of systemctl show for ExecStart, Environment and EnvironmentFiles. In doubt, the result is false.
func (u *Units) StartDiffers(name, shown string) bool {
	disk := u.newLoader(name)
	// The specifiers for the machine stay unexpanded. The host name, for example, may have changed since the load.
	for _, letter := range []byte("Hlmbva") {
		disk.specifiers[letter] = "%" + string(letter)
	}
	disk.readUnitFile(u)
	disk.readDropIns(u)
	written, commands := disk.settings["ExecStart"], shownCommand().FindAllStringSubmatch(shown, -1)
	if len(u.Errors) > 0 || len(disk.Errors) > 0 || len(written) != 1 || len(commands) != 1 {
		return false
	}
	words, rest, err := disk.cutCommand(written[0].value)
	if err != nil || rest != "" || len(words) == 0 {
		return false
	}
	words[0] = ":" + words[0] // this prefix leaves the variables unexpanded, as systemctl shows them
	command, invalid := disk.newCommand(written[0], words)
	if invalid != nil {
		return false
	}
	args := collections.MapSlice(command.Args, func(arg Word) string { return arg.Text })
	loadedProgram, loadedArgs := path.Clean(commands[0][1]), commands[0][2]
	if !path.IsAbs(command.Program) { // some versions of systemd show where they have found the program
		loadedProgram = path.Base(loadedProgram)
	}
	if wordsDiffer(command.Program, loadedProgram) || wordsDiffer(strings.Join(args, " "), loadedArgs) {
		return true
	}
	return u.variablesDiffer(disk, loadedArgs, shown)
}

// variablesDiffer reports whether a variable in args certainly has another value with the loaded settings than with those on disk.
// systemd reads environment files at each start, so both sides get their present content.
func (u *Units) variablesDiffer(disk *loader, args, shown string) bool {
	environment := shownEnvironment().FindStringSubmatch(shown)
	if environment == nil {
		return false
	}
	loaded := u.newLoader(disk.Name)
	// Older versions of systemd hide a variable whose value has a space.
	visible := strings.ReplaceAll(environment[1], "[unprintable]", "")
	for rest := strings.Trim(visible, space); rest != ""; {
		var word string
		word, rest, _ = unitwords.CutWord(rest, unitwords.InCommand) // after an error, word is empty
		name, value, ok := strings.Cut(word, "=")
		if !ok || !variableName.MatchString(name) {
			return false // still older versions do not quote such a value
		}
		loaded.setVariable(name, Word{Text: value})
	}
	for _, file := range shownEnvFile().FindAllStringSubmatch(shown, -1) {
		loaded.readEnvFiles(setting{value: file[1]})
	}
	for _, s := range disk.settings["UnsetEnvironment"] {
		loaded.applyUnsetEnvironment(s)
	}
	disk.loadEnvironment()

	hasUnknownPath := slices.ContainsFunc(disk.Absent, func(f EnvFile) bool { return anySpecifier().MatchString(f.Path) })
	if len(disk.Errors) > 0 || len(loaded.Errors) > 0 || hasUnknownPath {
		return false
	}
	for _, variable := range anyVariable().FindAllStringSubmatch(args, -1) {
		name := variable[1]
		value, isSet := loaded.Env[name]
		mayBeHidden := !isSet && visible != environment[1]
		isCertain := !mayBeHidden && disk.Uncertain[name] == nil && loaded.Uncertain[name] == nil
		if isCertain && wordsDiffer(disk.Env[name].Text, value.Text) {
			return true
		}
	}
	return false
}

// wordsDiffer compares two texts word by word. It ignores quoting, which systemctl does not show reliably. A word with a specifier
// matches any other word.
func wordsDiffer(a, b string) bool {
	return !slices.EqualFunc(strings.Fields(quoting.Replace(a)), strings.Fields(quoting.Replace(b)), func(a, b string) bool {
		return a == b || anySpecifier().MatchString(a) || anySpecifier().MatchString(b)
	})
}
