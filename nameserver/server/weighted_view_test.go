package server

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// weightedServer returns a server with a thousand plain names and some pools, with or without
// weights.
func weightedServer(tb testing.TB, weights bool) *Server {
	tb.Helper()
	s := storetest.New(tb)
	s.Must(record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}})
	zone := "$ORIGIN example.org.\n$TTL 300\n@ SOA ns h 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.1\nalias CNAME app\n" +
		"app POOL 192.0.2.10*9 192.0.2.11*1 2001:db8::10*9 2001:db8::11*1\n*.wild POOL 192.0.2.10*5 192.0.2.11*5\n" +
		"app@office POOL 10.0.0.10*1 10.0.0.11*9\n*.wild@office A 10.0.0.12\n"
	if !weights {
		zone = strings.NewReplacer("*9", "", "*1", "", "*5", "").Replace(zone)
	}
	for i := range 1000 {
		zone += fmt.Sprintf("www%d A 192.0.2.3\n", i)
	}
	s.LoadText(zone)
	table := views.New([]record.ClientView{{Name: "office", Prefixes: cidrs("10.0.0.0/8")}}, nil)
	server, err := New(Options{View: func() View { return s.View() }, ClientViews: func(View) *views.Table { return table }})
	if err != nil {
		tb.Fatal(err)
	}
	return server
}

var weightedQuestions = []struct{ kind, question string }{
	{"shared", "app.example.org. A"},
	{"plain", "www500.example.org. A"},
	{"alias", "alias.example.org. AAAA"},
	{"wildcard", "x.wild.example.org. A"},
	{"nodata", "www500.example.org. AAAA"},
	{"nxdomain", "nothere.example.org. A"},
	{"any", "app.example.org. ANY"},
}

// Each client gets one address of a pool according to the weights, including through aliases and
// wildcards.
func TestWeightedPools(t *testing.T) {
	s := weightedServer(t, true)
	const clients = 2000
	for _, tt := range []struct {
		rule, question, from string // format of client addresses
		want                 map[string]int
	}{
		{"by its own name", "app.example.org. A", "192.0.%d.%d", map[string]int{"192.0.2.10": 90, "192.0.2.11": 10}},
		{"by IPv6", "app.example.org. AAAA", "192.0.%d.%d", map[string]int{"2001:db8::10": 90, "2001:db8::11": 10}},
		{"by a CNAME", "alias.example.org. A", "192.0.%d.%d", map[string]int{"192.0.2.10": 90, "192.0.2.11": 10}},
		{"by a wildcard", "a.wild.example.org. A", "192.0.%d.%d", map[string]int{"192.0.2.10": 50, "192.0.2.11": 50}},
		{
			"by ANY, which returns one RRset over UDP", "app.example.org. ANY", "192.0.%d.%d",
			map[string]int{"192.0.2.10": 90, "192.0.2.11": 10},
		},
		{"in a view", "app.example.org. A", "10.0.%d.%d", map[string]int{"10.0.0.10": 10, "10.0.0.11": 90}},
		{"in a view by a CNAME", "alias.example.org. A", "10.0.%d.%d", map[string]int{"10.0.0.10": 10, "10.0.0.11": 90}},
		{"in a view with separate addresses", "a.wild.example.org. A", "10.0.%d.%d", map[string]int{"10.0.0.12": 100}},
	} {
		m, _ := parseQuestion(t, tt.question)
		got := map[string]int{}
		for i := range clients {
			r := askFrom(t, s, m, fmt.Sprintf(tt.from, i/256, i%256), UDP)
			rr := r.Answer[len(r.Answer)-1]
			if rr.Header().Rrtype == dns.TypeCNAME ||
				slices.ContainsFunc(r.Answer[:len(r.Answer)-1], func(rr dns.RR) bool { return rr.Header().Rrtype != dns.TypeCNAME }) {
				t.Fatalf("%s: not one address:\n%v", tt.rule, r)
			}
			got[strings.TrimPrefix(rr.String(), rr.Header().String())]++
		}
		for a, n := range got {
			if percent := float64(100*n) / clients; percent < float64(tt.want[a])-4 || percent > float64(tt.want[a])+4 {
				t.Errorf("%s: %s has %.1f %% of the clients, want %d", tt.rule, a, percent, tt.want[a])
			}
		}
	}
}

func TestWeightedPoolsDoNotAllocate(t *testing.T) {
	checkNoAllocations(t, weightedServer(t, true), weightedQuestions)
}

// BenchmarkAnswerShared compares pools without and with weights.
func BenchmarkAnswerShared(b *testing.B) {
	without := weightedServer(b, false)
	with := weightedServer(b, true)
	for _, q := range weightedQuestions {
		m, _ := parseQuestion(b, q.question)
		p, err := m.Pack()
		if err != nil {
			b.Fatal(err)
		}
		for _, of := range []struct {
			weights string
			s       *Server
		}{{"none", without}, {"some", with}} {
			b.Run("kind="+q.kind+"/weights="+of.weights, func(b *testing.B) {
				s := of.s.responder.newWorkerScratch()
				from := netip.MustParseAddr("192.0.2.1")
				for b.Loop() {
					of.s.responder.answer(s, p, from, UDP)
				}
			})
		}
	}
}
