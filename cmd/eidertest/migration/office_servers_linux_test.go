package migration_test

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// This file has the servers and clients around a generated office.

// serveAt answers DNS messages on port 53 of an address until the test ends.
func serveAt(t *testing.T, address string, handle func(from string, request, response *dns.Msg)) {
	secrets := map[string]string{}
	for _, key := range officeKeys {
		secrets[key+"."] = UpdateSecret
	}

	handler := dns.HandlerFunc(func(w dns.ResponseWriter, request *dns.Msg) {
		from, _, _ := net.SplitHostPort(w.RemoteAddr().String())
		response := new(dns.Msg).SetReply(request)
		handle(from, request, response)
		if signature := request.IsTsig(); signature != nil {
			response.SetTsig(signature.Hdr.Name, signature.Algorithm, 300, time.Now().Unix())
		}
		_ = w.WriteMsg(response)
	})

	packets, err := net.ListenPacket("udp", address+":53")
	require.NoError(t, err)
	connections, err := net.Listen("tcp", address+":53")
	require.NoError(t, err)

	for _, server := range []*dns.Server{{PacketConn: packets}, {Listener: connections}} {
		server.Handler = handler
		server.TsigSecret = secrets
		server.MsgAcceptFunc = func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept }
		go func() { _ = server.ActivateAndServe() }()
	}
	t.Cleanup(func() {
		packets.Close()
		connections.Close()
	})
}

// startOfficePrimary serves the zone copy.test.
func startOfficePrimary(t *testing.T, address string) {
	records := parseRecords(t, "copy.test. 300 SOA ns1.copy.test. h.copy.test. 7 3600 900 604800 300", "copy.test. 300 NS ns1.copy.test.",
		"ns1.copy.test. 300 A 192.0.2.1", "www.copy.test. 300 A 192.0.2.77")

	serveAt(t, address, func(_ string, request, response *dns.Msg) {
		response.Authoritative = true
		response.Answer = records[:1]
		if request.Question[0].Qtype != dns.TypeSOA {
			response.Answer = slices.Concat(records, records[:1])
		}
	})
}

func parseRecords(t *testing.T, lines ...string) (records []dns.RR) {
	for _, line := range lines {
		rr, err := dns.NewRR(line)
		require.NoError(t, err)
		records = append(records, rr)
	}
	return records
}

// sentNotify is a NOTIFY message that a secondary has received.
type sentNotify struct {
	zone      string
	secondary officeClient // its address, and the key of the message
	isByBIND  bool
}

// notifyLog collects NOTIFY messages. It is safe for concurrent use.
type notifyLog struct {
	mu       sync.Mutex
	received map[sentNotify]bool
}

// listen starts a secondary that only acknowledges NOTIFY messages.
func (l *notifyLog) listen(t *testing.T, address string) {
	serveAt(t, address, func(from string, request, response *dns.Msg) {
		if request.Opcode != dns.OpcodeNotify {
			response.Rcode = dns.RcodeRefused
			return
		}

		sent := sentNotify{zone: strings.TrimSuffix(request.Question[0].Name, "."), isByBIND: from == bindNotifySource}
		sent.secondary.from = address
		if signature := request.IsTsig(); signature != nil {
			sent.secondary.key = strings.TrimSuffix(signature.Hdr.Name, ".")
		}

		l.mu.Lock()
		defer l.mu.Unlock()
		l.received[sent] = true
	})
}

// unmatched returns the messages that only one of the two servers has sent. Without views, a secondary has
// one copy of a zone. If BIND has notified it both with and without a key, the signed message then suffices.
func (l *notifyLog) unmatched(hasViews bool) []sentNotify {
	l.mu.Lock()
	defer l.mu.Unlock()

	sentByBoth := func(sent sentNotify, key string) bool {
		to := officeClient{sent.secondary.from, key}
		return l.received[sentNotify{sent.zone, to, true}] && l.received[sentNotify{sent.zone, to, false}]
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(l.received)), func(sent sentNotify) bool {
		return sentByBoth(sent, sent.secondary.key) || (!hasViews && sent.isByBIND && sentByBoth(sent, "xfr"))
	})
}

// officeClient is a source address and a TSIG key, which may be empty.
type officeClient struct{ from, key string }

func (c officeClient) String() string { return fmt.Sprintf("%s with key %q", c.from, c.key) }

// outcome is the part of a response in which two servers must agree.
type outcome struct {
	status  string   // a response code, or denied
	records []string // sorted, without the SOA record
}

// denied is the status of all responses that refuse a request.
const denied = "denied"

func (o outcome) equal(other outcome) bool {
	return o.status == other.status && slices.Equal(o.records, other.records)
}

// send sends a request. The zones are small enough for a transfer in one message.
func (c officeClient) send(t *testing.T, server string, request *dns.Msg) outcome {
	request = request.Copy()
	request.Id = dns.Id()
	request.RecursionDesired = false

	client := dns.Client{Timeout: eidertest.Patience, Dialer: &net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(c.from)}}}
	isTransfer := request.Question[0].Qtype == dns.TypeAXFR
	if isTransfer {
		client.Net = "tcp"
		client.Dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(c.from)}
	}
	if c.key != "" {
		client.TsigSecret = map[string]string{c.key + ".": UpdateSecret}
		request.SetTsig(c.key+".", dns.HmacSHA256, 300, time.Now().Unix())
	}

	response, _, err := client.Exchange(request, server)
	require.NotNil(t, response, "%v sends %v to %s: %v", c, request.Question, server, err)

	isReferral := request.Opcode == dns.OpcodeQuery && response.Rcode == dns.RcodeSuccess && !response.Authoritative
	if isReferral || slices.Contains([]int{dns.RcodeRefused, dns.RcodeNotAuth, dns.RcodeNotImplemented}, response.Rcode) {
		return outcome{status: denied}
	}

	result := outcome{status: dns.RcodeToString[response.Rcode]}
	for _, rr := range response.Answer {
		if request.Opcode == dns.OpcodeQuery && rr.Header().Rrtype != dns.TypeSOA {
			result.records = append(result.records, rr.String())
		}
	}
	slices.Sort(result.records)
	return result
}
