package nameserver

import (
	"bytes"
	"encoding/binary"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"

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
	if len(data) < versionSize || data[1] != versionSerial {
		t.Fatalf("the option is % x", data)
	}
	return int(data[0]), binary.BigEndian.Uint32(data[2:]), true
}

// RFC 9660: the option describes the zone of the queried name, whatever the answer is, and is only
// sent on request.
func TestZoneVersion(t *testing.T) {
	memory, file := storeViews(t, readArchive(t, filepath.Join("testdata", "nested.txtar")))
	for where, view := range map[string]func() View{"memory": memory, "file": file} {
		s := testServer(t, view)
		for _, tt := range []struct {
			rule   string
			qname  string
			qtype  uint16
			class  uint16
			labels int // -1: no option
			serial uint32
		}{
			{"an answer", "ns.example.", dns.TypeA, dns.ClassINET, 1, 1},
			{"in another case", "NS.Example.", dns.TypeA, dns.ClassINET, 1, 1},
			{"at the apex", "child.example.", dns.TypeSOA, dns.ClassINET, 2, 5},
			{"NXDOMAIN", "nothere.example.", dns.TypeA, dns.ClassINET, 1, 1},
			{"NODATA", "ns.example.", dns.TypeMX, dns.ClassINET, 1, 1},
			{"a referral", "x.plain.example.", dns.TypeA, dns.ClassINET, 1, 1},
			{"a DS comes from the parent", "child.example.", dns.TypeDS, dns.ClassINET, 1, 1},
			{"an alias into another zone: the zone of the question", "toother.example.", dns.TypeA, dns.ClassINET, 1, 1},
			{"an alias to a missing name in another zone", "tomissing.example.", dns.TypeA, dns.ClassINET, 1, 1},
			{"an alias in the other direction", "www.other.test.", dns.TypeA, dns.ClassINET, 2, 9},
			{"refused: in no local zone", "www.example.net.", dns.TypeA, dns.ClassINET, -1, 0},
			{"class CH", "id.server.", dns.TypeTXT, dns.ClassCHAOS, -1, 0},
			{"class ANY", "ns.example.", dns.TypeA, dns.ClassANY, -1, 0},
		} {
			for _, requested := range []bool{true, false} {
				m := new(dns.Msg)
				m.SetQuestion(tt.qname, tt.qtype)
				m.Question[0].Qclass = tt.class
				m.SetEdns0(1232, true)
				if requested {
					m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_LOCAL{Code: message.OptionVersion})
				}
				p, err := m.Pack()
				if err != nil {
					t.Fatal(err)
				}
				labels, serial, ok := versionOf(t, s.Handle(p, nil, UDP))
				if want := requested && tt.labels >= 0; ok != want || (ok && (labels != tt.labels || serial != tt.serial)) {
					t.Errorf("%s: %s: requested %v: got %v, %d labels, serial %d; want %d labels, serial %d",
						where, tt.rule, requested, ok, labels, serial, tt.labels, tt.serial)
				}
			}
		}
	}
}
