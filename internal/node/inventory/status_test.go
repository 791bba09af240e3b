package inventory

import (
	"fmt"
	"testing"
)

func TestContainerRestartPolicy(t *testing.T) {
	const pod = `{"metadata":{"uid":"u"},"spec":{"restartPolicy":%q,%q:[{"name":"c",%s}]%s},
		"status":{"containerStatuses":[{"name":"c","state":{"terminated":{"exitCode":%d}}}]}}`
	rule := func(operator string) string {
		return `"restartPolicy":"Never","restartPolicyRules":[{"action":"Restart","exitCodes":{"operator":"` + operator + `","values":[42]}}]`
	}
	for _, c := range []struct {
		podPolicy, fields string
		isInit            bool
		exitCode          int
		want              State
	}{
		{podPolicy: "Always", fields: `"restartPolicy":"Never"`, exitCode: 1, want: Completed},
		{podPolicy: "Always", fields: `"restartPolicy":"OnFailure"`, want: Completed},
		{podPolicy: "Never", fields: `"restartPolicy":"Always"`, want: BetweenRestarts},
		{podPolicy: "Never", fields: `"restartPolicy":"OnFailure"`, isInit: true, exitCode: 1, want: BetweenRestarts},
		{podPolicy: "Never", fields: rule("In"), exitCode: 42, want: BetweenRestarts},
		{podPolicy: "Always", fields: rule("In"), exitCode: 1, want: Completed},
		{podPolicy: "Never", fields: rule("NotIn"), want: BetweenRestarts},
		{podPolicy: "Never", fields: rule("NotIn"), isInit: true, want: Completed},
	} {
		list, others := "containers", ""
		if c.isInit {
			list, others = "initContainers", `,"containers":[{"name":"app"}]`
		}
		spec, err := ParsePod(fmt.Appendf(nil, pod, c.podPolicy, list, c.fields, others, c.exitCode))
		if err != nil {
			t.Fatal(err)
		}
		if got := spec.Container("c").State; got != c.want {
			t.Errorf("%+v: the state is %d", c, got)
		}
	}
}
