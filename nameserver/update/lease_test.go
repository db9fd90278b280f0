package update

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/access"
	wire "github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// newLeaseServer returns a server with leases. The key "good." is limited to its own records.
func newLeaseServer(t *testing.T) *testServer {
	limited := keyRule("good.")
	limited.Own = true
	b := newTestServer(t, localRule(), limited)
	b.options.LeaseLimits = func() LeaseLimits { return LeaseLimits{Min: 30 * time.Second, Max: time.Hour, MaxKey: 2 * time.Hour} }
	return b
}

// withLease adds an Update Lease option with data in hexadecimal.
func withLease(t *testing.T, m *dns.Msg, data string) *dns.Msg {
	b, err := hex.DecodeString(data)
	if err != nil {
		t.Fatal(err)
	}
	m.SetEdns0(1232, false).IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_LOCAL{Code: wire.OptionLease, Data: b}}
	return m
}

func optionOf(reply []byte, code uint16) []byte {
	_, options, _ := wire.FindOPT(reply)
	data, _ := wire.FindOption(options, code)
	return data
}

func TestLeaseIsGrantedWithinLimits(t *testing.T) {
	b := newLeaseServer(t)
	for requested, granted := range map[string]string{
		"00000064": "00000064", "00000000": "0000001e", "ffffffff": "00000e10",
		"00000064000000c8": "00000064000000c8", "0000006400000000": "000000640000001e", "ffffffffffffffff": "00000e1000001c20",
		"": "", "000064": "", "000000640000": "", "000000640000006400": "",
	} {
		want := dns.RcodeSuccess
		if granted == "" {
			want = dns.RcodeFormatError
		}
		reply := b.Handle(pack(t, withLease(t, updateMsg(t, 1, "", "h.example.org. 60 IN A 192.0.2.1"), requested)), localAddr, false)
		if code, got := int(reply[3]&15), hex.EncodeToString(optionOf(reply, wire.OptionLease)); code != want || got != granted {
			t.Errorf("requested %q: got %s with %q, want %q", requested, dns.RcodeToString[code], got, granted)
		}
	}
}

func TestTruncatedOptionIsAFormatError(t *testing.T) {
	b := newLeaseServer(t)
	before := b.dump()
	for _, claimed := range []byte{2, 8} {
		msg := pack(t, withLease(t, updateMsg(t, 1, "", "h.example.org. 60 IN A 192.0.2.1"), "00000064"))
		msg[len(msg)-leaseSize-1] = claimed // the length of the option
		if reply := b.Handle(msg, localAddr, false); reply[3]&15 != dns.RcodeFormatError || b.dump() != before {
			t.Errorf("length %d: response %x; zone:\n%s", claimed, reply, b.dump())
		}
	}
}

// A client may refresh its lease with the same bytes from the same socket.
func TestIdenticalRefreshRenewsLeaseWithoutNewSerial(t *testing.T) {
	b := newLeaseServer(t)
	now := time.Unix(1_800_000_000, 0)
	b.options.Now = func() time.Time { return now }
	msg := pack(t, withLease(t, updateMsg(t, 1, "", "h.example.org. 60 IN A 192.0.2.1"), "0000001e"))
	id := func() record.RequestID {
		a := request{server: b.Server, msg: msg, from: localAddr, message: message{lease: lease{records: 30}}}
		return a.requestID()
	}
	first := id()
	b.Handle(msg, localAddr, false)
	before := b.dump()
	now = now.Add(time.Second)
	if id() != first {
		t.Error("a retransmission is not recognized")
	}
	now = now.Add(2 * time.Second)
	if id() == first {
		t.Error("a refresh counts as a retransmission")
	}
	if reply := b.Handle(msg, localAddr, false); optionOf(reply, wire.OptionLease) == nil || b.dump() != before {
		t.Errorf("response %x; zone after the refresh:\n%s", reply, b.dump())
	}
}

func TestConflictFitsIntoSmallestUDPMessage(t *testing.T) {
	b := newLeaseServer(t)
	long := strings.Repeat(strings.Repeat(`\255`, 59)+".", 4) + "example.org."
	b.Handle(pack(t, updateMsg(t, 1, "", long+" 60 IN A 192.0.2.1")), localAddr, false)
	m := withLease(t, updateMsg(t, 2, "", long+" 60 IN A 192.0.2.2|h.example.org. 60 IN A 192.0.2.2"), "00000064")
	msg := sign(t, m, "good.", secret, time.Now())
	reply := b.Handle(msg, localAddr, false)
	if rcodeOf(t, msg, reply) != dns.RcodeSuccess || len(reply) > wire.MinUDP ||
		!bytes.Contains(optionOf(reply, wire.OptionEDE), []byte(`\255`)) {
		t.Errorf("response of %d bytes: %q", len(reply), reply)
	}
	reply = b.Server.Handle([][]byte{msg}, localAddr, access.QUIC)[0]
	if rcodeOf(t, msg, reply) != dns.RcodeSuccess || len(reply)%wire.PaddingBlock != 0 || optionOf(reply, wire.OptionLease) == nil {
		t.Errorf("padded response of %d bytes: %q", len(reply), reply)
	}
}
