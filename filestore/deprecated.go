package filestore

import "time"

// BackupMark separates the key from the time in the name of a backup.
//
// Deprecated: Use [Store.Backups], which also finds the backups of a checkpoint.State.
const BackupMark = ".ckpt-backup-"

// LockTimeout returns [DefaultLockTimeout].
//
// Deprecated: Use [DefaultLockTimeout], which is the same for all stores.
func (s *Store) LockTimeout() time.Duration { return DefaultLockTimeout }
