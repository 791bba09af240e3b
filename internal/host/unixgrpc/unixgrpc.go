// Package unixgrpc calls gRPC methods at a Unix socket. ckpt makes so few calls that it does not depend on the gRPC
// modules.
//
// A call waits no longer than its context allows. It returns an error for a response that
// is incomplete, too large or has an error status.
package unixgrpc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
)

// maxMessage bounds one record. It is also containerd's own default limit.
const maxMessage = 16 << 20

// codes are the names of gRPC status codes, by number.
var codes = []string{"OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound", "AlreadyExists",
	"PermissionDenied", "ResourceExhausted", "FailedPrecondition", "Aborted", "OutOfRange", "Unimplemented", "Internal",
	"Unavailable", "DataLoss", "Unauthenticated"}

// ErrUnimplemented matches the error of a call to a server that does not have the method.
var ErrUnimplemented = errors.New("status Unimplemented")

// Call calls a unary or server-streaming gRPC method at a Unix socket, and passes each message of the response to
// receive. request is the encoded protobuf message to send. Both it and metadata, the headers of the call, may be nil.
func Call(ctx context.Context, socket, method string, metadata map[string]string, request []byte, receive func(Message) error) error {
	// Call opens and closes the connection itself, because an http.Transport would leave it open after a failed call.
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err // without the socket's path; the caller adds the path that the socket has on the node
	} else if err != nil {
		return err
	}
	defer conn.Close()
	transport := &http.Transport{Protocols: new(http.Protocols), DisableCompression: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}
	transport.Protocols.SetUnencryptedHTTP2(true)

	// gRPC puts five bytes before each message: a flag for compression, which is 0 here, and the message's size.
	body := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request)))
	body = append(body, request...)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost"+method, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	for key, value := range metadata {
		req.Header.Set(key, value)
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("HTTP status %d", resp.StatusCode)
	}
	if err := ForEachMessage(resp.Body, receive); err != nil {
		return err
	}
	return statusError(resp)
}

// ForEachMessage passes each message of a gRPC body to receive, and fails for one that is truncated, compressed or too
// large. A message is valid only during the call of receive.
func ForEachMessage(body io.Reader, receive func(Message) error) error {
	var head [5]byte // a flag for compression, and the size
	var message bytes.Buffer
	for {
		_, err := io.ReadFull(body, head[:])
		isCompressed, size := head[0] != 0, int64(binary.BigEndian.Uint32(head[1:]))
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return fmt.Errorf("truncated response: %w", err)
		case isCompressed:
			return errors.New("the response is compressed")
		case size > maxMessage:
			return fmt.Errorf("a record is larger than %d MiB", maxMessage>>20)
		}
		message.Reset()
		if _, err := io.CopyN(&message, body, size); err != nil {
			return fmt.Errorf("truncated response: %w", err)
		}
		if err := Decode(message.Bytes(), receive); err != nil {
			return err
		}
	}
}

// statusError returns the gRPC status of a response as an error, or nil if the status is OK. The status is normally in the
// trailers, but a response without messages has it in its headers.
func statusError(resp *http.Response) error {
	field := func(name string) string { return cmp.Or(resp.Trailer.Get(name), resp.Header.Get(name)) }
	code, err := strconv.Atoi(field("Grpc-Status"))
	if err != nil || code < 0 || code >= len(codes) {
		return errors.New("the response has no valid gRPC status")
	}
	if code == 0 {
		return nil
	}
	text := field("Grpc-Message")
	if decoded, err := url.PathUnescape(text); err == nil {
		text = decoded
	}
	if codes[code] == "Unimplemented" {
		return fmt.Errorf("%w: %.200q", ErrUnimplemented, text)
	}
	return fmt.Errorf("status %s: %.200q", codes[code], text)
}
