package oracle

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Case is a file to restore, and what a kubelet knows beside it.
type Case struct {
	Kind       string
	FileName   string // empty: as each kubelet calls it
	Policy     string
	Containers map[string][2]string
	Blob       []byte
}

// Answers are those of the kubelets, by the kubelet's Label.
type Answers map[string]Answer

// Pool holds the running oracles of several releases.
type Pool struct {
	releases []release.Minor
	programs []*Program
}

// Open starts the oracles in dir.
func Open(dir string) (*Pool, error) {
	pool := &Pool{releases: releasesIn(dir)}
	for _, m := range pool.releases {
		p, err := Start(dir, m.String())
		if err != nil {
			return nil, errors.Join(err, pool.Close())
		}
		pool.programs = append(pool.programs, p)
	}
	if len(pool.programs) == 0 {
		return nil, fmt.Errorf("no oracle-1.NN in %q; testdata/oracle/README.md says how to build them", dir)
	}
	return pool, nil
}

// Close ends all programs.
func (pool *Pool) Close() error {
	var err error
	for _, p := range pool.programs {
		err = errors.Join(err, p.Close())
	}
	return err
}

// Restore has every release restore the cases, all releases at once. A kubelet that
// crashed on a case has no answer for it, and an entry in crashes.
func (pool *Pool) Restore(cases []Case) (answers []Answers, crashes []error, err error) {
	answers = make([]Answers, len(cases))
	for i := range answers {
		answers[i] = Answers{}
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for i, m := range pool.releases {
		wg.Go(func() {
			got, crashed, failed := restoreInRelease(pool.programs[i], m, cases)
			mu.Lock()
			defer mu.Unlock()
			for _, g := range got {
				answers[g.index][g.label] = g.answer
			}
			crashes = append(crashes, crashed...)
			err = errors.Join(err, failed)
		})
	}
	wg.Wait()
	return answers, crashes, err
}

// restored is an answer of one setting to one case.
type restored struct {
	index  int
	label  string
	answer Answer
}

// restoreInRelease asks one release, all cases under one setting before the next: to
// change a gate takes longer than to restore a file.
func restoreInRelease(p *Program, m release.Minor, cases []Case) (got []restored, crashes []error, err error) {
	byGates := map[release.Gates][]restored{}
	for i, c := range cases {
		for _, k := range gateVariants(m, c.Kind) {
			byGates[k.Gates] = append(byGates[k.Gates], restored{index: i, label: k.Label()})
		}
	}
	for _, gates := range slices.Sorted(maps.Keys(byGates)) {
		some, crashed, err := restoreUnder(p, release.Kubelet{Release: m, Gates: gates}, cases, byGates[gates])
		if err != nil {
			return nil, nil, err
		}
		got = append(got, some...)
		crashes = append(crashes, crashed...)
	}
	return got, crashes, nil
}

// restoreUnder fills in the answers under one setting. It leaves out those
// on which the kubelet crashed.
func restoreUnder(p *Program, k release.Kubelet, cases []Case, got []restored) (_ []restored, crashes []error, err error) {
	requests := make([]Request, len(got))
	for i, g := range got {
		c := &cases[g.index]
		requests[i] = Request{Op: "restore", Kind: c.Kind, Policy: c.Policy, Gates: gatesOn(k.Gates),
			Name: c.fileName(k.Release), B64: File(c.Blob), Containers: c.Containers}
	}
	for done := 0; done < len(requests); {
		answers, err := p.Ask(requests[done:])
		for i, a := range answers {
			got[done+i].answer = a
		}
		done += len(answers)
		switch {
		case errors.Is(err, ErrDied) && done < len(requests):
			crashes = append(crashes, fmt.Errorf("%w over a %s file: %q", err, requests[done].Kind, *requests[done].B64))
			got = slices.Delete(got, done, done+1)
			requests = slices.Delete(requests, done, done+1)
		case err != nil:
			return nil, nil, err
		}
	}
	return got, crashes, nil
}
