package signer_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/record"
)

func TestPollWithoutNewsKeepsTheSerial(t *testing.T) {
	t.Parallel()
	parent := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) {
		m.Authoritative, m.Ns = true, []dns.RR{resolvertest.RR("test. 60 SOA ns.test. h.test. 1 60 60 60 60")}
	})
	n := open(t, true, 300)
	state := func() (serial uint32, isPolled bool) {
		view := n.store.View()
		defer view.Close()
		zone, _ := view.FindZone(apex)
		return zone.Serial, bytes.Contains(view.ZoneSetting(apex, record.ZoneSigning), []byte(`"queried"`))
	}
	n.do(n.policyOp("on"))
	signed, _ := state()
	address := strings.Replace(parent.String(), ":", "@", 1)
	n.do(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneParent, Data: [][]byte{[]byte(address)}})
	n.waitFor("a poll", func() bool { _, isPolled := state(); return isPolled })
	if serial, _ := state(); serial != signed {
		t.Errorf("the serial rose from %d to %d", signed, serial)
	}
}
