package command

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
)

// progress shows the progress of a long run on a terminal. A nil progress shows nothing.
type progress struct {
	w         io.Writer
	now       func() time.Time
	start     time.Time
	lastDrawn time.Time
	done      int
	shown     bool
	unit      string // the plural of what is counted
	// fraction returns the part of the work that is done, or 0 if that is not known yet.
	fraction func(done int) float64
}

const (
	progressAfter = time.Second // short runs show no progress
	progressEvery = 200 * time.Millisecond
)

// newProgress returns a progress line on standard error, or nil if that is not a terminal. unit is the plural of what
// is counted, such as "files". fraction turns the number of finished items into a fraction of all, or 0 if that is not
// known.
func newProgress(env Env, unit string, fraction func(done int) float64) *progress {
	f, ok := env.Stderr.(*os.File)
	if !ok || env.Getenv("TERM") == "dumb" || terminalColumns(f, env.Getenv) == 0 {
		return nil
	}
	return &progress{w: f, now: time.Now, start: time.Now(), unit: unit, fraction: fraction}
}

// advance counts one finished item. Once the run has lasted progressAfter, it redraws the line with the count, the
// rate and the time left, at most once in progressEvery.
func (p *progress) advance() {
	if p == nil {
		return
	}
	p.done++
	now := p.now()
	spent := now.Sub(p.start)
	if spent < progressAfter || now.Sub(p.lastDrawn) < progressEvery {
		return
	}
	p.lastDrawn = now
	count := page.Count(p.done, strings.TrimSuffix(p.unit, "s"), p.unit)
	text := fmt.Sprintf("%s, %.0f/s", count, float64(p.done)/spent.Seconds())
	if fraction := p.fraction(p.done); fraction > 0 {
		workLeftPerWorkDone := 1/fraction - 1
		timeLeft := time.Duration(float64(spent) * workLeftPerWorkDone)
		text += fmt.Sprintf(", %v left", timeLeft.Round(time.Second))
	}
	p.redraw(text)
}

// eraseToEndOfLine is the ANSI sequence that erases a terminal's line from the cursor on.
const eraseToEndOfLine = "\x1b[K"

// redraw replaces the progress line on the terminal with text.
func (p *progress) redraw(text string) {
	p.shown = true
	fmt.Fprint(p.w, "\r"+text+eraseToEndOfLine)
}

// clearLine erases the progress line from the terminal, if one is shown.
func (p *progress) clearLine() {
	if p != nil && p.shown {
		p.shown = false
		fmt.Fprint(p.w, "\r"+eraseToEndOfLine)
	}
}
