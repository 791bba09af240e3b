package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// fixOptions are the flags of ckpt fix.
type fixOptions struct {
	nodeFlags
	console
	yes, allowLoss, dryRun, undo, boot, reseal bool
	output                                     string
	// paths are the PATH arguments. If PATH is the directory of a node, resolvePaths moves it to --root and clears paths.
	paths []string
	// nodeDir is that PATH, unless the user has given --root too.
	nodeDir string
	// kubeletDir is set if PATH is a copy of only the kubelet's directory.
	kubeletDir *host.Options
}

func newFix(env Env) *cobra.Command {
	var o fixOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "fix [flags] [PATH ...]",
		Short: "Repair the state files so that the kubelet starts",
		Long: `fix makes the smallest change to the state files that lets the kubelet start. It
can undo damage, rebuild lost CPU and memory files from the running containers,
convert the files of another release, and adapt files to a changed machine or
policy. It never changes the kubelet's configuration.

fix shows its plan, asks for confirmation, and backs up the files. If systemd
runs the kubelet, fix stops the kubelet, writes the files, and starts it again.
Otherwise, stop the kubelet yourself first. Running pods keep their CPUs, memory
and devices unless you add --allow-loss.

Without PATH, fix repairs this node. If PATH is the directory of one node, fix
repairs that node. If PATH is a state file or a directory of state files, fix
repairs only those files. A file in a node's kubelet directory is repaired as
part of that node, even if it is missing. If you have edited a file on purpose,
--reseal keeps the edit and computes new checksums.

With --kubelet, fix converts a file only if that release cannot use it as it is.
To write a file exactly as another release would, use ckpt migrate.

Before fix restarts the kubelet, it checks the whole node with its own settings.
Flags such as --config or --kubelet can describe a change that you have not made
yet. fix then writes the files for that change and leaves the kubelet stopped.

--boot is meant to run before each start of the kubelet. With it, fix does not
ask, changes files only if no pod has run since the machine booted, and always
exits with code 0.

Exit codes: 0 the kubelet will start, and running pods lose nothing; 1 it will
not start, pods are still at risk, or the plan was not carried out; 2 wrong
usage; 3 a file cannot be read or written, a kubelet is running, or the result
is unknown.

After a repair, fix normally has the exit code that verify would have. But fix
may also exit 0 after a loss that you have accepted, or if the only doubt is
about pods that are not running yet. With --undo, 0 means that the files were
restored, or that there was nothing to undo. If you name files, the code is only
about those files. But it is 1 if fix says not to start the kubelet yet.`,
		Example: `  sudo ckpt fix --dry-run
  sudo ckpt fix
  sudo ckpt fix --kubelet 1.36     # before you install kubelet 1.36
  sudo ckpt fix --undo
  ckpt fix --reseal cpu_manager_state`,
		RunE: o.run,
	}
	o.nodeFlags.addFlags(cmd)
	o.addPodsFlag(cmd)
	f := cmd.Flags()
	f.Lookup("kubelet").Usage = "prepare the files for this kubelet `RELEASE`, such as 1.37 (default: the node's release)"
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&o.allowLoss, "allow-loss", false, "allow changes and restarts that may take CPUs, memory or devices from running pods")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the plan, but change nothing")
	f.BoolVar(&o.undo, "undo", false, "restore the files that the last fix or migration changed")
	f.BoolVar(&o.boot, "boot", false, "repair without asking, but only if no pod has run since the machine booted")
	f.BoolVar(&o.reseal, "reseal", false, "keep your edit of the named file, and compute new checksums")
	cmd.MarkFlagsMutuallyExclusive("boot", "undo")
	cmd.MarkFlagsMutuallyExclusive("reseal", "undo")
	cmd.MarkFlagsMutuallyExclusive("boot", "allow-loss")
	outputFlag(cmd, &o.output, textOrJSON...)
	o.addColorFlag(cmd)
	return cmd
}

// run checks the flags and runs ckpt fix.
//
// --boot is meant to run just before the kubelet starts, where a failure or a hang would keep the kubelet down. So with
// --boot, the fix does not ask, has a time limit, and prints its error instead of returning it. Only a wrong number of
// releases or paths is still returned as an error.
func (o *fixOptions) run(cmd *cobra.Command, args []string) error {
	if len(o.releases) > 1 {
		return fmt.Errorf("fix prepares the files for one release, but --kubelet names %d", len(o.releases))
	}
	if o.boot && len(args) > 0 {
		return errors.New("--boot repairs the whole node, so it takes no PATH")
	}
	if o.undo && len(args) > 1 {
		return fmt.Errorf("--undo takes one PATH, but got %d", len(args))
	}
	args = o.pathsBelowRoot(cmd, args)
	isDirectory := func(path string) bool { return o.isDirectory(cmd, path) }
	if o.reseal && (len(args) == 0 || slices.ContainsFunc(args, isDirectory)) {
		return errors.New("--reseal would also keep damage, so name the file that you have edited")
	}
	o.paths = args
	if !o.boot {
		return o.planAndApply(cmd)
	}
	o.yes = true
	err := repair.RunWithTimeout(bootLimit, func() error { return o.planAndApply(cmd) })
	exit, hasCode := errors.AsType[*exitError](err)
	lacksMessage := hasCode && exit.err == nil // such an error only carries an exit code
	if err != nil && !lacksMessage {
		printError(cmd, err)
	}
	return nil
}

