package server

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// http2Client composes the frames of a client.
type http2Client struct {
	*http2.Framer
	sent    bytes.Buffer
	block   bytes.Buffer
	headers *hpack.Encoder
}

func newHTTP2Client() *http2Client {
	c := new(http2Client)
	c.sent.WriteString(http2.ClientPreface)
	c.Framer = http2.NewFramer(&c.sent, nil)
	c.headers = hpack.NewEncoder(&c.block)
	return c
}

// writeRequest writes a request header; fields are alternating names and values.
func (c *http2Client) writeRequest(id uint32, end bool, fields ...string) {
	c.block.Reset()
	for i := 0; i < len(fields); i += 2 {
		_ = c.headers.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	_ = c.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: c.block.Bytes(), EndStream: end, EndHeaders: true})
}

func (c *http2Client) writePost(id uint32, more ...string) {
	c.writeRequest(id, false,
		append([]string{":method", "POST", ":scheme", "https", ":path", httpsPath, "content-type", mediaDNS}, more...)...)
}

// exchange returns the server's response to all written frames, one line per frame and without
// SETTINGS.
func (c *http2Client) exchange(t *testing.T, s *Server) (frames []string) {
	t.Helper()
	for _, f := range exchangeHTTP2(t, s, c.sent.Bytes()) {
		if f != "SETTINGS" && f != "SETTINGS ack" {
			frames = append(frames, f)
		}
	}
	return frames
}

func exchangeHTTP2(t *testing.T, s *Server, sent []byte) (frames []string) {
	t.Helper()
	pipe, other := net.Pipe()
	defer other.Close()

	conn := &clientConn{Conn: pipe, transport: HTTPS, from: netip.MustParseAddrPort("192.0.2.1:1")}
	require.True(t, s.https.limiter.admit(conn), "no room")

	var out bytes.Buffer
	s.https.runHTTP2(newMultiplexedConn(s.transportBase, conn), bytes.NewReader(sent),
		func(b []byte) error { out.Write(b); return nil })
	if !conn.removed {
		assert.Zero(t, conn.pending, "bytes still reserved for queries")
	}
	s.https.limiter.close(conn)

	return describeFrames(t, &out)
}

// describeFrames returns one line for each frame that a server has sent.
func describeFrames(t *testing.T, out io.Reader) (frames []string) {
	t.Helper()
	r := http2.NewFramer(io.Discard, out)
	r.ReadMetaHeaders = hpack.NewDecoder(4096, nil)

	for {
		f, err := r.ReadFrame()
		switch f := f.(type) {
		case nil:
			assert.ErrorIs(t, err, io.EOF, "invalid HTTP/2")
			return frames
		case *http2.SettingsFrame:
			frames = append(frames, map[bool]string{false: "SETTINGS", true: "SETTINGS ack"}[f.IsAck()])
		case *http2.MetaHeadersFrame:
			frames = append(frames, fmt.Sprintf("%d: %s", f.StreamID, f.PseudoValue("status")))
		case *http2.DataFrame:
			frames = append(frames,
				fmt.Sprintf("%d: %d bytes%s", f.StreamID, len(f.Data()), map[bool]string{true: ", end"}[f.StreamEnded()]))

		case *http2.RSTStreamFrame:
			frames = append(frames, fmt.Sprintf("%d: %v", f.StreamID, f.ErrCode))
		case *http2.GoAwayFrame:
			frames = append(frames, fmt.Sprintf("GOAWAY %d %v", f.LastStreamID, f.ErrCode))
		case *http2.PingFrame:
			frames = append(frames, fmt.Sprintf("PING %s", f.Data))
		case *http2.WindowUpdateFrame:
			frames = append(frames, fmt.Sprintf("window update %d", f.Increment))
		}
	}
}

