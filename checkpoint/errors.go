package checkpoint

import (
	"errors"

	"github.com/kubeckpt/ckpt/checksum"
)

// ErrCheckpointNotFound is returned by GetCheckpoint for a key that has no checkpoint. It is never wrapped, so both == and errors.Is
// work.
var ErrCheckpointNotFound = errors.New("checkpoint is not found")

// CorruptCheckpointError reports that the computed checksum of a checkpoint differs from the stored one. VerifyChecksum returns it,
// and GetCheckpoint passes it on.
type CorruptCheckpointError = checksum.CorruptCheckpointError

// ErrCorruptCheckpoint matches every CorruptCheckpointError in errors.Is. It is
// for code that was written for Kubernetes 1.30 and before.
var ErrCorruptCheckpoint = checksum.ErrCorruptCheckpoint
