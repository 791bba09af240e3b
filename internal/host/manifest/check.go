package manifest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/secret"
)

// Check returns an error if a fact has an enumeration value that this ckpt does not know, which would otherwise be
// taken for the harmless case. As with [Decode], the error completes a sentence that starts with the file's name.
func (f Facts) Check() error {
	err := cmp.Or(
		oneOf("Origin", f.Launch.Origin, node.Presumed, node.FromService, node.FromProcess),
		oneOf("Reserved", f.Launch.Vendor.Reserved,
			config.ReservedShared, config.ReservedExcluded, config.ReservedUnchecked, config.ReservedCounted),
		oneOf("outage", f.Outage, node.NoOutage, node.Failed, node.Absent),
		oneOf("pluginSockets", f.PluginSockets, startup.SocketsUnknown, startup.SocketsNone, startup.SocketsFound))
	for _, d := range f.Launch.Deleted {
		err = cmp.Or(err, oneOf("When", d.When, node.Always, node.OnPolicyChange, node.IfUnfit, node.Maybe))
	}
	return err
}

func oneOf[T ~string](field string, value T, known ...T) error {
	if slices.Contains(known, value) {
		return nil
	}
	return fmt.Errorf("is damaged, or needs a newer ckpt: %s has the unknown value %q", field, secret.Text(string(value)))
}
