// Module kubelet is what the kubelet's own tests need: see run.
module example.com/kubelet

go 1.26.0

require (
	github.com/kubeckpt/ckpt v0.0.0
	github.com/spf13/afero v1.16.1
	github.com/stretchr/testify v1.11.1
)

require (
	github.com/davecgh/go-spew v1.1.2-0.20180830191138-d8f796af33cc // indirect
	github.com/pmezard/go-difflib v1.0.0 // indirect
	golang.org/x/text v0.42.0 // indirect
	gopkg.in/yaml.v3 v3.0.1 // indirect
	k8s.io/utils v0.0.0-20261023123148-ca04ba58ecab // indirect
	sigs.k8s.io/json v0.0.0-20250730193827-2d320260d730 // indirect
)

replace github.com/kubeckpt/ckpt => ../..
