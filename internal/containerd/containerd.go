// Package containerd asks containerd which containers it has.
//
// # What is promised
//
//   - It only reads, and waits no longer than its context.
//
// # What is not
//
// It is no client for anything else. One call of gRPC needs 100 lines, and a client that
// can do more would double the time in which ckpt starts.
package containerd

import (
	"context"
	"net"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kubeckpt/ckpt/internal/node/running"
)

// List returns the records of all containers that the kubelet has had made and that are
// not removed yet. Socket is a path.
func List(ctx context.Context, socket string) ([]running.Record, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	answer, err := call(conn, "/containerd.services.containers.v1.Containers/List", "containerd-namespace", "k8s.io")
	if err != nil {
		return nil, err
	}
	return parse(answer)
}

// parse reads a ListContainersResponse.
func parse(message []byte) (all []running.Record, err error) {
	err = each(message, func(number protowire.Number, value []byte, _ uint64) error {
		if number != 1 {
			return nil
		}
		c := running.Record{Labels: map[string]string{}}
		err := each(value, func(number protowire.Number, value []byte, _ uint64) error {
			switch number {
			case 2:
				var pair [3]string
				err := each(value, func(number protowire.Number, value []byte, _ uint64) error {
					if number < 3 {
						pair[number] = string(value)
					}
					return nil
				})
				c.Labels[pair[1]] = pair[2]
				return err
			case 5:
				return each(value, func(number protowire.Number, value []byte, _ uint64) error {
					if number == 2 {
						c.Spec = value
					}
					return nil
				})
			case 8:
				var at [3]int64
				err := each(value, func(number protowire.Number, _ []byte, n uint64) error {
					if number < 3 {
						at[number] = int64(n)
					}
					return nil
				})
				c.Created = time.Unix(at[1], at[2])
				return err
			}
			return nil
		})
		all = append(all, c)
		return err
	})
	return all, err
}

// each calls do with the fields of a message: those with a length as bytes, and
// numbers as such.
func each(message []byte, do func(number protowire.Number, value []byte, n uint64) error) error {
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeTag(message)
		if size < 0 {
			return protowire.ParseError(size)
		}
		message = message[size:]
		var value []byte
		var n uint64
		switch kind {
		case protowire.BytesType:
			value, size = protowire.ConsumeBytes(message)
		case protowire.VarintType:
			n, size = protowire.ConsumeVarint(message)
		default:
			size = protowire.ConsumeFieldValue(number, kind, message)
		}
		if size < 0 {
			return protowire.ParseError(size)
		}
		message = message[size:]
		if err := do(number, value, n); err != nil {
			return err
		}
	}
	return nil
}
