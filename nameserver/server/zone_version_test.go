package server

import (
	"bytes"
	"encoding/binary"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/message"
)

// versionOf returns the ZONEVERSION option of a reply: label count and serial. ok is false if there
// is none.
func versionOf(t *testing.T, reply []byte) (labels int, serial uint32, ok bool) {
	t.Helper()
	at := bytes.LastIndex(reply, []byte{0, message.OptionVersion, 0, versionSize})
	if at < 0 {
		return 0, 0, false
	}
	data := reply[at+4:]
	require.GreaterOrEqual(t, len(data), versionSize)
	require.EqualValues(t, versionSerial, data[1])

	return int(data[0]), binary.BigEndian.Uint32(data[2:]), true
}

// RFC 9660: the option describes the zone of the queried name, whatever the answer is, and is only
// sent on request.
func TestZoneVersion(t *testing.T) {
	memory, file := storeViews(t, readArchive(t, filepath.Join("testdata", "nested.txtar")))
	tests := []struct {
		rule   string
		qname  string
		qtype  uint16
		class  uint16
		labels int // -1: no option
		serial uint32
	}{
		{rule: "an answer", qname: "ns.example.", qtype: dns.TypeA, class: dns.ClassINET, labels: 1, serial: 1},
		{rule: "in another case", qname: "NS.Example.", qtype: dns.TypeA, class: dns.ClassINET, labels: 1, serial: 1},
		{rule: "at the apex", qname: "child.example.", qtype: dns.TypeSOA, class: dns.ClassINET, labels: 2, serial: 5},
		{rule: "NXDOMAIN", qname: "nothere.example.", qtype: dns.TypeA, class: dns.ClassINET, labels: 1, serial: 1},
		{rule: "NODATA", qname: "ns.example.", qtype: dns.TypeMX, class: dns.ClassINET, labels: 1, serial: 1},
		{rule: "a referral", qname: "x.plain.example.", qtype: dns.TypeA, class: dns.ClassINET, labels: 1, serial: 1},
		{rule: "a DS comes from the parent", qname: "child.example.", qtype: dns.TypeDS, class: dns.ClassINET, labels: 1, serial: 1},
		{
			rule:   "an alias into another zone: the zone of the question",
			qname:  "toother.example.",
			qtype:  dns.TypeA,
			class:  dns.ClassINET,
			labels: 1,
			serial: 1,
		},
		{
			rule:   "an alias to a missing name in another zone",
			qname:  "tomissing.example.",
			qtype:  dns.TypeA,
			class:  dns.ClassINET,
			labels: 1,
			serial: 1,
		},
		{rule: "an alias in the other direction", qname: "www.other.test.", qtype: dns.TypeA, class: dns.ClassINET, labels: 2, serial: 9},
		{rule: "refused: in no local zone", qname: "www.example.net.", qtype: dns.TypeA, class: dns.ClassINET, labels: -1, serial: 0},
		{rule: "class CH", qname: "id.server.", qtype: dns.TypeTXT, class: dns.ClassCHAOS, labels: -1, serial: 0},
		{rule: "class ANY", qname: "ns.example.", qtype: dns.TypeA, class: dns.ClassANY, labels: -1, serial: 0},
	}

	for where, view := range map[string]func() View{"memory": memory, "file": file} {
		s := testServer(t, view)
		for _, tt := range tests {
			t.Run(where+"/"+tt.rule, func(t *testing.T) {
				m := new(dns.Msg).SetQuestion(tt.qname, tt.qtype).SetEdns0(1232, true)
				m.Question[0].Qclass = tt.class

				_, _, ok := versionOf(t, s.Handle(packed(t, m), nil, UDP))
				assert.False(t, ok, "the option was sent without a request")

				addOptions(m, &dns.EDNS0_LOCAL{Code: message.OptionVersion})
				labels, serial, ok := versionOf(t, s.Handle(packed(t, m), nil, UDP))
				if tt.labels < 0 {
					assert.False(t, ok, "the reply has the option")
					return
				}

				require.True(t, ok, "the reply lacks the option")
				assert.Equal(t, tt.labels, labels)
				assert.Equal(t, tt.serial, serial)
			})
		}
	}
}
