package server

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
				Keys:     []string{fmt.Sprintf("key%d.", i)},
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
		o.ClientViews = func(View) *views.Table { return table }
	}

	server, err := New(o)
	require.NoError(tb, err)
	return server
}

var clientViewQuestions = []struct{ kind, question string }{
	{kind: "own", question: "www0.example.org. A"},
	{kind: "plain", question: "www500.example.org. A"},
	{kind: "alias", question: "alias.example.org. A"},
	{kind: "wildcard", question: "x.wild.example.org. A"},
	{kind: "nodata", question: "www500.example.org. AAAA"},
	{kind: "nxdomain", question: "nothere.example.org. A"},
	{kind: "hidden", question: "only0.example.org. A"},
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
		for _, from := range []string{"192.0.2.1", "10.0.0.1", "2001:db8:7::1"} {
			assert.Zero(t, allocationsPerAnswer(s, w, packed(t, m), from, UDP), "%s from %s", q.kind, from)
		}
	}
}

// BenchmarkAnswerInView compares a server without views, a client outside of eight views, and one
// inside.
func BenchmarkAnswerInView(b *testing.B) {
	withViews := clientViewServer(b, true)
	clients := []struct {
		name, from string
		server     *Server
	}{
		{name: "none", from: "10.0.0.1", server: clientViewServer(b, false)},
		{name: "outside", from: "192.0.2.1", server: withViews},
		{name: "inside", from: "10.0.0.1", server: withViews},
	}

	for _, q := range clientViewQuestions {
		m, _ := parseQuestion(b, q.question)
		p := packed(b, m)

		for _, client := range clients {
			b.Run("kind="+q.kind+"/views="+client.name, func(b *testing.B) {
				s := client.server.responder.newWorkerScratch()
				from := netip.MustParseAddr(client.from)
				for b.Loop() {
					client.server.responder.answer(s, p, from, UDP)
				}
			})
		}
	}
}
