package report

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/node/startup"

	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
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
			result, text := page.Good.Say("ok    "), stageDescriptions[step.Stage]
			switch {
			case countByStage[step.Stage] == maxSteps+1:
				result, text = page.Plain.Say("      "), "and more"
			case countByStage[step.Stage] > maxSteps:
				continue
			case !step.Reached:
				result, text = page.Faint.Say("-     "), "not reached, because an earlier step failed"
			case step.Error != "":
				result, text = page.Bad.Say("FAILS "), step.Prefix+step.Error
			case !step.OK:
				result, text = page.Caution.Say("?     "), step.Warning
			case step.Warning != "":
				text += "; " + step.Warning
			}
			p.Line(page.Span{Text: fmt.Sprintf("  %-17s ", step.Stage)}, result, page.Span{Text: " " + text})
			errorShown := step.Error != "" && countByStage[step.Stage] <= maxSteps
			if because := step.Because(); because != "" && errorShown {
				p.Line(page.Span{Text: fmt.Sprintf("  %-17s         because %s", "", because)})
			}
		}
	}
}
