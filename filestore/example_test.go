package filestore_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/kubeckpt/ckpt/filestore"
)

func Example() {
	dir, err := os.MkdirTemp("", "driver")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	store, err := filestore.Open(filestore.OS{}, dir)
	if err != nil {
		log.Fatal(err)
	}

	// When Write returns nil, the value survives a power cut.
	if err := store.Write("devices", []byte("gpu-0")); err != nil {
		log.Fatal(err)
	}

	// Update keeps other writers of the key out between the read and the write.
	err = store.Update(context.Background(), "devices", func(old []byte) ([]byte, error) {
		return append(old, ",gpu-1"...), nil
	})
	if err != nil {
		log.Fatal(err)
	}
	devices, err := store.Read("devices")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("devices: %s\n", devices)

	if err := store.Delete("devices"); err != nil {
		log.Fatal(err)
	}
	_, err = store.Read("devices")
	fmt.Println("deleted:", errors.Is(err, filestore.ErrKeyNotFound))
	// Output:
	// devices: gpu-0,gpu-1
	// deleted: true
}
