package secret

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func TestRealNamesAreNotRandom(t *testing.T) {
	names := strings.FieldsFunc(strings.Join(config.Vocabulary(), " "), isSeparator)
	slices.Sort(names)
	for _, name := range append(effort.Sample(slices.Compact(names)), "reservedSystemCPUs", "WinDSR", "CPUManagerPolicyAlphaOptions", "PodHostIPs") {
		spellings := []string{name}
		for i := 1; i < len(name); i++ {
			swapped := name[:i-1] + name[i:i+1] + name[i-1:i] + name[i+1:]
			spellings = append(spellings, name[:i]+name[i+1:], name[:i]+"q"+name[i+1:], swapped)
		}
		for _, spelling := range spellings {
			if hasRandomCase(spelling) {
				t.Errorf("%s, for %s, is taken for random letters", spelling, name)
			}
		}
	}
}

func TestRandomLettersAreRarelyAName(t *testing.T) {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	random, token, passed := rand.New(rand.NewPCG(1, 2)), make([]byte, 16), 0
	for range 1000 {
		for i := range token {
			token[i] = letters[random.IntN(len(letters))]
		}
		if IsName(string(token)) {
			passed++
		}
	}
	if passed > 25 {
		t.Errorf("%d of 1000 random words pass for names, want at most 25", passed)
	}
}

func TestPathWithATimeOfDay(t *testing.T) {
	for path, want := range map[string]bool{
		"/m/api.yaml.4711.2027-01-08@11:32:33~": true, // Ansible
		"/m/api.yaml.2027-01-08T11:32:33+01:00": true, // date -Is
		"/m/api.yaml.20270108-11:32":            true,
		"/m/api.yaml.11:32:33":                  false,
		"user01:42pass@host":                    false,
		"/2027-01-08_11:32/user:walnut@host":    false,
	} {
		if IsPath(path) != want {
			t.Errorf("IsPath(%q) is not %t", path, want)
		}
	}
}
