package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// This file speaks gRPC, the native protocol of etcd. Its JSON gateway would add CPU time to the
// server. Like the DNS client, an etcdConn writes each request at once and reads the response on the
// same goroutine, so that it adds no more to the latency.

// Field numbers of etcd's rpc.proto.
const (
	fieldKey            = 1 // of PutRequest and RangeRequest
	fieldPutValue       = 2
	fieldRangeEnd       = 2
	fieldRangeCountOnly = 9
	fieldRangeCount     = 4 // of RangeResponse
	fieldHeader         = 1 // of each response
	fieldHeaderMember   = 2
	fieldStatusLeader   = 4
)

const (
	// grpcPrefixSize is the size of the compression flag and the length that precede a message.
	grpcPrefixSize = 5
	// receiveWindow is enough for all responses on one connection.
	receiveWindow = 1 << 30
	// headerTableSize is the initial size of HPACK's dynamic table (RFC 9113 section 6.5.2).
	headerTableSize = 4096
)

// etcdConn is a connection for one call at a time.
type etcdConn struct {
	conn    net.Conn
	out     *bufio.Writer
	framer  *http2.Framer
	headers bytes.Buffer // written by encoder
	encoder *hpack.Encoder
	stream  uint32 // of the next call
}

func dialEtcd(addr string) (*etcdConn, error) {
	conn, err := net.DialTimeout("tcp", addr, eidertest.Patience)
	if err != nil {
		return nil, err
	}

	c := &etcdConn{conn: conn, out: bufio.NewWriter(conn), stream: 1}
	c.framer = http2.NewFramer(c.out, bufio.NewReader(conn))
	c.framer.ReadMetaHeaders = hpack.NewDecoder(headerTableSize, nil)
	c.encoder = hpack.NewEncoder(&c.headers)

	// The buffer is sent with the first call, which reports its errors.
	_, _ = c.out.WriteString(http2.ClientPreface)
	_ = c.framer.WriteSettings()
	_ = c.framer.WriteWindowUpdate(0, receiveWindow)
	return c, nil
}

// Close closes the connection.
func (c *etcdConn) Close() error { return c.conn.Close() }

// put stores a value, and returns when the cluster has committed it.
func (c *etcdConn) put(key, value string) error {
	request := appendText(appendText(nil, fieldKey, key), fieldPutValue, value)
	_, err := c.call("KV/Put", request)
	return err
}

// count returns the number of keys from first up to end. The read is linearizable.
func (c *etcdConn) count(first, end string) (uint64, error) {
	request := appendText(appendText(nil, fieldKey, first), fieldRangeEnd, end)
	request = protowire.AppendVarint(protowire.AppendTag(request, fieldRangeCountOnly, protowire.VarintType), 1)

	response, err := c.call("KV/Range", request)
	return numberField(response, fieldRangeCount), err
}

// isLeader reports whether the node is the leader.
func (c *etcdConn) isLeader() (bool, error) {
	response, err := c.call("Maintenance/Status", nil)
	header, _ := protowire.ConsumeBytes(encodedField(response, fieldHeader))
	leader := numberField(response, fieldStatusLeader)
	return leader != 0 && leader == numberField(header, fieldHeaderMember), err
}

// call sends a request, and returns the message of a successful response.
func (c *etcdConn) call(method string, request []byte) ([]byte, error) {
	if err := c.conn.SetDeadline(time.Now().Add(eidertest.Patience)); err != nil {
		return nil, err
	}

	c.headers.Reset()
	for _, field := range [][2]string{
		{":method", "POST"},
		{":scheme", "http"},
		{":path", "/etcdserverpb." + method},
		{":authority", "etcd"},
		{"content-type", "application/grpc"},
		{"te", "trailers"},
	} {
		_ = c.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}) // a bytes.Buffer does not fail
	}

	message := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...)
	err := errors.Join(
		c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: c.stream, BlockFragment: c.headers.Bytes(), EndHeaders: true}),
		c.framer.WriteData(c.stream, true, message),
		c.out.Flush(),
	)
	if err != nil {
		return nil, err
	}
	c.stream += 2

	return c.readResponse()
}

// readResponse reads frames up to the trailers of the current call.
func (c *etcdConn) readResponse() ([]byte, error) {
	var body []byte
	for {
		frame, err := c.framer.ReadFrame()
		if err != nil {
			return nil, err
		}

		switch f := frame.(type) {
		case *http2.DataFrame:
			body = append(body, f.Data()...)
		case *http2.MetaHeadersFrame:
			if f.StreamEnded() {
				return body[min(len(body), grpcPrefixSize):], grpcError(f.Fields)
			}
		case *http2.SettingsFrame:
			if !f.IsAck() {
				err = errors.Join(c.framer.WriteSettingsAck(), c.out.Flush())
			}
		case *http2.PingFrame:
			// The server pings to estimate the bandwidth. The reply leaves with the next request, which
			// spares the server a wake-up.
			if !f.IsAck() {
				err = c.framer.WritePing(true, f.Data)
			}
		case *http2.GoAwayFrame:
			err = fmt.Errorf("etcd closed the connection: %v", f.ErrCode)
		case *http2.RSTStreamFrame:
			if f.ErrCode != http2.ErrCodeNo {
				err = fmt.Errorf("etcd canceled the call: %v", f.ErrCode)
			}
		}
		if err != nil {
			return nil, err
		}
	}
}

// grpcError returns nil if the trailers of a response have the status OK.
func grpcError(trailers []hpack.HeaderField) error {
	for _, field := range trailers {
		if field.Name == "grpc-status" && field.Value == "0" {
			return nil
		}
	}
	return fmt.Errorf("the call to etcd failed: %v", trailers)
}

func appendText(message []byte, field protowire.Number, text string) []byte {
	return protowire.AppendString(protowire.AppendTag(message, field, protowire.BytesType), text)
}

// encodedField returns the value of a field with its length prefix, if it has one, or nil.
func encodedField(message []byte, wanted protowire.Number) []byte {
	for len(message) > 0 {
		field, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}

		if field == wanted {
			return message[protowire.SizeTag(field):size]
		}
		message = message[size:]
	}
	return nil
}

// numberField returns the value of a varint field, or 0.
func numberField(message []byte, field protowire.Number) uint64 {
	number, _ := protowire.ConsumeVarint(encodedField(message, field))
	return number
}
