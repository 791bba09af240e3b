package repair

import (
	"context"
	"strings"

	"github.com/kubeckpt/ckpt/internal/host"
)

// staleness asks systemd what it has loaded for the unit, and compares that with the files on disk. asksForReload is the unit's
// NeedDaemonReload. A query that fails leaves its part of the answer empty, and the comparison then goes by asksForReload.
func staleness(ctx context.Context, unit string, asksForReload bool) host.Staleness {
	if asksForReload {
		// From systemd 255, all units ask once any unit is enabled, disabled or masked without a reload, as snapd does.
		// init.scope shows that, because it has no unit file that could change.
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
