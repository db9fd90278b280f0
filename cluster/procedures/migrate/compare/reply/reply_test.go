package reply

import (
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// reply encodes and parses a reply with the given records, by section.
func reply(t *testing.T, flags func(*dns.Msg), sections ...[]string) *Reply {
	t.Helper()
	m := new(dns.Msg)
	m.SetQuestion("www.example.", dns.TypeA)
	m.RecursionDesired = false
	m.Response = true
	m.Authoritative = true
	m.Compress = true

	for i, texts := range sections {
		for _, text := range texts {
			rr, err := dns.NewRR(text)
			require.NoError(t, err)
			switch i {
			case Answer:
				m.Answer = append(m.Answer, rr)
			case Authority:
				m.Ns = append(m.Ns, rr)
			default:
				m.Extra = append(m.Extra, rr)
			}
		}
	}

	if flags != nil {
		flags(m)
	}
	p, err := m.Pack()
	require.NoError(t, err)
	r, err := Parse(p)
	require.NoError(t, err)
	return r
}

func TestParts(t *testing.T) {
	base := []string{"www.example. 60 A 192.0.2.1", "www.example. 60 A 192.0.2.2"}
	original := reply(t, nil, base)
	tests := []struct {
		name  string
		other *Reply
		want  []Part
	}{
		{name: "the same", other: reply(t, nil, base), want: nil},
		{
			name:  "order and case do not matter",
			other: reply(t, nil, []string{"WWW.example. 60 A 192.0.2.2", "www.Example. 60 A 192.0.2.1"}),
			want:  nil,
		},
		{
			name:  "a different TTL",
			other: reply(t, nil, []string{"www.example. 61 A 192.0.2.1", "www.example. 60 A 192.0.2.2"}),
			want:  []Part{InAnswer},
		},
		{
			name:  "an additional record",
			other: reply(t, nil, append([]string{"www.example. 60 A 192.0.2.3"}, base...)),
			want:  []Part{InAnswer},
		},
		{name: "AA", other: reply(t, func(m *dns.Msg) { m.Authoritative = false }, base), want: []Part{Flags}},
		{name: "rcode", other: reply(t, func(m *dns.Msg) { m.Rcode = dns.RcodeNameError }, base), want: []Part{Rcode}},
		{name: "authority", other: reply(t, nil, base, []string{"example. 60 NS ns.example."}), want: []Part{InAuth}},
		{
			name:  "additional data for an answer does not matter",
			other: reply(t, nil, base, nil, []string{"x.example. 60 A 192.0.2.9"}),
			want:  nil,
		},
		{name: "TC", other: reply(t, func(m *dns.Msg) { m.Truncated = true }, nil), want: []Part{Truncated}},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.want, DifferingParts(original, tt.other))
		})
	}
}

// Only the addresses of name servers below the zone cut are required (RFC 9471).
func TestGlueOfReferrals(t *testing.T) {
	cut := []string{"sub.example. 60 NS ns.sub.example.", "sub.example. 60 NS ns.other."}
	original := reply(t, nil, nil, cut, []string{"ns.sub.example. 60 A 192.0.2.1", "ns.other. 60 A 192.0.2.2"})
	withRequiredGlue := reply(t, nil, nil, cut, []string{"ns.sub.example. 60 A 192.0.2.1"})
	withoutGlue := reply(t, nil, nil, cut)

	assert.Nil(t, DifferingParts(original, withRequiredGlue))
	assert.Equal(t, []Part{InGlue}, DifferingParts(original, withoutGlue))
}

func TestSound(t *testing.T) {
	qname := string(record.MustName("www.example."))
	tests := []struct {
		name    string
		reply   *Reply
		isSound bool
	}{
		{name: "an answer", reply: reply(t, nil, []string{"www.example. 60 A 192.0.2.1"}), isSound: true},
		{name: "aliases in order", reply: reply(t, nil, []string{
			"www.example. 60 CNAME a.example.", "a.example. 60 CNAME b.example.", "b.example. 60 A 192.0.2.1",
		}), isSound: true},
		{
			name:    "aliases out of order",
			reply:   reply(t, nil, []string{"a.example. 60 CNAME b.example.", "www.example. 60 CNAME a.example."}),
			isSound: false,
		},
		{
			name:    "a DNAME and its CNAME",
			reply:   reply(t, nil, []string{"example. 60 DNAME net.", "www.example. 60 CNAME www.net."}),
			isSound: true,
		},
		{name: "another name", reply: reply(t, nil, []string{"other.example. 60 A 192.0.2.1"}), isSound: false},
		{
			name:    "a duplicate record",
			reply:   reply(t, nil, []string{"www.example. 60 A 192.0.2.1", "www.example. 60 A 192.0.2.1"}),
			isSound: false,
		},
		{name: "RA", reply: reply(t, func(m *dns.Msg) { m.RecursionAvailable = true }), isSound: false},
		{name: "AD", reply: reply(t, func(m *dns.Msg) { m.AuthenticatedData = true }), isSound: false},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			problem := Validate(qname, dns.TypeA, tt.reply)

			assert.Equal(t, tt.isSound, problem == "", "problem: %q", problem)
		})
	}
}

func TestParseRejectsIncompleteReplies(t *testing.T) {
	good := reply(t, nil, []string{"www.example. 60 CNAME a.example."}).Packet
	for i := range good {
		_, err := Parse(good[:i])
		assert.Error(t, err, "the first %d bytes", i)
	}

	_, err := Parse(append(good[:len(good):len(good)], 0))
	assert.Error(t, err, "an additional byte was accepted")
}

func TestOnlyTheNameInANAPTRRecordIgnoresCase(t *testing.T) {
	dataOf := func(rest string) string {
		return reply(t, nil, []string{`www.example. 60 NAPTR 1 1 "u" "sip" ` + rest}).Sections[Answer][0].Data
	}

	assert.Equal(t, dataOf(`"bob" sip.example.`), dataOf(`"bob" SIP.example.`))
	assert.NotEqual(t, dataOf(`"bob" sip.example.`), dataOf(`"Bob" sip.example.`))
}
