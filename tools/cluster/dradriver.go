//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/tools/machine"
	"github.com/kubeckpt/ckpt/tools/upstream"
)

const (
	claimNode   = "node-1"
	claimDriver = "gpu.example.com"
	resourceAPI = "/apis/resource.k8s.io/v1/"
	claimsPath  = resourceAPI + "namespaces/" + claimNode + "/resourceclaims"
)

// driverNode is a cluster with one node, on which examples/dra-driver runs as a plain process.
type driverNode struct {
	*cluster
	driver *exec.Cmd
}

func (c *cluster) startDriverNode() (*driverNode, error) {
	if err := c.up(1, ""); err != nil {
		return nil, err
	}
	if _, err := upstream.Run("../examples/dra-driver", "go", "build", "-o", c.path("bin/dra-driver"), "."); err != nil {
		return nil, err
	}
	d := &driverNode{cluster: c}
	if err := errors.Join(c.makeNamespace(claimNode), d.writeServiceAccount(), d.startDriver()); err != nil {
		return nil, err
	}
	template := object{"metadata": object{"name": "gpu"}, "spec": object{"spec": claimSpec}}
	return d, errors.Join(
		c.api("POST", resourceAPI+"deviceclasses", object{"metadata": object{"name": "gpu"}, "spec": object{}}, nil),
		c.api("POST", resourceAPI+"namespaces/"+claimNode+"/resourceclaimtemplates", template, nil),
		// A node without any pod would be taken for one that has just booted.
		c.create(claimNode, manifest("plain", claimNode, object{"containers": []any{object{}}})))
}

var claimSpec = object{"devices": object{"requests": []any{object{"name": "gpu", "exactly": object{"deviceClassName": "gpu"}}}}}

// onNode returns the path at which this process reaches a file of the node.
func (d *driverNode) onNode(name ...string) string {
	return filepath.Join(d.root(claimNode), filepath.Join(name...))
}

// writeServiceAccount gives the node the files that the driver would find in a pod.
func (d *driverNode) writeServiceAccount() error {
	binding := object{"metadata": object{"name": "dra-driver"},
		"roleRef":  object{"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
		"subjects": []any{object{"kind": "ServiceAccount", "name": "default", "namespace": claimNode}}}
	var request struct{ Status struct{ Token string } }
	authority, err := os.ReadFile(d.path("pki/ca.crt"))
	if err := errors.Join(err,
		d.api("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", binding, nil),
		d.api("POST", "namespaces/"+claimNode+"/serviceaccounts/default/token", object{"spec": object{}}, &request),
	); err != nil {
		return err
	}
	dir := d.onNode("run/secrets/kubernetes.io/serviceaccount")
	return errors.Join(machine.Put(dir+"/token", request.Status.Token), machine.Put(dir+"/ca.crt", string(authority)))
}

// startDriver starts the driver, and waits until it listens.
func (d *driverNode) startDriver() error {
	began := time.Now().Add(-time.Second)
	d.driver = d.on(claimNode, "env", "NODE_NAME="+claimNode, "KUBERNETES_SERVICE_HOST="+apiServer, "KUBERNETES_SERVICE_PORT=443",
		"sh", "-c", "echo $$ >/run/dra-driver.pid; exec dra-driver >>"+d.path(claimNode, "dra-driver.log")+" 2>&1")
	if err := d.driver.Start(); err != nil {
		return err
	}
	return eventually("the driver", func() error {
		info, err := os.Stat(d.onNode("var/lib/kubelet/plugins_registry", claimDriver+"-reg.sock"))
		if err != nil || info.ModTime().Before(began) {
			log, _ := os.ReadFile(d.path(claimNode, "dra-driver.log"))
			return fmt.Errorf("it has no new socket, and logs: %s", log)
		}
		return nil
	})
}

// signalDriver ends the driver with a signal, such as TERM.
func (d *driverNode) signalDriver(signal string) error {
	if _, err := d.output(claimNode, "sh", "-c", "kill -"+signal+" $(cat /run/dra-driver.pid)"); err != nil {
		return err
	}
	d.driver.Wait() // its error is the signal
	return nil
}

// podWithClaim is a pod with a claim of its own, which the scheduler allocates.
func podWithClaim(name string) object {
	return podUsing(name, "", object{"name": "gpu", "resourceClaimTemplateName": "gpu"})
}

func podUsing(name, nodeName string, claim object) object {
	return manifest(name, claimNode, object{"nodeName": nodeName, "resourceClaims": []any{claim},
		"containers": []any{object{"resources": object{"claims": []any{object{"name": "gpu"}}}}}})
}

// claimSameDevice creates a pod whose claim has the device of another pod, as if the scheduler had given it out twice.
func (d *driverNode) claimSameDevice(name, other string) error {
	var claims struct {
		Items []struct {
			Status struct {
				Allocation  object
				ReservedFor []struct{ Name string }
			}
		}
	}
	var created pod
	var claim object
	if err := errors.Join(
		d.api("GET", claimsPath, nil, &claims),
		d.api("POST", claimsPath, object{"metadata": object{"name": name}, "spec": claimSpec}, &claim),
		d.api("POST", "namespaces/"+claimNode+"/pods", podUsing(name, claimNode, object{"name": "gpu", "resourceClaimName": name}), &created),
	); err != nil {
		return err
	}
	for _, c := range claims.Items {
		if users := c.Status.ReservedFor; len(users) == 1 && users[0].Name == other {
			claim["status"] = object{"allocation": c.Status.Allocation,
				"reservedFor": []any{object{"resource": "pods", "name": name, "uid": created.Metadata.UID}}}
			return errors.Join(d.api("PUT", claimsPath+"/"+name+"/status", claim, nil), d.resync(name))
		}
	}
	return fmt.Errorf("pod %s has no claim", other)
}

// resync makes the kubelet look at a pod now, instead of in a minute.
func (d *driverNode) resync(name string) error {
	patch := object{"metadata": object{"annotations": object{"resync": time.Now().String()}}}
	return d.api("PATCH", "namespaces/"+claimNode+"/pods/"+name, patch, nil)
}

func (d *driverNode) killContainer(name string) error {
	pods, err := d.pods(claimNode)
	if err != nil {
		return err
	}
	for _, c := range pods[name].Status.ContainerStatuses {
		_, killErr := d.output(claimNode, "ctr", "--namespace=k8s.io", "task", "kill", "--signal=KILL", strings.TrimPrefix(c.ContainerID, "containerd://"))
		err = errors.Join(err, killErr)
	}
	return err
}

// awaitEvent waits for an event of a pod that contains a text, and prints it.
func (d *driverNode) awaitEvent(name, text string) error {
	return eventually("an event of "+name+" with "+text, func() error {
		var events struct {
			Items []struct{ Reason, Message string }
		}
		err := d.api("GET", "namespaces/"+claimNode+"/events?fieldSelector=involvedObject.name="+name, nil, &events)
		for _, e := range events.Items {
			if strings.Contains(e.Message, text) {
				fmt.Printf("event of %s: %s: %s\n", name, e.Reason, e.Message)
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("there are only %q", events.Items))
	})
}
