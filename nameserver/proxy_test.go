package nameserver

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/message"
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
	for _, tt := range []struct {
		rule   string
		header []byte
		client string // "": the proxy itself
		err    error
	}{
		{"IPv4 over UDP", proxyHeader(1, 0x12, "203.0.113.7:4711", 0), "203.0.113.7:4711", nil},
		{"IPv4 over TCP, with a TLV", proxyHeader(1, 0x11, "203.0.113.7:4711", 9), "203.0.113.7:4711", nil},
		{"IPv6 with the maximum length", proxyHeader(1, 0x21, "[2001:db8::7]:4711", 484), "[2001:db8::7]:4711", nil},
		{"IPv4 in IPv6 is IPv4", proxyHeader(1, 0x22, "[::ffff:203.0.113.7]:4711", 0), "203.0.113.7:4711", nil},
		{"LOCAL is the proxy itself", proxyHeader(0, 0, "", 0), "", nil},
		{"LOCAL with addresses, which are ignored", proxyHeader(0, 0x11, "203.0.113.7:4711", 0), "", nil},
		{"one byte too long", proxyHeader(1, 0x21, "[2001:db8::7]:4711", 485), "", errProxyLong},
		{"another command", proxyHeader(2, 0x11, "203.0.113.7:4711", 0), "", errProxyVersion},
		{"unix sockets", proxyHeader(1, 0x31, "", 216), "", errProxyFamily},
		{"no family", proxyHeader(1, 0, "", 0), "", errProxyFamily},
		{"IPv6 with IPv4 addresses", proxyHeader(1, 0x21, "203.0.113.7:4711", 0), "", errProxyFamily},
		{"incomplete", proxyHeader(1, 0x11, "203.0.113.7:4711", 0)[:27], "", errProxyIncomplete},
		{"version 1", []byte("PROXY TCP4 203.0.113.7 192.0.2.53 4711 53\r\n"), "", errProxyVersion1},
		{"a query without a header", make([]byte, 40), "", errProxyMissing},
		{"nothing", nil, "", errProxyMissing},
	} {
		client, size, err := parseProxy(tt.header)
		if !errors.Is(err, tt.err) {
			t.Errorf("%s: %v, want %v", tt.rule, err, tt.err)
		} else if err == nil &&
			(size != len(tt.header) || client.IsValid() != (tt.client != "") || (tt.client != "" && client.String() != tt.client)) {
			t.Errorf("%s: %v and %d bytes, want %q and %d", tt.rule, client, size, tt.client, len(tt.header))
		}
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
		if size < proxyFixedSize || size > min(len(b), maxProxyHeader) || !hasProxyHeader(b) {
			t.Fatalf("a header of %d bytes in %x", size, b)
		}
		if again, n, err := parseProxy(append(bytes.Clone(b[:size]), "more"...)); again != client || n != size || err != nil {
			t.Fatalf("%x: %v, and followed by other bytes %v, %d, %v", b, client, again, n, err)
		}
	})
}

// On each transport, access is decided by the client's own address, and clients that do not match
// the configuration get no answer.
func TestProxyProtocol(t *testing.T) {
	s, addrs := serve(t, Options{
		Addrs: []string{"127.0.0.1:0"}, TLSAddrs: []string{"127.0.0.1:0"}, Certificate: selfSignedCertificate(t),
		ProxyFrom: cidrs("127.0.0.1/32"), Deny: cidrs("203.0.113.66/32"),
	})
	secure := s.TLSAddrs()[0].String()
	good := proxyHeader(1, 0x11, "203.0.113.7:4711", 5)
	denied := proxyHeader(1, 0x21, "[::ffff:203.0.113.66]:4711", 0)
	health := proxyHeader(0, 0, "", 0)
	question, err := addressQuery("www.example.org.").Pack()
	if err != nil {
		t.Fatal(err)
	}
	framed := append(binary.BigEndian.AppendUint16(nil, uint16(len(question))), question...)
	ask := func(over string, header []byte) string {
		var conn net.Conn
		var err error
		if over == "udp" || over == "tcp" {
			conn, err = net.Dial(over, addrs[0].String())
		} else {
			conn, err = net.Dial("tcp", secure)
		}
		if err != nil {
			t.Fatal(err)
		}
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
			if _, err := conn.Write(header); err != nil {
				t.Fatal(err)
			}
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
	for _, over := range []string{"udp", "tcp", "tls, header before", "tls, header within"} {
		for _, tt := range []struct {
			rule, want string
			header     []byte
		}{
			{"a client", "NOERROR", good},
			{"a denied client", "REFUSED", denied},
			{"the proxy itself", "NOERROR", health},
			{"no header", "nothing", nil},
			{"invalid header", "nothing", []byte("bad header, which is as long as one")},
		} {
			if got := ask(over, tt.header); got != tt.want {
				t.Errorf("%s, %s: %s, want %s", over, tt.rule, got, tt.want)
			}
		}
	}
	waitUntil(t, "all errors are counted", func() bool { return s.Stats().Dropped["proxy"] == 8 })
	if err := s.Reconfigure(Options{}); err != nil { // without proxies
		t.Fatal(err)
	}
	for _, over := range []string{"tcp", "tls, header before", "tls, header within"} {
		if got := ask(over, good); got != "nothing" {
			t.Errorf("%s, header from another address: %s", over, got)
		}
	}
	if got := ask("tcp", nil); got != "NOERROR" {
		t.Errorf("no header, from another address: %s", got)
	}
	if reply := s.Handle(append(bytes.Clone(good), question...), nil, UDP); reply != nil {
		t.Errorf("UDP, header from another address: %x", reply)
	}
	waitUntil(t, "all unexpected headers are counted", func() bool { return s.Stats().Dropped["proxy"] == 12 })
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
	slow := func(over string) {
		at := addrs[0]
		if over != "tcp" {
			at = s.TLSAddrs()[0]
		}
		waitUntil(t, over+": a slow header is accepted", func() bool { // retried, since a busy host may exceed the time limit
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
		if err != nil {
			t.Error(err)
			return
		}
		_ = conn.SetDeadline(time.Now().Add(testTimeout))
		_, _ = conn.Write(header[:20])
		if _, err := io.ReadAll(conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: no time limit for an incomplete header", over)
		}
		_ = conn.Close()
	}
	for _, over := range []string{"tcp", "tls, header before", "tls, header within"} {
		all.Go(func() { slow(over) })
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
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		over.CloseIdleConnections()
		if err != nil || len(body) < message.HeaderSize || int(body[3]&15) != want {
			t.Errorf("%s: %v, %s, %x; want rcode %d", address, err, resp.Status, body, want)
		}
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
	question, err := addressQuery("www.example.org.").Pack()
	if err != nil {
		t.Fatal(err)
	}
	packet := append(proxyHeader(1, 0x12, "203.0.113.7:4711", 0), question...)
	conn, err := net.Dial("udp", addrs[0].String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(testTimeout))
	reply := make([]byte, 1232)
	for refused := 0; refused < 200; {
		for i := range 32 { // more than one batch
			if i%8 == 0 {
				if err := s.Reconfigure([]Options{one, other}[i/8%2]); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := conn.Write(packet); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Reconfigure(one); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write(packet); err != nil { // this one is always answered, at the latest as the last
			t.Fatal(err)
		}
		if _, err := conn.Read(reply); err != nil {
			t.Fatal(err)
		}
		if code := reply[3] & 15; int(code) != dns.RcodeRefused {
			t.Fatalf("got %s", dns.RcodeToString[int(code)])
		}
		refused++
	}
}