// bootLimit is how long a kubelet waits for ckpt fix --boot. Only a test changes it.
var bootLimit = 30 * time.Second

// planAndApply plans an undo, a fix of single files or a fix of the whole node. It then shows the plan, and applies it
// if the user agrees.
func (o *fixOptions) planAndApply(cmd *cobra.Command) error {
	o.readAllFiles = true
	where, err := o.hostOptions(cmd, nil /* settings */)
	if err != nil {
		return err
	}
	files, err := o.resolvePaths(cmd)
	if err != nil {
		return err
	}
	where.Root = o.root // resolvePaths may have changed it
	job := &repair.Job{
		Root: o.root, Boot: o.boot, AllowLoss: o.allowLoss, DryRun: o.dryRun,
		Replan:   o.newPlanner(where),
		Progress: func(string) {}, // showWaiting replaces it on a terminal
	}
	job.Plan, err = o.makePlan(cmd, job, where, files)
	if isUsageError(err) {
		return err
	}
	if err == nil && !o.allowLoss && where.Pods == "" { // a list of pods would become outdated
		var wait podWait
		err = job.AwaitPods(cmd.Context(), func(snap *node.Snapshot, pods []string) bool { return wait.pause(cmd.Context(), o.env, snap, pods) })
	}
	if err != nil {
		return asUndecided(job.ConcludeWithoutPlan(cmd.Context(), o.request(where), files, err))
	}
	if err := job.FindService(cmd.Context()); err != nil {
		return asUndecided(err)
	}
	// --boot runs before each start of the kubelet, so it can run twice during one boot. If the machine was still being
	// set up the first time, that fix may have dropped assignments without need. So start again from the original files.
	if o.boot && !o.dryRun {
		reverted, err := job.Revert(cmd.Context())
		for _, f := range reverted {
			printNote(cmd, "the machine has changed again since the boot, so ckpt put back the version of "+f.Path+" from that boot")
		}
		if err != nil {
			return err
		}
	}
	if o.kubeletDir != nil {
		return o.fixKubeletDir(cmd, job, where)
	}
	return o.confirmAndApply(cmd, job)
}

// makePlan plans a repair, or an undo with --undo. The plan covers the given files. If there are none, it covers the whole
// node that where describes.
func (o *fixOptions) makePlan(cmd *cobra.Command, job *repair.Job, where host.Options, files []string) (repair.Plan, error) {
	if o.undo {
		host.AwaitInput(where)
		plan, err := repair.Undo(cmd.Context(), o.request(where), files)
		return plan, asUndecided(err)
	}
	if len(files) > 0 {
		return o.planFiles(cmd, where, files)
	}
	plan, err := job.Replan(cmd.Context())
	if err != nil {
		return plan, err
	}
	printNotesOnNode(cmd, plan.Assessment.Before.Snapshot)
	return plan, nil
}

// printNotesOnNode prints the notes from reading the node in snap, and any note about the list of --pods.
func printNotesOnNode(cmd *cobra.Command, snap *node.Snapshot) {
	for _, text := range snap.Notes {
		printNote(cmd, text)
	}
	for _, text := range []string{snap.DefaultConfigNote, assess.PodListNote(snap)} {
		if text != "" {
			printNote(cmd, text)
		}
	}
}

// newPlanner returns a function that reads the node that where locates, and plans its repair. The function can be
// called more than once, even if a flag reads standard input, because where.Cache keeps that input.
func (o *fixOptions) newPlanner(where host.Options) func(context.Context) (repair.Plan, error) {
	return func(ctx context.Context) (repair.Plan, error) {
		if o.boot {
			// The search for what has damaged a file can use up all its time and find nothing. So it gets only half of the
			// time limit of --boot, which leaves time to repair the file in another way.
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, bootLimit/2)
			defer cancel()
		}
		snap, err := readNode(ctx, where)
		if err != nil {
			return repair.Plan{}, err
		}
		plan, err := repair.ForNode(ctx, o.request(where), snap)
		return plan, asUndecided(err)
	}
}