func TestHTTP2(t *testing.T) {
	zones := exampleZones(t)
	s := testServer(t, fixed(zones))
	s.https.limiter = newConnLimiter(100, 100)
	query := packed(t, addressQuery("www.example.org."))
	size := len(s.Handle(query, nil, HTTPS))

	answered := func(ids ...int) (lines []string) {
		for _, id := range ids {
			lines = append(lines, fmt.Sprintf("%d: 200", id), fmt.Sprintf("%d: %d bytes, end", id, size))
		}
		return lines
	}

	target := httpsPath + "?dns=" + base64.RawURLEncoding.EncodeToString(query)
	tests := []struct {
		rule string
		send func(c *http2Client)
		want []string
	}{
		{
			rule: "several queries at once",
			send: func(c *http2Client) {
				for id := uint32(1); id < 6; id += 2 {
					c.writePost(id)
					_ = c.WriteData(id, true, query)
				}
				c.writeRequest(7, true, ":method", "GET", ":scheme", "https", ":path", target)
			},
			want: append(answered(1, 3, 5, 7), "GOAWAY 7 NO_ERROR"),
		},
		{
			rule: "interleaved with another query",
			send: func(c *http2Client) {
				c.writePost(1)
				_ = c.WriteData(1, false, query[:5])
				c.writePost(3)
				_ = c.WriteData(3, true, query)
				_ = c.WriteData(1, true, query[5:])
			},
			want: append(answered(3, 1), "GOAWAY 3 NO_ERROR"),
		},
		{
			rule: "RFC 9113 5.2: flow control",
			send: func(c *http2Client) {
				_ = c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 10})
				c.writeRequest(1, true, ":method", "GET", ":scheme", "https", ":path", target)
				_ = c.WriteWindowUpdate(1, 5)
				_ = c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1000})
			},
			want: []string{"1: 200", "1: 10 bytes", "1: 5 bytes", fmt.Sprintf("1: %d bytes, end", size-15), "GOAWAY 1 NO_ERROR"},
		},
		{
			rule: "a canceled stream drops its unsent response",
			send: func(c *http2Client) {
				_ = c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
				c.writeRequest(1, true, ":method", "GET", ":scheme", "https", ":path", target)
				_ = c.WriteRSTStream(1, http2.ErrCodeCancel)
				_ = c.WriteWindowUpdate(1, 5)
			},
			want: []string{"1: 200", "GOAWAY 1 NO_ERROR"},
		},
		{
			rule: "window overflow",
			send: func(c *http2Client) { _ = c.WriteWindowUpdate(0, 1<<31-1) },
			want: []string{"GOAWAY 0 FLOW_CONTROL_ERROR"},
		},
		{
			rule: "RFC 9113 5.1.2: too many concurrent streams",
			send: func(c *http2Client) {
				for id := range uint32(maxHTTPSStreams + 1) {
					c.writePost(2*id + 1)
				}
				_ = c.WriteRSTStream(1, http2.ErrCodeCancel)
				c.writePost(2*maxHTTPSStreams + 3)
				_ = c.WriteData(2*maxHTTPSStreams+3, true, query)
			},
			want: append(append([]string{fmt.Sprintf("%d: REFUSED_STREAM", 2*maxHTTPSStreams+1)}, answered(2*maxHTTPSStreams+3)...),
				fmt.Sprintf("GOAWAY %d NO_ERROR", 2*maxHTTPSStreams+3)),
		},
		{
			rule: "RFC 9113 8.1.1: wrong Content-Length",
			send: func(c *http2Client) {
				c.writePost(1, "content-length", "7")
				_ = c.WriteData(1, true, query)
			},
			want: []string{"1: 400", "1: 26 bytes, end", "GOAWAY 1 NO_ERROR"},
		},
		{
			rule: "too large a body is rejected before its end",
			send: func(c *http2Client) {
				c.writePost(1)
				for range 5 {
					_ = c.WriteData(1, false, make([]byte, http2FrameSize))
				}
			},
			want: []string{"window update 32768", "1: 413", "1: 43 bytes, end", "1: NO_ERROR", "window update 32768", "GOAWAY 1 NO_ERROR"},
		},
		{
			rule: "RFC 9110 10.1.1: Expect: 100-continue",
			send: func(c *http2Client) {
				c.writePost(1, "expect", "100-continue")
				_ = c.WriteData(1, true, query)
			},
			want: append([]string{"1: 100"}, append(answered(1), "GOAWAY 1 NO_ERROR")...),
		},
		{
			rule: "RFC 9113 8.2.2: connection-specific header",
			send: func(c *http2Client) {
				c.writePost(1, "connection", "close")
				c.writePost(3)
				_ = c.WriteData(3, true, query)
			},
			want: append([]string{"1: PROTOCOL_ERROR"}, append(answered(3), "GOAWAY 3 NO_ERROR")...),
		},
		{
			rule: "trailers",
			send: func(c *http2Client) {
				c.writePost(1)
				_ = c.WriteData(1, false, query)
				c.writeRequest(1, true, "x-more", "1")
			},
			want: append(answered(1), "GOAWAY 1 NO_ERROR"),
		},
		{
			rule: "PING",
			send: func(c *http2Client) { _ = c.WritePing(false, [8]byte([]byte("12345678"))) },
			want: []string{"PING 12345678", "GOAWAY 0 NO_ERROR"},
		},
		{
			rule: "a stream ID reserved for the server",
			send: func(c *http2Client) { c.writePost(2) },
			want: []string{"GOAWAY 0 PROTOCOL_ERROR"},
		},
		{
			rule: "data for an unknown stream",
			send: func(c *http2Client) { _ = c.WriteData(1, true, query) },
			want: []string{"GOAWAY 0 PROTOCOL_ERROR"},
		},
		{
			rule: "another protocol",
			send: func(c *http2Client) { c.sent.Reset(); c.sent.WriteString(strings.Repeat("no HTTP/2", 9)) },
			want: []string{"GOAWAY 0 PROTOCOL_ERROR"},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := newHTTP2Client()
			tt.send(c)

			assert.Equal(t, tt.want, c.exchange(t, s))
		})
	}
}

// Every input gets a valid HTTP/2 response, and no memory remains reserved.
func FuzzHTTP2(f *testing.F) {
	query := packed(f, addressQuery("www.example.org."))
	c := newHTTP2Client()
	_ = c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 10})
	c.writePost(1)
	_ = c.WriteData(1, true, query)
	c.writeRequest(3, true, ":method", "HEAD", ":scheme", "https", ":path", httpsPath+"?dns="+base64.RawURLEncoding.EncodeToString(query))
	_ = c.WriteWindowUpdate(1, 100)
	f.Add(c.sent.Bytes()[len(http2.ClientPreface):])

	s := testServer(f, fixed(exampleZones(f)))

	f.Fuzz(func(t *testing.T, b []byte) {
		s.https.limiter = newConnLimiter(10, 10)
		exchangeHTTP2(t, s, append([]byte(http2.ClientPreface), b...))
	})
}
