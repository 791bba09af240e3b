package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Check returns an error if a fact has an enumeration value that this ckpt does not know, which would otherwise be taken
// for the harmless case. It also refuses a path in place of a pod's UID. The text of the error starts with "is damaged", and the
// caller puts the manifest's file name before it.
func (f Facts) Check() error {
	err := cmp.Or(
		checkOneOf("Origin", f.Launch.Origin, node.Presumed, node.FromService, node.FromProcess),
		checkOneOf("Reserved", f.Launch.Vendor.Reserved,
			config.ReservedShared, config.ReservedExcluded, config.ReservedUnchecked, config.ReservedCounted),
		checkOneOf("driver", f.Cgroups.Driver, "", node.Cgroupfs, node.Systemd),
		checkOneOf("outage", f.Outage, node.NoOutage, node.Failed, node.AwaitsReload, node.Absent),
		checkOneOf("pluginSockets", f.PluginSockets, startup.SocketsUnknown, startup.SocketsNone, startup.SocketsFound, startup.SocketsSilent),
		checkOneOf("manifestDir", f.StaticPods.Dir, inventory.DirUnknown, inventory.DirRead, inventory.DirMissing))
	for _, spec := range slices.Concat(f.StaticPods.Specs, f.ListedPods) {
		err = cmp.Or(err, checkOneOf("manifest", spec.Manifest, "", inventory.Unedited, inventory.Edited, inventory.Rewritten))
		for _, c := range spec.Containers {
			err = cmp.Or(err, checkOneOf("resizePolicy", c.ResizePolicy, "", inventory.ResizeInPlace, inventory.ResizeRestarts))
		}
	}
	for _, d := range f.Launch.Deleted {
		err = cmp.Or(err, checkOneOf("When", d.When, node.Always, node.OnPolicyChange, node.IfUnfit, node.Maybe))
	}
	for file, fault := range f.Credentials.Faults {
		err = cmp.Or(err,
			checkOneOf("credentials", file, node.ClientCertificate, node.ServerCertificate, node.SelfSignedCertificate, node.SelfSignedKey),
			checkOneOf("credentials", fault, node.FileDamaged, node.FileMissing, node.FileExpired))
	}
	for _, bad := range f.Credentials.BadFiles {
		err = cmp.Or(err,
			checkOneOf("badFiles", bad.Role, node.KubeconfigRole, node.InKubeconfigRole, node.ClientCARole),
			checkOneOf("badFiles", bad.Fault, node.FileDamaged, node.FileMissing, node.FileExpired))
	}
	for uid := range f.UserNamespaces.Lengths {
		if uid == ".." || strings.Contains(uid, "/") { // the advice deletes a file in the directory with this name
			err = cmp.Or(err, errors.New("is damaged: userNamespaces has a path in place of a pod's UID"))
		}
	}
	for _, bad := range f.UserNamespaces.BadFiles {
		err = cmp.Or(err,
			checkOneOf("badFiles", bad.Role, node.SubordinateIDsRole),
			checkOneOf("badFiles", bad.Fault, node.NoRange, node.SeveralRanges, node.OtherRange))
	}
	return err
}

// checkOneOf returns an error that names the field if its value is not among the known ones.
func checkOneOf[T ~string](field string, value T, known ...T) error {
	if slices.Contains(known, value) {
		return nil
	}
	return fmt.Errorf("is damaged, or needs a newer ckpt: %s has an unknown value", field)
}
