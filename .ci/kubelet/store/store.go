// Package store exposes package filestore under the names that the kubelet's own tests use.
package store

import (
	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/spf13/afero"
)

type Store = checkpoint.Store

var (
	ErrKeyNotFound = filestore.ErrKeyNotFound
	ValidateKey    = filestore.ValidateKey
)

func NewFileStore(path string, fs afero.Fs) (Store, error) { return filestore.Open(fs, path) }
