package console

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/zonefile"
)

// Owner names are absolute. A relative name is refused with a suggestion, and does not create a
// top-level zone.
func TestSuggestionsForRelativeNames(t *testing.T) {
	changeNumber := regexp.MustCompile(` change=\d+`)
	for _, tt := range []struct {
		rule string
		auto bool
		line string
		want string
	}{
		{
			"the zone was left out", false, "ADD: www2 A 192.0.2.1",
			"REFUSED: no zone of the cluster holds www2.; names are absolute; did you mean www2.example.org?",
		},
		{
			"auto_zone creates no top-level zone", true, "ADD: www2 A 192.0.2.1",
			"REFUSED: no zone of the cluster holds www2.; names are absolute; did you mean www2.example.org?",
		},
		{
			"the end of the zone was left out", false, "SET: www2.example A 192.0.2.1",
			`REFUSED: cannot change www2.example.: no zone of the cluster contains the name; ` +
				`create the zone first: eider zone create www2.example.; or create zones automatically: eider config set auto_zone=true`,
		},
		{
			"two labels and no zone", false, "ADD: www2.sub A 192.0.2.1",
			"REFUSED: no zone of the cluster holds www2.sub.; names are absolute; " +
				"did you mean www2.sub.example.org? If not, create its zone first: eider zone create www2.sub.",
		},
		{
			"a registrable domain", false, "ADD: www.example.net A 192.0.2.1",
			`REFUSED: cannot change www.example.net.: no zone of the cluster contains the name; ` +
				`create the zone first: eider zone create example.net.; or create zones automatically: eider config set auto_zone=true`,
		},
		{
			"a transaction names the owner without a zone", false, "BEGIN\nADD: a.example.org A 192.0.2.1\nADD: b A 192.0.2.1\nCOMMIT",
			"REFUSED: no zone of the cluster holds b.; names are absolute; did you mean b.example.org?",
		},
		{
			"the response reports a zone created by auto_zone", true, "ADD: www.new.net A 192.0.2.1",
			`OK index=3 zone=new.net. serial=1 note="auto_zone created the zone new.net."`,
		},
		{
			"only the first response does", true, "ADD: www.new.net A 192.0.2.1\nADD: ftp.new.net A 192.0.2.1",
			"OK index=3 zone=new.net. serial=2",
		},
		{
			"a private top-level domain", true, "ADD: printer.lan A 192.0.2.1",
			`OK index=3 zone=printer.lan. serial=1 note="auto_zone created the zone printer.lan."`,
		},
		{
			"a target without dots", false, "ADD: www.example.org CNAME mail",
			`OK index=3 zone=example.org. ` +
				`serial=2 note="names are absolute, and mail. is a top-level domain; did you mean mail.example.org?"`,
		},
		{
			"an address as a target", false, "ADD: example.org MX 5 192.0.2.1",
			`OK index=3 zone=example.org. serial=2 ` +
				`note="the MX of example.org. points to 192.0.2.1., which is a name, not an address; addresses need an A or AAAA record"`,
		},
		{
			"an address as an owner", false, "ADD: 192.0.2.10 PTR www.example.org",
			"REFUSED: no zone of the cluster holds 192.0.2.10.; the name of this address is 10.2.0.192.in-addr.arpa",
		},
		{
			"an address as an owner, with auto_zone", true, "ADD: 192.0.2.10 PTR www.example.org",
			`OK index=3 zone=192.0.2.10. serial=1 note="192.0.2.10. is a name, not an address; ` +
				`the name of this address is 10.2.0.192.in-addr.arpa; auto_zone created the zone 192.0.2.10.; ` +
				"names are absolute; to undo this, run `eider zone delete 192.0.2.10.`\"",
		},
		{
			"an MX target without dots", false, "ADD: example.org MX 5 mail",
			`OK index=3 zone=example.org. ` +
				`serial=2 note="names are absolute, and mail. is a top-level domain; did you mean mail.example.org?"`,
		},
		{
			"a SRV target in a transaction", false, "BEGIN\nADD: _sip._udp.example.org SRV 0 0 5060 sip",
			`QUEUED ops=1 note="names are absolute, and sip. is a top-level domain; did you mean sip.example.org?"`,
		},
		{
			"IDNA 2008: the response contains the ASCII form", false, "ADD: büro.example.org A 192.0.2.1",
			`OK index=3 zone=example.org. serial=2 note="büro.example.org is xn--bro-hoa.example.org. in the DNS"`,
		},
		{
			"also in SET and TTL lines", false, "SET: büro.example.org 60 A 192.0.2.1\nTTL: büro.example.org A 5",
			`OK index=4 zone=example.org. serial=3 note="büro.example.org is xn--bro-hoa.example.org. in the DNS"`,
		},
		{
			"a pasted URL", false, "ADD: http://www.example.org A 192.0.2.1",
			`OK index=3 zone=example.org. serial=2 note="http://www.example.org. starts like a URL; write only the host name"`,
		},
		{"RFC 7505: no mail", false, "ADD: example.org MX 0 .", "OK index=3 zone=example.org. serial=2"},
		{"an absolute target", false, "ADD: www.example.org CNAME mail.example.org", "OK index=3 zone=example.org. serial=2"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s, _ := newStoreConsole(t, "example.org")
			s.AutoZone.Store(tt.auto)
			got := sendLines(t, s, tt.line+"\n")
			last := changeNumber.ReplaceAllString(got[len(got)-1], "")
			assert.Equal(t, tt.want, last, "got  %q\nwant %q", last, tt.want)
		})
	}
}

