package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/testenv"
)

// proxyHeader returns a PROXY header for a client with the given number of TLV bytes.
func proxyHeader(command, family byte, client string, tlvs int) []byte {
	b := append([]byte(proxySignature), 0x20|command, family, 0, 0)
	if client != "" {
		from := netip.MustParseAddrPort(client)
		to := netip.MustParseAddrPort("192.0.2.53:53")
		b = append(append(b, from.Addr().AsSlice()...), make([]byte, from.Addr().BitLen()/8)...)
		b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, from.Port()), to.Port())
	}

	b = append(b, make([]byte, tlvs)...)
	binary.BigEndian.PutUint16(b[14:], uint16(len(b)-proxyFixedSize))
	return b
}

func TestParseProxy(t *testing.T) {
	tests := []struct {
		rule   string
		header []byte
		client string // "": the proxy itself
		err    error
	}{
		{rule: "IPv4 over UDP", header: proxyHeader(1, 0x12, "203.0.113.7:4711", 0), client: "203.0.113.7:4711", err: nil},
		{rule: "IPv4 over TCP, with a TLV", header: proxyHeader(1, 0x11, "203.0.113.7:4711", 9), client: "203.0.113.7:4711", err: nil},
		{
			rule:   "IPv6 with the maximum length",
			header: proxyHeader(1, 0x21, "[2001:db8::7]:4711", 484),
			client: "[2001:db8::7]:4711",
			err:    nil,
		},
		{rule: "IPv4 in IPv6 is IPv4", header: proxyHeader(1, 0x22, "[::ffff:203.0.113.7]:4711", 0), client: "203.0.113.7:4711", err: nil},
		{rule: "LOCAL is the proxy itself", header: proxyHeader(0, 0, "", 0), err: nil},
		{rule: "LOCAL with addresses, which are ignored", header: proxyHeader(0, 0x11, "203.0.113.7:4711", 0), err: nil},
		{rule: "one byte too long", header: proxyHeader(1, 0x21, "[2001:db8::7]:4711", 485), err: errProxyLong},
		{rule: "another command", header: proxyHeader(2, 0x11, "203.0.113.7:4711", 0), err: errProxyVersion},
		{rule: "unix sockets", header: proxyHeader(1, 0x31, "", 216), err: errProxyFamily},
		{rule: "no family", header: proxyHeader(1, 0, "", 0), err: errProxyFamily},
		{rule: "IPv6 with IPv4 addresses", header: proxyHeader(1, 0x21, "203.0.113.7:4711", 0), err: errProxyFamily},
		{rule: "incomplete", header: proxyHeader(1, 0x11, "203.0.113.7:4711", 0)[:27], err: errProxyIncomplete},
		{rule: "version 1", header: []byte("PROXY TCP4 203.0.113.7 192.0.2.53 4711 53\r\n"), err: errProxyVersion1},
		{rule: "a query without a header", header: make([]byte, 40), err: errProxyMissing},
		{rule: "nothing", header: nil, err: errProxyMissing},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			client, size, err := parseProxy(tt.header)

			require.ErrorIs(t, err, tt.err)
			if tt.err != nil {
				return
			}

			assert.Equal(t, len(tt.header), size)
			if tt.client == "" {
				assert.Zero(t, client)
			} else {
				assert.Equal(t, tt.client, client.String())
			}
		})
	}
}

// An accepted header has the announced length, and is parsed the same regardless of the following
// bytes.
func FuzzParseProxy(f *testing.F) {
	f.Add(proxyHeader(1, 0x12, "203.0.113.7:4711", 3))
	f.Add(proxyHeader(1, 0x21, "[2001:db8::7]:4711", 0))
	f.Add(proxyHeader(0, 0, "", 0))

	f.Fuzz(func(t *testing.T, b []byte) {
		client, size, err := parseProxy(b)
		if err != nil {
			return
		}
		require.GreaterOrEqual(t, size, proxyFixedSize)
		require.LessOrEqual(t, size, min(len(b), maxProxyHeader))
		require.True(t, hasProxyHeader(b))

		again, n, err := parseProxy(append(bytes.Clone(b[:size]), "more"...))
		require.NoError(t, err)
		require.Equal(t, client, again)
		require.Equal(t, size, n)
	})
}

