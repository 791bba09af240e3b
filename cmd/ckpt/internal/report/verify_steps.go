package report

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/node/startup"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// maxSteps is how many steps of one stage a page shows.
const maxSteps = 3

// stageDescriptions say what the kubelet does in each stage of its start.
var stageDescriptions = map[string]string{
	startup.StageConfig:          "reads its configuration",
	startup.StageValidation:      "validates the configuration",
	startup.StageReservation:     "reserves resources",
	startup.StageTopology:        "creates the topology manager",
	startup.StageDRA:             "reads dra_manager_state",
	startup.StageCPUNew:          "creates the CPU manager",
	startup.StageMemoryNew:       "creates the memory manager",
	startup.StageAllocated:       "reads the allocated pods",
	startup.StageCPUStart:        "checks cpu_manager_state",
	startup.StageMemoryStart:     "checks memory_manager_state",
	startup.StageNodeAllocatable: "compares the reservations with the capacity",
	startup.StageDevices:         "reads the device checkpoint",
}

// writeSteps lists the checks that each kubelet release makes when it starts, with the errors that it would log. Checks
// belong to stages of the start. At most maxSteps checks of one stage are listed, followed by a line "and more" if
// there are others.
func (a *NodeAnswer) writeSteps(p *page.Page) {
	for _, answer := range a.Answers {
		title := "Kubelet " + answer.Release
		if answer.ReservedCPUs != "" {
			title += " reserves CPUs " + answer.ReservedCPUs
		}
		p.Heading(title)
		countByStage := map[string]int{}
		for _, step := range answer.Steps {
			countByStage[step.Stage]++
			switch count := countByStage[step.Stage]; {
			case count <= maxSteps:
				writeStep(p, step)
			case count == maxSteps+1:
				writeStepLine(p, step.Stage, page.Plain.Say("      "), "and more")
			}
		}
	}
}

// writeStep writes the result of one check that the kubelet makes when it starts. A failed check has the kubelet's error,
// and the reason for that error if it is known.
func writeStep(p *page.Page, step startup.Step) {
	result, text := page.Good.Say("ok    "), stageDescriptions[step.Stage]
	switch {
	case !step.Reached:
		result, text = page.Faint.Say("-     "), "not reached, because an earlier step failed"
	case step.Error != "":
		result, text = page.Bad.Say("FAILS "), words.InOneLine(step.Prefix+step.Error)
	case !step.OK: // the result is unknown, and the warning says why
		result, text = page.Caution.Say("?     "), step.Warning
	case step.Warning != "":
		text += "; " + step.Warning
	}
	writeStepLine(p, step.Stage, result, text)
	if because := step.Because(); because != "" && step.Error != "" {
		p.Line(page.Span{Text: fmt.Sprintf("  %-17s         because %s", "", because)})
	}
}

// writeStepLine writes one line of --steps in three columns: the stage of the start, the result and the text.
func writeStepLine(p *page.Page, stage string, result page.Span, text string) {
	p.Line(page.Span{Text: fmt.Sprintf("  %-17s ", stage)}, result, page.Span{Text: " " + text})
}
