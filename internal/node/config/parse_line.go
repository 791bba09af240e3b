package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/unitwords"
)

// maxLine bounds the bytes of a command line. It is the longest single argument that Linux passes to a program.
const maxLine = 128 << 10

// ParseLine reads a kubelet's flags as a user gives them: as a command line, a JSON list of strings, or one variable.
// It drops the program's name, and fails if it would have to ignore any other part. The flags themselves are checked
// later, for each release.
//
// The text may contain secrets, so an error quotes only the name of a known flag.
func ParseLine(text string) (Line, error) {
	if len(text) > maxLine {
		return Line{}, fmt.Errorf("the command line has %d bytes, but the limit is %d", len(text), maxLine)
	}
	text = strings.TrimPrefix(text, "\ufeff") // the byte order mark of a file from Windows
	var args []string
	var err error
	trimmed := strings.TrimSpace(text)
	variable := flagsVariable().FindStringSubmatch(text)
	switch {
	case trimmed == "null", trimmed == "{}": // what jq and yq print if there are no flags
	case strings.HasPrefix(trimmed, "#"):
		err = errors.New("the value starts with a comment")
	case strings.HasPrefix(trimmed, "["):
		args, err = splitJSONList(trimmed)
	case variable != nil && !isFlagName(variable[1]):
		_, value, _ := strings.Cut(text, "=")
		args, err = splitVariable(value)
	default:
		args, err = SplitShellWords(text)
	}
	if err != nil {
		return Line{}, err
	}
	if len(args) > 0 && !looksLikeFlag(args[0]) {
		if err := checkProgram(args[0], len(args) == 1); err != nil {
			return Line{}, err
		}
		args = args[1:]
	}
	line := NewLine(args)
	if flag := line.joinedFlag(); flag != "" {
		return Line{}, fmt.Errorf("%s is inside another argument, because of a comma, a quote, or a missing or unusual space", flag)
	}
	return line, nil
}