// askWithHeader sends a query after a PROXY header, and returns the rcode of the reply or "nothing".
func askWithHeader(t *testing.T, s *Server, over string, header []byte) string {
	t.Helper()
	question := packed(t, addressQuery("www.example.org."))
	framed := frame(t, addressQuery("www.example.org."))

	var conn net.Conn
	var err error
	if over == "udp" || over == "tcp" {
		conn, err = net.Dial(over, s.Addrs()[0].String())
	} else {
		conn, err = net.Dial("tcp", s.TLSAddrs()[0].String())
	}
	require.NoError(t, err)
	defer conn.Close()

	_ = conn.SetDeadline(time.Now().Add(testTimeout))
	within := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	send := append(bytes.Clone(header), framed...)
	switch over {
	case "udp":
		if header == nil || bytes.HasPrefix(header, []byte("bad")) {
			_ = conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond)) // there will be no answer
		}
		send = append(bytes.Clone(header), question...)

	case "tls, header before":
		_, err := conn.Write(header)
		require.NoError(t, err)
		conn = within
		send = framed

	case "tls, header within":
		conn = within
	}

	if _, err := conn.Write(send); err != nil {
		return "nothing"
	}
	r, err := (&dns.Conn{Conn: conn}).ReadMsg()
	if err != nil {
		return "nothing"
	}
	return dns.RcodeToString[r.Rcode]
}

// On each transport, access is decided by the client's own address, and clients that do not match
// the configuration get no answer.
func TestProxyProtocol(t *testing.T) {
	s, _ := serve(t, Options{
		Addrs: []string{"127.0.0.1:0"}, TLSAddrs: []string{"127.0.0.1:0"}, Certificate: selfSignedCertificate(t),
		ProxyFrom: cidrs("127.0.0.1/32"), Deny: cidrs("203.0.113.66/32"),
	})

	good := proxyHeader(1, 0x11, "203.0.113.7:4711", 5)
	denied := proxyHeader(1, 0x21, "[::ffff:203.0.113.66]:4711", 0)
	health := proxyHeader(0, 0, "", 0)
	tests := []struct {
		rule, want string
		header     []byte
	}{
		{rule: "a client", want: "NOERROR", header: good},
		{rule: "a denied client", want: "REFUSED", header: denied},
		{rule: "the proxy itself", want: "NOERROR", header: health},
		{rule: "no header", want: "nothing", header: nil},
		{rule: "invalid header", want: "nothing", header: []byte("bad header, which is as long as one")},
	}

	for _, over := range []string{"udp", "tcp", "tls, header before", "tls, header within"} {
		for _, tt := range tests {
			t.Run(over+"/"+tt.rule, func(t *testing.T) {
				assert.Equal(t, tt.want, askWithHeader(t, s, over, tt.header))
			})
		}
	}
	testenv.Until(t, "all errors are counted", func() bool { return s.Stats().Dropped["proxy"] == 8 })

	t.Run("only proxies may send a header", func(t *testing.T) {
		require.NoError(t, s.Reconfigure(Options{}))

		for _, over := range []string{"tcp", "tls, header before", "tls, header within"} {
			assert.Equal(t, "nothing", askWithHeader(t, s, over, good), over)
		}
		assert.Nil(t, s.Handle(slices.Concat(good, packed(t, addressQuery("www.example.org."))), nil, UDP))
		assert.Equal(t, "NOERROR", askWithHeader(t, s, "tcp", nil))
		testenv.Until(t, "all unexpected headers are counted", func() bool { return s.Stats().Dropped["proxy"] == 12 })
	})
}

