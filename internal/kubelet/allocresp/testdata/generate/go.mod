module github.com/kubeckpt/ckpt/internal/kubelet/allocresp/testdata/generate

go 1.26.0

require (
	github.com/kubeckpt/ckpt v0.0.0
	google.golang.org/protobuf v1.36.12-0.20260120151049-f2248ac996af
	k8s.io/kubelet v0.37.2
	k8s.io/kubelet33 v0.33.5
)

require (
	github.com/gogo/protobuf v1.3.2 // indirect
	golang.org/x/net v0.57.0 // indirect
	golang.org/x/sys v0.47.0 // indirect
	golang.org/x/text v0.40.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260526163538-3dc84a4a5aaa // indirect
	google.golang.org/grpc v1.82.1 // indirect
)

replace (
	github.com/kubeckpt/ckpt => ../../../../..
	k8s.io/kubelet33 => k8s.io/kubelet v0.33.5
)
