package fakenode

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// LongAgo is when the node's files were last written.
var LongAgo = time.Now().Add(-time.Hour)

// Write writes the node below dir, with /sys and /proc as the kernel has them.
func (n *Node) Write(dir string) {
	n.T.Helper()
	const cpuDir, nodeDir = "sys/devices/system/cpu/", "sys/devices/system/node/node"
	files := map[string]string{"etc/hostname": n.Name + "\n", "usr/bin/kubelet": "\x00v" + n.Release + ".2\x00"}
	if n.Config != nil {
		config, err := json.Marshal(n.Config)
		if err != nil {
			n.T.Fatal(err)
		}
		files["var/lib/kubelet/config.yaml"] = string(config)
	}
	for name, blob := range n.Files {
		files["var/lib/kubelet/"+name] = string(blob)
	}
	for uid, pod := range n.Pods {
		files["var/log/pods/"+pod+"_"+uid+"/app/0.log"] = ""
	}
	maps.Copy(files, n.Others)
	links := map[string]string{}
	if !n.NoSys {
		var online []string
		total, info := 0, ""
		for id, cpus := range n.CPUs {
			node := fmt.Sprint(nodeDir, id, "/")
			total += n.MemoryKiB[id]
			info += fmt.Sprintf("physical id\t: %d\n", id)
			files[node+"meminfo"] = fmt.Sprintf("Node %d MemTotal: %d kB\n", id, n.MemoryKiB[id])
			files[node+"hugepages/hugepages-2048kB/nr_hugepages"] = fmt.Sprint(n.Hugepages[0])
			files[node+"hugepages/hugepages-1048576kB/nr_hugepages"] = fmt.Sprint(n.Hugepages[1])
			for _, cpu := range cpus {
				if name := fmt.Sprint("cpu", cpu); n.Offline[cpu] { // the kernel unlinks it
					files[cpuDir+name+"/online"] = "0\n"
				} else {
					online = append(online, fmt.Sprint(cpu))
					links[node+name] = "../../cpu/" + name
					core := cpu
					if n.SMT || cpu < n.SMTBelow {
						core /= 2
					}
					files[cpuDir+name+"/topology/core_id"] = fmt.Sprint(core)
					files[cpuDir+name+"/topology/physical_package_id"] = fmt.Sprint(id)
				}
			}
		}
		files[cpuDir+"online"] = strings.Join(online, ",")
		files["proc/meminfo"] = fmt.Sprintf("MemTotal: %d kB\n", total)
		files["proc/cpuinfo"] = info
		files["proc/self/stat"] = "" // a system that runs
	}
	for name, text := range files {
		name = dir + "/" + name
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			n.T.Fatal(err)
		}
		if strings.HasSuffix(name, "/") {
			continue
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			n.T.Fatal(err)
		}
		if err := os.Chtimes(name, LongAgo, LongAgo); err != nil { // a file of just now is read twice
			n.T.Fatal(err)
		}
	}
	for name, to := range links {
		if err := os.Symlink(to, filepath.Join(dir, name)); err != nil {
			n.T.Fatal(err)
		}
	}
}
