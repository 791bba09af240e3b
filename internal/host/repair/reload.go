package repair

import (
	"context"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host"
)

// staleness asks systemd what it has loaded for the unit, and compares that with the files on disk. asksForReload is the unit's
// NeedDaemonReload. If systemd does not answer, the unit is stale only if asksForReload is set.
func staleness(ctx context.Context, unit string, asksForReload bool) host.Staleness {
	if asksForReload {
		// From systemd 255, every unit has NeedDaemonReload=yes after any unit is enabled, disabled or masked without a reload.
		// snapd does that. init.scope has no unit file, so it has the value only in that case.
		if scope, _ := unitProperties(ctx, "init.scope", "NeedDaemonReload"); scope["NeedDaemonReload"] != "yes" {
			return host.Stale
		}
	}
	sources, _ := unitProperties(ctx, unit, "Names,SourcePath,FragmentPath,DropInPaths")
	manager, _ := unitProperties(ctx, "", "UnitsLoadStartTimestampMonotonic,UnitsLoadTimestampMonotonic")
	start, _ := runCommand(ctx, queryTimeout, "systemctl", "show", "--property=ExecStart,Environment,EnvironmentFiles", unit)
	atBoot, atReload := microseconds(manager["UnitsLoadStartTimestampMonotonic"]), microseconds(manager["UnitsLoadTimestampMonotonic"])
	return host.LoadedUnit{
		Name:          unit,
		HasAlias:      len(splitUnits(sources["Names"])) > 1,
		Files:         append([]string{sources["FragmentPath"]}, splitUnits(sources["DropInPaths"])...),
		Source:        sources["SourcePath"],
		Start:         start,
		Since:         max(atBoot, atReload),
		AsksForReload: asksForReload,
	}.CompareWithDisk(strings.TrimSuffix(OwnRoot, "/"))
}
