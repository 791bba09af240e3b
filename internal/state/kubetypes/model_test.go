package kubetypes

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/afero"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// sealed stands for text that is encrypted with the current key, and can be read with any.
type sealed struct{ Text string }

var sealKey int

func (s sealed) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%d:%s", sealKey, s.Text), nil }

func (s *sealed) UnmarshalText(text []byte) error {
	_, s.Text, _ = strings.Cut(string(text), ":")
	return nil
}

type modelClaim struct {
	Devices []string
	Size    *resource.Quantity
	Since   metav1.Time
	Extra   any
}

type modelState struct {
	Claims map[string]*modelClaim
	Tokens map[string]sealed
	Nested map[string][]struct{ ByToken map[sealed]int }
}

// randomChange returns a change that does the same to every value. It hands out the claims that it touches.
func randomChange(r *rand.Rand) func(s *modelState, keep func(*modelClaim)) {
	kind, n, key, other := r.IntN(8), r.IntN(100), strconv.Itoa(r.IntN(8)), strconv.Itoa(r.IntN(8))
	return func(s *modelState, keep func(*modelClaim)) {
		claim := s.Claims[key]
		switch {
		case kind == 0:
			delete(s.Claims, key)
			delete(s.Tokens, key)
		case kind <= 2:
			s.Tokens[key] = sealed{other}
			s.Nested[key] = []struct{ ByToken map[sealed]int }{{map[sealed]int{{other}: n}}}
		case claim == nil || kind == 3:
			size := resource.MustParse(fmt.Sprint(n, "Mi"))
			claim = &modelClaim{[]string{other}, &size, metav1.Unix(1e9+int64(n), 0), map[string]any{"n": float64(n)}}
			s.Claims[key] = claim
		case kind == 4:
			claim.Devices[0] = strconv.Itoa(n)
		case kind == 5:
			claim.Size.Add(resource.MustParse("1Mi"))
		case kind == 6:
			claim.Extra.(map[string]any)[other] = true
		default:
			s.Claims[other] = claim
		}
		if claim != nil {
			keep(claim)
		}
	}
}

// The file holds what a program would store that decodes it, makes the change and encodes it with encoding/json.
func TestUpdatesAgainstPlainJSON(t *testing.T) {
	refusal := errors.New("refused")
	for seed := range uint64(effort.Times(15)) {
		r, disk := rand.New(rand.NewPCG(seed, 3)), afero.NewMemMapFs()
		var states [2]*checkpoint.State[modelState]
		var aliases []*modelClaim
		keep := func(c *modelClaim) { aliases = append(aliases, c) }
		want := []byte(`{"Claims":{},"Tokens":{},"Nested":{}}`)
		for step := range 60 {
			process := r.IntN(5) / 4
			if states[process] == nil || r.IntN(20) == 0 {
				states[process] = openOn[modelState](t, disk)
			}
			sealKey += r.IntN(4) / 3
			change, fails, panics := randomChange(r), step > 0 && r.IntN(6) == 0, r.IntN(2) == 0
			err := func() (err error) {
				defer func() {
					if p := recover(); p != nil {
						err = p.(error)
					}
				}()
				return states[process].Update(t.Context(), func(s *modelState) error {
					change(s, keep)
					if fails && panics {
						panic(refusal)
					}
					if fails {
						return refusal
					}
					return nil
				})
			}()
			if (err != nil) != fails || (fails && !errors.Is(err, refusal)) {
				t.Fatalf("seed %d, step %d: Update returned %v, the change failed: %v", seed, step, err, fails)
			}
			var model modelState
			must(t, json.Unmarshal(want, &model))
			if !fails {
				change(&model, func(*modelClaim) {})
				want = jsonOf(t, model)
			}
			loaded, err := states[process].Load()
			must(t, err)
			file, err := afero.ReadFile(disk, "/driver/claims")
			must(t, err)
			stored := statefile.Parse(file).Version("v1").JSON
			if string(stored) != string(want) || string(jsonOf(t, loaded)) != string(jsonOf(t, model)) {
				t.Fatalf("seed %d, step %d:\nstored %s\nloaded %s\nwant   %s", seed, step, stored, jsonOf(t, loaded), want)
			}
			aliases = slices.AppendSeq(aliases, maps.Values(loaded.Claims))
			for _, c := range aliases[max(0, len(aliases)-30):] {
				c.Devices[0], c.Since = "scribbled", metav1.Time{}
				c.Size.Neg()
				clear(c.Extra.(map[string]any))
			}
		}
	}
}

func jsonOf(t *testing.T, value modelState) []byte {
	t.Helper()
	text, err := json.Marshal(value)
	must(t, err)
	return text
}
