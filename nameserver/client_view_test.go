package nameserver

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// manyViews is the number of views in these tests.
const manyViews = 8

// clientViewServer returns a server whose store has one zone, with or without records for views.
func clientViewServer(tb testing.TB, withViews bool) *Server {
	tb.Helper()
	s := storetest.New(tb)
	zone := "$ORIGIN example.org.\n$TTL 300\n@ SOA ns h 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.1\n" +
		"*.wild A 192.0.2.2\nalias CNAME www0\n"
	for i := range 1000 {
		zone += fmt.Sprintf("www%d A 192.0.2.3\n", i)
	}
	s.LoadText(zone)
	o := Options{View: func() View { return s.View() }}
	if withViews {
		var list []record.ClientView
		for i := range manyViews {
			v := record.ClientView{
				Name:     fmt.Sprintf("v%d", i),
				Prefixes: cidrs(fmt.Sprintf("10.%d.0.0/16", i), fmt.Sprintf("2001:db8:%d::/48", i)),
			}
			list = append(list, v)
			s.Must(record.Op{
				Kind: record.OpSetting,
				Type: record.SettingView + record.Setting(i),
				Data: [][]byte{[]byte(`{"name":"` + v.Name + `"}`)},
			})
			s.Must(storetest.Add(tb, fmt.Sprintf("www%d.example.org.@%s A 10.0.0.1", i, v.Name),
				fmt.Sprintf("only%d.example.org.@%s A 10.0.0.2", i, v.Name))...)
		}
		table := views.New(list, nil)
		o.Views = func(View) *views.Table { return table }
	}
	server, err := New(o)
	if err != nil {
		tb.Fatal(err)
	}
	return server
}

var clientViewQuestions = []struct{ kind, question string }{
	{"own", "www0.example.org. A"},
	{"plain", "www500.example.org. A"},
	{"alias", "alias.example.org. A"},
	{"wildcard", "x.wild.example.org. A"},
	{"nodata", "www500.example.org. AAAA"},
	{"nxdomain", "nothere.example.org. A"},
	{"hidden", "only0.example.org. A"},
}

func TestViewsDoNotAllocate(t *testing.T) {
	checkNoAllocations(t, clientViewServer(t, true), clientViewQuestions)
}

// checkNoAllocations checks queries from clients inside and outside of views.
func checkNoAllocations(t *testing.T, s *Server, questions []struct{ kind, question string }) {
	t.Helper()
	w := s.responder.newWorkerScratch()
	for _, q := range questions {
		m, _ := parseQuestion(t, q.question)
		p, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		for _, from := range []string{"192.0.2.1", "10.0.0.1", "2001:db8:7::1"} {
			a := netip.MustParseAddr(from)
			if n := testing.AllocsPerRun(50, func() { s.responder.answer(w, p, a, UDP) }); n != 0 {
				t.Errorf("%s from %s: %v allocations, want none", q.kind, from, n)
			}
		}
	}
}

// BenchmarkAnswerInView compares a server without views, a client outside of eight views, and one
// inside.
func BenchmarkAnswerInView(b *testing.B) {
	without := clientViewServer(b, false)
	with := clientViewServer(b, true)
	for _, q := range clientViewQuestions {
		m, _ := parseQuestion(b, q.question)
		p, err := m.Pack()
		if err != nil {
			b.Fatal(err)
		}
		for _, of := range []struct {
			name, from string
			s          *Server
		}{{"none", "10.0.0.1", without}, {"outside", "192.0.2.1", with}, {"inside", "10.0.0.1", with}} {
			b.Run("kind="+q.kind+"/views="+of.name, func(b *testing.B) {
				w := of.s.responder.newWorkerScratch()
				from := netip.MustParseAddr(of.from)
				for b.Loop() {
					of.s.responder.answer(w, p, from, UDP)
				}
			})
		}
	}
}
