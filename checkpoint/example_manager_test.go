package checkpoint_test

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
)

// DeviceCheckpoint implements checkpoint.Checkpoint.
type DeviceCheckpoint struct {
	Devices  map[string]string
	Checksum checksum.Checksum
}

// content returns what the checksum covers: a copy of c without the checksum itself.
func (c DeviceCheckpoint) content() *DeviceCheckpoint {
	c.Checksum = 0
	return &c
}

func (c *DeviceCheckpoint) MarshalCheckpoint() ([]byte, error) {
	c.Checksum = checksum.New(c.content())
	return json.Marshal(c)
}

func (c *DeviceCheckpoint) UnmarshalCheckpoint(data []byte) error {
	*c = DeviceCheckpoint{} // json.Unmarshal would keep old entries
	return json.Unmarshal(data, c)
}

func (c *DeviceCheckpoint) VerifyChecksum() error { return c.Checksum.Verify(c.content()) }

func ExampleNewCheckpointManager() {
	dir, err := os.MkdirTemp("", "driver")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	manager, err := checkpoint.NewCheckpointManager(dir)
	if err != nil {
		log.Fatal(err)
	}
	saved := DeviceCheckpoint{Devices: map[string]string{"claim-a": "gpu-0"}}
	if err := manager.CreateCheckpoint("devices", &saved); err != nil {
		log.Fatal(err)
	}

	var restored DeviceCheckpoint
	if err := manager.GetCheckpoint("devices", &restored); err != nil {
		log.Fatal(err)
	}
	fmt.Println(restored.Devices)

	// GetCheckpoint refuses a file whose checksum does not match.
	edited := fmt.Appendf(nil, `{"Devices":{"claim-a":"gpu-1"},"Checksum":%d}`, saved.Checksum)
	if err := os.WriteFile(filepath.Join(dir, "devices"), edited, 0o600); err != nil {
		log.Fatal(err)
	}
	fmt.Println(manager.GetCheckpoint("devices", &DeviceCheckpoint{}))
	// Output:
	// map[claim-a:gpu-0]
	// checkpoint is corrupted
}
