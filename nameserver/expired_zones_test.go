package nameserver

import (
	"bytes"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// An expired zone does not change the answers for other zones, including their ZONEVERSION (RFC
// 9660).
func TestExpiredZoneDoesNotAffectOthers(t *testing.T) {
	zones := exampleZones(t)
	s, err := New(Options{View: func() View { return zones }})
	if err != nil {
		t.Fatal(err)
	}
	m := addressQuery("www.example.org.").SetEdns0(1232, false)
	m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_LOCAL{Code: message.OptionVersion})
	packet, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	want := s.Handle(packet, nil, UDP)
	s.SetExpiredZones(map[uint32]struct{}{1 << 30: {}})
	if got := s.Handle(packet, nil, UDP); !bytes.Equal(got, want) || s.Stats().Panics > 0 {
		t.Errorf("got  %x\nwant %x", got, want)
	}
}

// An alias into an expired zone is still returned, so that the resolver can ask other servers of
// that zone.
func TestAliasIntoExpiredZone(t *testing.T) {
	st := storetest.New(t)
	st.LoadText("$ORIGIN example.org.\n@ 300 SOA a b 1 2 3 4 5\n@ 300 NS a\nalias 300 CNAME www.partner.test.\n",
		"$ORIGIN partner.test.\n@ 300 SOA a b 1 2 3 4 5\n@ 300 NS a\nwww 300 A 192.0.2.1\n")
	s, err := New(Options{View: func() View { return st.View() }})
	if err != nil {
		t.Fatal(err)
	}
	v := st.View()
	partner, _ := v.FindZone(record.MustName("partner.test."))
	v.Close()
	for _, down := range []bool{false, true} {
		if down {
			s.SetExpiredZones(map[uint32]struct{}{partner.ID: {}})
		}
		for name, want := range map[string][2]int{"alias.example.org.": {dns.RcodeSuccess, 2}, "www.partner.test.": {dns.RcodeSuccess, 1}} {
			if down {
				want = map[string][2]int{
					"alias.example.org.": {dns.RcodeSuccess, 1},
					"www.partner.test.":  {dns.RcodeServerFailure, 0},
				}[name]
			}
			packet, err := addressQuery(name).Pack()
			if err != nil {
				t.Fatal(err)
			}
			r := new(dns.Msg)
			if err := r.Unpack(s.Handle(packet, nil, UDP)); err != nil || r.Rcode != want[0] || len(r.Answer) != want[1] {
				t.Errorf("%s, expired %t: %v\n%v", name, down, err, r)
			}
		}
	}
}
