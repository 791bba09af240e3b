package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// stateOptions are the flags of ckpt debug state.
type stateOptions struct {
	rootFlag
	fileFlags
	as          string // --as: a kubelet release, such as 1.37
	showSecrets bool
}

func newState() *cobra.Command {
	var o stateOptions
	cmd := &cobra.Command{
		Use:   "state [flags] --as RELEASE PATH",
		Short: "Show what a kubelet reads from a file",
		Long: `state prints, as JSON, what the kubelet of one release reads from a file. To see
what an upgrade or a rollback changes, compare the output for two releases.

Text from pods, device plugins and DRA drivers is masked unless you add
--show-secrets.

If the kubelet refuses the file, state prints the kubelet's error and exits with
code 1.`,
		Example: `  ckpt debug state --as 1.37 /var/lib/kubelet/cpu_manager_state
  diff <(ckpt debug state --as 1.36 FILE) <(ckpt debug state --as 1.37 FILE)`,
		Args: onePath,
		RunE: o.run,
	}
	o.rootFlag.addFlags(cmd)
	cmd.Flags().StringVar(&o.as, "as", "", "read the file as this kubelet `RELEASE` does, such as 1.37")
	o.fileFlags.addFlags(cmd)
	showSecretsFlag(cmd, &o.showSecrets)
	return cmd
}

// run runs ckpt debug state: it prints as JSON what the kubelet release of --as reads from the file at path. If that
// kubelet refuses the file, the exit code is 1.
func (o *stateOptions) run(cmd *cobra.Command, args []string) error {
	path := args[0]
	if o.as == "" {
		return errors.New("--as is missing: name a kubelet release, such as --as 1.37")
	}
	o.fileFlags.releases = []string{o.as}
	r := o.newReader(cmd)
	opts, err := o.fileFlags.kubeletOptions(r)
	if err != nil {
		return err
	}
	if opts.Gates == nil {
		// With nil, Judge would also try other settings of the gates. An empty map asks only about the release's defaults.
		opts.Gates = map[string]bool{}
	}
	blob, err := o.readBytes(cmd, path)
	if err != nil {
		return asUndecided(err)
	}
	v := judgeBytes(path, blob, opts)
	if len(v.Kubelets) == 0 {
		return asUndecided(fmt.Errorf("%q: kubelet %s has no %s file", path, o.as, v.Kind))
	}
	// opts names one release and one setting of its gates, so this is the only answer.
	a := v.Kubelets[0]
	if a.Verdict == kubelet.Refused {
		return &exitError{exitBad, fmt.Errorf("%q: kubelet %s refuses the file: %s", path, o.as, a.Error)}
	}
	return o.printSorted(cmd, a.State())
}

// printSorted prints state as indented JSON with sorted keys. It is masked, unless --show-secrets is given.
func (o *stateOptions) printSorted(cmd *cobra.Command, state any) error {
	mask := "" // the text that replaces secrets in pod objects; "" keeps them
	if !o.showSecrets {
		state = secret.Content(state)
		mask = secret.Hidden
	}
	if s, ok := state.(*kubelet.AllocatedState); ok {
		if pods := s.Objects(mask); pods != nil { // kubelets from 1.38 on store whole pods
			state = map[string]any{"pods": pods}
		}
	}
	// The encoder sorts the keys of maps, but not the fields of structs. So the state is first turned into maps.
	unsorted, err := json.Marshal(state)
	if err != nil {
		return asUndecided(err)
	}
	decoder := json.NewDecoder(bytes.NewReader(unsorted))
	decoder.UseNumber() // a float64 would round large numbers
	var tree any
	if err := decoder.Decode(&tree); err != nil {
		return asUndecided(err)
	}
	return asUndecided(output.WriteJSON(cmd.OutOrStdout(), tree))
}