// A header may arrive slowly and in pieces, within a time limit.
func TestSlowProxyHeader(t *testing.T) {
	s, addrs := serve(t, Options{
		Addrs:       []string{"127.0.0.1:0"},
		TLSAddrs:    []string{"127.0.0.1:0"},
		Certificate: selfSignedCertificate(t),
		ProxyFrom:   cidrs("127.0.0.1/32"),
		TCPIdle:     testTimeout,
	})

	question := packed(t, addressQuery("www.example.org."))
	header := proxyHeader(1, 0x11, "203.0.113.7:4711", 5)
	var all sync.WaitGroup
	defer all.Wait()

	slow := func(t *testing.T, over string) {
		at := addrs[0]
		if over != "tcp" {
			at = s.TLSAddrs()[0]
		}

		testenv.Until(t, over+": a slow header is accepted", func() bool { // retried, since a busy host may exceed the time limit
			conn, err := net.Dial("tcp", at.String())
			if err != nil {
				return false
			}
			defer conn.Close()

			_ = conn.SetDeadline(time.Now().Add(testTimeout))
			within := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
			if over == "tls, header within" {
				conn = within
			}

			for _, piece := range [][]byte{header[:1], header[1:13], header[13:20], header[20:]} {
				if _, err := conn.Write(piece); err != nil {
					return false
				}
				<-time.After(400 * time.Millisecond)
			}

			if over == "tls, header before" {
				conn = within
			}
			if _, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(question))), question...)); err != nil {
				return false
			}
			r, err := (&dns.Conn{Conn: conn}).ReadMsg()
			return err == nil && len(r.Answer) == 1
		})

		conn, err := net.Dial("tcp", at.String())
		require.NoError(t, err)
		_ = conn.SetDeadline(time.Now().Add(testTimeout))
		_, _ = conn.Write(header[:20])
		_, err = io.ReadAll(conn)
		assert.NotErrorIs(t, err, os.ErrDeadlineExceeded, "%s: no time limit for an incomplete header", over)

		_ = conn.Close()
	}

	for _, over := range []string{"tcp", "tls, header before", "tls, header within"} {
		all.Go(func() { t.Run(over, func(t *testing.T) { slow(t, over) }) })
	}
}

// Over HTTPS the header precedes TLS, as load balancers send it.
func TestProxyProtocolOverHTTPS(t *testing.T) {
	_, url, client := serveOverHTTPS(t, Options{ProxyFrom: cidrs("127.0.0.1/32"), Deny: cidrs("203.0.113.66/32")}, true)
	for address, want := range map[string]int{"203.0.113.7:4711": dns.RcodeSuccess, "203.0.113.66:4711": dns.RcodeRefused} {
		over := client.Transport.(*http.Transport).Clone()
		over.DialContext = func(ctx context.Context, network, at string) (net.Conn, error) {
			conn, err := (&net.Dialer{}).DialContext(ctx, network, at)
			if err == nil {
				_, err = conn.Write(proxyHeader(1, 0x11, address, 0))
			}
			return conn, err
		}

		resp, err := (&http.Client{Transport: over, Timeout: client.Timeout}).Post(url+"/dns-query",
			"application/dns-message", bytes.NewReader(packed(t, addressQuery("www.example.org."))))
		require.NoError(t, err)
		defer over.CloseIdleConnections()
		defer resp.Body.Close()

		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		assert.Equal(t, want, unpacked(t, body).Rcode, address)
	}
}

// Each message is handled under one consistent policy: under either of two configurations the
// client is refused, but proxies of the one with access rules of the other would allow it.
func TestChangeIsAtomic(t *testing.T) {
	one := Options{ProxyFrom: cidrs("127.0.0.1/32"), Deny: cidrs("203.0.113.7/32")}
	other := Options{Deny: cidrs("127.0.0.1/32")}
	o := one
	o.Addrs = []string{"127.0.0.1:0"}
	s, addrs := serve(t, o)
	question := packed(t, addressQuery("www.example.org."))

	packet := append(proxyHeader(1, 0x12, "203.0.113.7:4711", 0), question...)
	conn, err := net.Dial("udp", addrs[0].String())
	require.NoError(t, err)
	defer conn.Close()

	_ = conn.SetDeadline(time.Now().Add(testTimeout))
	reply := make([]byte, 1232)
	for range 200 {
		for i := range 32 { // more than one batch
			if i%8 == 0 {
				require.NoError(t, s.Reconfigure([]Options{one, other}[i/8%2]))
			}
			_, err := conn.Write(packet)
			require.NoError(t, err)
		}
		require.NoError(t, s.Reconfigure(one))

		// this one is always answered, at the latest as the last
		_, err := conn.Write(packet)
		require.NoError(t, err)
		_, err = conn.Read(reply)
		require.NoError(t, err)
		require.Equal(t, dns.RcodeRefused, int(reply[3]&15))
	}
}