// The response warns if an RRset has more records than BIND accepts.
func TestWarningAboutTooManyRecords(t *testing.T) {
	s, _ := newStoreConsole(t, "example.org")
	var lines strings.Builder
	for i := range zonefile.MaxRecordsPerType {
		fmt.Fprintf(&lines, "ADD: many.example.org A 192.0.2.%d\n", i)
	}
	assert.NotContains(t, strings.Join(sendLines(t, s, lines.String()), "\n"), "note=", "the first hundred")
	got := sendLines(t, s, "ADD: many.example.org A 192.0.2.200\n")
	assert.Contains(t, got[0], "OK ", "one more")
	assert.Contains(t, got[0], "many.example.org. has more than 100 A records", "one more")
}

// assertAcceptedWith checks that a response is OK and has a note, or none if that is empty.
func assertAcceptedWith(t *testing.T, response, note string) {
	t.Helper()

	assert.Regexp(t, "^OK ", response)
	if note == "" {
		assert.NotContains(t, response, "note=")
	} else {
		assert.Contains(t, response, note)
	}
}

// A POOL provides all addresses of its name. The response warns if it removes all addresses of a
// family.
func TestPoolWithoutAddressFamily(t *testing.T) {
	s, _ := newStoreConsole(t, "example.org")
	sendLines(t, s, "ADD: www2.example.org A 192.0.2.1\nADD: www2.example.org AAAA 2001:db8::1\n")
	steps := []struct{ line, note string }{
		{line: "SET: www2.example.org 60 POOL 192.0.2.1 192.0.2.2 2001:db8::1", note: ""},
		{
			line: "SET: www2.example.org 60 POOL 192.0.2.1 192.0.2.2",
			note: `note="www2.example.org. loses its AAAA records: a POOL provides all addresses of its name"`,
		},
		{line: "SET: www2.example.org 60 POOL 192.0.2.1", note: ""},
	}

	for _, step := range steps {
		assertAcceptedWith(t, sendLines(t, s, step.line+"\n")[0], step.note)
	}
}

// The response to adding a POOL or an ALIAS lists the addresses that it removes from the name.
func TestReplacedAddresses(t *testing.T) {
	s, _ := newStoreConsole(t, "example.org")
	sendLines(t, s, "ADD: four.example.org A 192.0.2.4\nADD: own.example.org A 192.0.2.1\nADD: own.example.org AAAA 2001:db8::1\n")
	tests := []struct{ rule, line, note string }{
		{
			rule: "an ALIAS to a local name without AAAA records",
			line: "SET: own.example.org 60 ALIAS four.example.org",
			note: `note="own.example.org. loses its AAAA records unless four.example.org. has some: ` +
				`an ALIAS provides all addresses of its name"`,
		},
		{
			rule: "an ALIAS to an external name",
			line: "SET: four.example.org 60 ALIAS lb.provider.test.",
			note: `note="the A records of four.example.org. are replaced by those of lb.provider.test., if it has any"`,
		},
		{rule: "an ALIAS at a name without addresses", line: "SET: new.example.org 60 ALIAS lb.provider.test.", note: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assertAcceptedWith(t, sendLines(t, s, tt.line+"\n")[0], tt.note)
		})
	}

	t.Run("a POOL without one of the addresses", func(t *testing.T) {
		sendLines(t, s, "ADD: pool.example.org A 192.0.2.1\nADD: pool.example.org A 192.0.2.2\n")

		got := sendLines(t, s, "ADD: pool.example.org 60 POOL 192.0.2.1\n")[0]

		assert.Contains(t, got, "pool.example.org. loses 192.0.2.2: a POOL provides all addresses of its name")
	})
}