// String returns the flags on one line, as [ParseLine] reads them. ParseLine expands nothing, so few words need quotes.
func (l Line) String() string {
	args := l.Args()
	if len(args) > 0 && !looksLikeFlag(args[0]) { // this word must not be taken for the program's name
		args = slices.Insert(args, 0, "kubelet")
	}
	// ckpt prints a line break or a tab as an escape, which a shell would not decode. The escapes of JSON survive pasting.
	if all := strings.Join(args, ""); termtext.Sanitize(all) != all {
		list, _ := json.Marshal(args) // strings can always be encoded
		return string(list)
	}
	for i, word := range args {
		if word == "" || strings.ContainsAny(word, ` '"\`) {
			args[i] = termtext.ShellWord(word)
		}
	}
	return strings.Join(args, " ")
}

func looksLikeFlag(word string) bool { return len(word) > 1 && word[0] == '-' }

func isFlagName(name string) bool { return Flag{Name: strings.ReplaceAll(name, "_", "-")}.Upstream() }

func splitJSONList(text string) (args []string, err error) {
	var list []*string // with []string, a null in the list would go unnoticed
	if json.Unmarshal([]byte(text), &list) != nil || slices.Contains(list, nil) {
		return nil, errors.New("the value starts with [, but is not a JSON list of strings")
	}
	for _, arg := range list {
		args = append(args, *arg)
	}
	return args, nil
}

var (
	// flagsVariable matches the start of a variable whose value is empty or begins with a flag. The group is its name.
	flagsVariable     = lazyregexp.New(`^\s*(?:export\s+)?(\w+)=(?:$|\s|"\s*"|'\s*'|["']?[\s\\"']*-[-v])`)
	variableOrComment = lazyregexp.New(`^([A-Z_][A-Z0-9_]*=|\w+=-|[#;])`)
)

// splitVariable splits the text after the equals sign of a variable. The variable may come from a script or from an
// environment file of systemd, so both must give the same flags.
func splitVariable(value string) ([]string, error) {
	args, err := SplitShellWords(value)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(value, `"`) || strings.HasPrefix(value, `'`) {
		// A semicolon after the closing quote is ambiguous: systemd adds it to the value, but a shell does not.
		if strings.HasSuffix(strings.TrimSpace(value), value[:1]+";") {
			return nil, errors.New("the variable is followed by a semicolon")
		}
		inQuotes, err := SplitShellWords(args[0])
		if err != nil {
			return nil, err
		}
		args = append(inQuotes, args[1:]...)
	}
	strays := NewLine(args).withoutFlags(func(Flag) bool { return true }).words
	if slices.ContainsFunc(strays, variableOrComment().MatchString) || (len(args) > 0 && !looksLikeFlag(args[0])) {
		return nil, errors.New("the variable is followed by other text, such as another variable or a comment")
	}
	if assigned, _ := unitwords.CutValue(value); !slices.Equal(unitwords.Fields(assigned), args) {
		return nil, errors.New("systemd and a shell split this variable differently, because of a quote, a backslash or a line break")
	}
	return args, nil
}

var (
	// programPath matches names such as start-kubelet.sh, $SNAP/kubelet and C:\k\kubelet.exe.
	programPath = lazyregexp.New(`^([A-Za-z]:)?([\pL\w ~${}().+@%/\\-]*[/\\])?[\d._-]*\pL[\pL\w.+@-]*$`)
	// settingsPath matches the files that flags are kept in, whose paths look like those of programs.
	settingsPath  = lazyregexp.New(`(^|/)(etc/(default|sysconfig|conf\.d)|args)/[^/]*$|\.(env|conf|ya?ml|json|service|txt|args|flags)$`)
	variableName  = lazyregexp.New(`^\$[\w{}]+$|^[A-Z0-9]+_[A-Z0-9_]+$`)
	emptyVariable = lazyregexp.New(`^(Environment=)?\w+=$`)
)

// checkProgram returns an error unless word, the first word of a command line, can be dropped as the program's name.
func checkProgram(word string, isAlone bool) error {
	key, program, hasKey := strings.Cut(word, "=")
	if name := strings.TrimSuffix(key, ":"); isFlagName(name) {
		return fmt.Errorf("%s lacks its dashes; write --%s=VALUE", name, name)
	}
	if !hasKey {
		program = word
	}
	isCommand := key == "ExecStart" || key == "command"   // as in the files of systemd and OpenRC
	isBinary := strings.HasSuffix(program, "bin/kubelet") // /data/kubelet may be a directory
	switch {
	case word == "", emptyVariable().MatchString(word): // dropping such a word loses no flag
		return nil
	case NewLine([]string{word}).joinedFlag() != "":
		return errors.New("the first word has flags inside it, but other text comes before them")
	case isCommand && !isAlone:
		return nil
	case hasKey && !isCommand && !isBinary:
		return errors.New("the first word is an assignment, but its value does not start with a flag")
	case variableName().MatchString(program):
		return errors.New("the first word names a variable, but ckpt does not expand variables")
	case settingsPath().MatchString(program):
		return errors.New("the first word names a file, but ckpt needs the flags themselves")
	case !programPath().MatchString(program):
		return errors.New("the first word is neither a flag nor the name of a program")
	case isAlone && program != "kubelet" && !isBinary:
		return errors.New("the value is a single word, and that word is not a flag")
	}
	return nil
}

// innerFlag matches a possible flag. The groups are the comma or space before it, the flag, and the equals sign after it.
var innerFlag = lazyregexp.New(`([,\pZ\pC]["']?)?(--\w+(?:-\w+)*|-v\b)(=)?`)

// joinedFlag returns a known flag that is inside another argument, or "" if there is none. Such a flag follows a comma
// or any kind of space. A flag with an equals sign also counts if it directly follows other text. That happens with
// $(cat /proc/PID/cmdline), because the shell drops the null bytes between the arguments.
func (l Line) joinedFlag() string {
	for _, arg := range l.withoutFlags(Flag.hasValidLabels).words {
		for _, match := range innerFlag().FindAllStringSubmatch(strings.TrimLeft(arg, "-"), -1) {
			hasSeparator, flag, hasValue := match[1] != "", match[2], match[3] != ""
			name := strings.TrimLeft(flag, "-")
			isGlued := hasValue && name != "v" // one letter can match by chance
			if (hasSeparator || isGlued) && isFlagName(name) {
				return flag
			}
		}
	}
	return ""
}

// hasValidLabels reports whether the flag's value is a valid list of labels or taints. A valid key can contain
// the name of a flag, as in a--config=b.
func (f Flag) hasValidLabels() bool {
	if f.Name == "register-with-taints" {
		return checkTaints(f.Value) == nil
	}
	return f.Name == "node-labels" && !slices.ContainsFunc(strings.Split(f.Value, ","), func(label string) bool {
		key, value, _ := strings.Cut(label, "=")
		return label != "" && !isLabel(strings.TrimSpace(key), strings.TrimSpace(value))
	})
}
