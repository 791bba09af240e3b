package report

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/allocresp"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// jsonContent prepares a decoded state file for JSON output. It decodes the responses of device plugins, and masks
// those and the data of DRA drivers unless o shows secrets. Other kinds of state are returned as they are.
func jsonContent(content any, o Options) any {
	switch c := content.(type) {
	case *kubelet.DeviceState:
		return deviceContent(c, o)
	case *kubelet.DRAState:
		return draContent(c, o)
	}
	return content
}

// jsonDevices is the JSON of the device manager's checkpoint.
type jsonDevices struct {
	PodDeviceEntries  []jsonDeviceEntry   `json:"PodDeviceEntries"`
	RegisteredDevices map[string][]string `json:"RegisteredDevices"`
}

// jsonDeviceEntry is the JSON of the devices that one container has of one resource.
type jsonDeviceEntry struct {
	PodUID        string                 `json:"PodUID"`
	ContainerName string                 `json:"ContainerName"`
	ResourceName  string                 `json:"ResourceName"`
	DeviceIDs     kubelet.DevicesPerNUMA `json:"DeviceIDs"`
	AllocResp     []byte                 `json:"AllocResp,omitempty"` // only with --show-secrets, since it cannot be masked
	Response      *jsonAllocResp         `json:"Response,omitempty"`  // nil if it does not decode
	Error         string                 `json:"Error,omitempty"`     // why kubelets since 1.34 drop the entry
}

// jsonAllocResp is the JSON of a device plugin's decoded response to Allocate.
type jsonAllocResp struct {
	Envs        map[string]string  `json:"envs"`
	Mounts      []allocresp.Mount  `json:"mounts"`
	Devices     []allocresp.Device `json:"devices"`
	Annotations map[string]string  `json:"annotations"`
	CDIDevices  []string           `json:"cdiDevices"`
}

// deviceContent converts a device checkpoint for JSON, and decodes each plugin's response (AllocResp). Unless o shows
// secrets, the responses' raw bytes are left out, and the values of their variables and annotations are masked. A
// value stays readable if it has only small numbers and harmless words, such as the file's own device IDs.
func deviceContent(s *kubelet.DeviceState, o Options) jsonDevices {
	out := jsonDevices{make([]jsonDeviceEntry, 0, len(s.PodDeviceEntries)), collections.EmptyIfNil(s.RegisteredDevices)}
	harmless := secret.DeviceWords(s)
	masked := func(m map[string]string) map[string]string {
		result := make(map[string]string, len(m)) // not nil, which JSON would show as null
		for key, value := range m {
			if o.ShowSecrets {
				result[key] = value
			} else {
				result[key] = harmless.Mask(value)
			}
		}
		return result
	}
	for _, e := range s.PodDeviceEntries {
		entry := jsonDeviceEntry{PodUID: e.PodUID, ContainerName: e.ContainerName, ResourceName: e.ResourceName, DeviceIDs: e.DeviceIDs}
		if o.ShowSecrets {
			entry.AllocResp = e.AllocResp
		}
		r, errOfNewKubelets := decodeAsAnyKubelet(e.AllocResp)
		if errOfNewKubelets != nil {
			entry.Error = errOfNewKubelets.Error()
		}
		if r != nil {
			entry.Response = &jsonAllocResp{Envs: masked(r.Envs), Mounts: notNil(r.Mounts), Devices: notNil(r.Devices),
				Annotations: masked(r.Annotations), CDIDevices: notNil(r.CDIDevices)}
		}
		out.PodDeviceEntries = append(out.PodDeviceEntries, entry)
	}
	return out
}

// decodeAsAnyKubelet decodes a device plugin's response. Kubelets from 1.34 on use another protobuf decoder than older
// ones. If they reject the response but the older decoder reads it, both results are set. r is nil if both decoders fail.
func decodeAsAnyKubelet(response []byte) (r *allocresp.Response, errOfNewKubelets error) {
	r, errOfNewKubelets = allocresp.Decode(response, allocresp.Google)
	if errOfNewKubelets == nil {
		return r, nil
	}
	asOldKubelets, _ := allocresp.Decode(response, allocresp.Gogo) // nil if it fails
	return asOldKubelets, errOfNewKubelets
}

// draContent returns a copy of the DRA manager's state for JSON output. A claim without resource handles gets []
// instead of null. The data that drivers store in the handles is masked, unless o shows secrets.
func draContent(s *kubelet.DRAState, o Options) any {
	out := *s
	out.Claims = nil
	for _, c := range s.Claims {
		c.ResourceHandles = notNil(c.ResourceHandles)
		out.Claims = append(out.Claims, c)
	}
	if o.ShowSecrets {
		return &out
	}
	return secret.Content(&out)
}
