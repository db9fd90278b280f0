package update

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// newLeaseServer returns a server with leases. The key "good." is limited to its own records.
func newLeaseServer(t *testing.T) *testServer {
	limited := keyRule("good.")
	limited.Own = true
	s := newTestServer(t, localRule(), limited)
	s.options.LeaseLimits = func() LeaseLimits { return LeaseLimits{Min: 30 * time.Second, Max: time.Hour, MaxKey: 2 * time.Hour} }
	return s
}

// withLease adds an Update Lease option with data in hexadecimal.
func withLease(t *testing.T, m *dns.Msg, data string) *dns.Msg {
	b, err := hex.DecodeString(data)
	require.NoError(t, err)
	m.SetEdns0(1232, false).IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_LOCAL{Code: message.OptionLease, Data: b}}
	return m
}

func optionOf(reply []byte, code uint16) []byte {
	_, options, _ := message.FindOPT(reply)
	data, _ := message.FindOption(options, code)
	return data
}

// leaseRequest returns an update that adds a record, with this Update Lease option.
func leaseRequest(t *testing.T, option string) []byte {
	return pack(t, withLease(t, updateMsg(t, 1, "", "h.example.org. 60 IN A 192.0.2.1"), option))
}

func TestLeaseIsGrantedWithinLimits(t *testing.T) {
	s := newLeaseServer(t)
	tests := []struct{ name, requested, granted string }{
		{name: "within the limits", requested: "00000064", granted: "00000064"},
		{name: "too short", requested: "00000000", granted: "0000001e"},
		{name: "too long", requested: "ffffffff", granted: "00000e10"},
		{name: "key lease within the limits", requested: "00000064000000c8", granted: "00000064000000c8"},
		{name: "key lease too short", requested: "0000006400000000", granted: "000000640000001e"},
		{name: "both too long", requested: "ffffffffffffffff", granted: "00000e1000001c20"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			reply := s.Handle(leaseRequest(t, tt.requested), localAddr, false)

			assert.Equal(t, dns.RcodeSuccess, int(reply[3]&15))
			assert.Equal(t, tt.granted, hex.EncodeToString(optionOf(reply, message.OptionLease)))
		})
	}
}

func TestLeaseOfInvalidLengthIsAFormatError(t *testing.T) {
	s := newLeaseServer(t)

	for _, requested := range []string{"", "000064", "000000640000", "000000640000006400"} {
		reply := s.Handle(leaseRequest(t, requested), localAddr, false)

		assert.Equal(t, dns.RcodeFormatError, int(reply[3]&15), "%q", requested)
		assert.Empty(t, optionOf(reply, message.OptionLease), "%q", requested)
	}
}

func TestTruncatedOptionIsAFormatError(t *testing.T) {
	s := newLeaseServer(t)
	before := s.dump()

	for _, claimed := range []byte{2, 8} {
		msg := leaseRequest(t, "00000064")
		msg[len(msg)-leaseSize-1] = claimed // the length of the option

		assert.EqualValues(t, dns.RcodeFormatError, s.Handle(msg, localAddr, false)[3]&15, "length %d", claimed)
		assert.Equal(t, before, s.dump(), "length %d", claimed)
	}
}

// A client may refresh its lease with the same bytes from the same socket.
func TestIdenticalRefreshRenewsLeaseWithoutNewSerial(t *testing.T) {
	s := newLeaseServer(t)
	now := time.Unix(1_800_000_000, 0)
	s.options.Now = func() time.Time { return now }
	msg := leaseRequest(t, "0000001e")

	id := func() record.RequestID {
		req := request{server: s.Server, msg: msg, from: localAddr, message: updateMessage{lease: lease{records: 30}}}
		return req.requestID()
	}

	first := id()
	s.Handle(msg, localAddr, false)
	before := s.dump()

	now = now.Add(time.Second)
	assert.Equal(t, first, id(), "a retransmission is not recognized")

	now = now.Add(2 * time.Second)
	assert.NotEqual(t, first, id(), "a refresh counts as a retransmission")
	require.NotNil(t, optionOf(s.Handle(msg, localAddr, false), message.OptionLease), "after the refresh")
	assert.Equal(t, before, s.dump())
}

func TestConflictFitsIntoSmallestUDPMessage(t *testing.T) {
	s := newLeaseServer(t)
	long := strings.Repeat(strings.Repeat(`\255`, 59)+".", 4) + "example.org."
	s.Handle(pack(t, updateMsg(t, 1, "", long+" 60 IN A 192.0.2.1")), localAddr, false)
	m := withLease(t, updateMsg(t, 2, "", long+" 60 IN A 192.0.2.2|h.example.org. 60 IN A 192.0.2.2"), "00000064")
	msg := sign(t, m, "good.", secret, time.Now())

	reply := s.Handle(msg, localAddr, false)
	assert.Equal(t, dns.RcodeSuccess, rcodeOf(t, msg, reply))
	assert.LessOrEqual(t, len(reply), message.MinUDP)
	assert.Contains(t, string(optionOf(reply, message.OptionEDE)), `\255`)

	reply = s.Server.Handle([][]byte{msg}, localAddr, access.QUIC)[0]
	assert.Equal(t, dns.RcodeSuccess, rcodeOf(t, msg, reply))
	assert.Zero(t, len(reply)%message.PaddingBlock)
	assert.NotNil(t, optionOf(reply, message.OptionLease))
}
