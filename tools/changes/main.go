// Command changes lists what a release of Kubernetes changes in what ckpt knows of the
// kubelet: feature gates, flags, fields of the configuration, reasons to reject a pod, and the
// source that ckpt follows. Whoever adds a release begins with this list. With -w, it also writes
// which fields a pod has in protobuf.
//
//	go run -C tools ./changes 1.37.2 1.38.0        list them
//	go run -C tools ./changes -w 1.37.2 1.38.0     and write them into the tables of ckpt
//
// It reads the source of both from the module proxy, and builds nothing.
package main

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/kubeckpt/ckpt/tools/upstream"
)

func main() {
	write := flag.Bool("w", false, "write the changes into the tables of internal/node/config, and the fields of a pod into internal/kubelet/kubepod")
	cache := flag.String("cache", "", "where go.mod files are kept (default: ckpt-live in the user's cache directory)")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: changes [flags] OLD NEW, such as 1.37.2 1.38.0")
		os.Exit(2)
	}
	if err := run(*cache, flag.Arg(0), flag.Arg(1), *write); err != nil {
		fmt.Fprintln(os.Stderr, "changes:", err)
		os.Exit(1)
	}
}

func run(cache, old, new string, write bool) error {
	cache, err := upstream.Cache(cache)
	if err != nil {
		return err
	}
	was, err := read(cache, old)
	if err != nil {
		return err
	}
	is, err := read(cache, new)
	if err != nil {
		return err
	}
	for _, t := range tables {
		changes := t.changes(t.facts(was), t.facts(is), upstream.Minor(old), upstream.Minor(new))
		fmt.Printf("%ss: %d changes for %s\n", t.what, len(changes), t.file)
		for _, name := range slices.Sorted(maps.Keys(changes)) {
			fmt.Println(" ", name, changes[name])
		}
		if write {
			if err := t.write(changes, upstream.Minor(new)); err != nil {
				return err
			}
		}
	}
	if write {
		if err := is.writeMessages(); err != nil {
			return err
		}
	}
	return source(was.dirs[kubelet], is.dirs[kubelet])
}
