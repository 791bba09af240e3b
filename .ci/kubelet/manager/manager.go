// Package checkpointmanager exposes package checkpoint under the names that the kubelet's test uses.
package checkpointmanager

import "github.com/kubeckpt/ckpt/checkpoint"

type (
	Checkpoint        = checkpoint.Checkpoint
	CheckpointManager = checkpoint.CheckpointManager
)

type impl struct{ store checkpoint.Store }

var _ CheckpointManager = (*impl)(nil)

func (i *impl) manager() CheckpointManager { return checkpoint.NewManager(i.store) }

func (i *impl) CreateCheckpoint(key string, c Checkpoint) error {
	return i.manager().CreateCheckpoint(key, c)
}

func (i *impl) GetCheckpoint(key string, c Checkpoint) error {
	return i.manager().GetCheckpoint(key, c)
}
func (i *impl) RemoveCheckpoint(key string) error  { return i.manager().RemoveCheckpoint(key) }
func (i *impl) ListCheckpoints() ([]string, error) { return i.manager().ListCheckpoints() }
