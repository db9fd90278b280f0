package tail

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/storetest"
)

const noReply = -1

// tapMessage returns a query with its response, as passed to taps.
func tapMessage(t testing.TB, name string, kind uint16, rcode int, from string) *tap.Message {
	t.Helper()
	m := new(dns.Msg).SetQuestion(name, kind)
	m.SetEdns0(1232, false)
	query, err := m.Pack()
	require.NoError(t, err)
	if rcode == noReply {
		return &tap.Message{From: netip.MustParseAddrPort(from), Query: query}
	}
	r := new(dns.Msg).SetRcode(m, rcode)
	r.SetEdns0(1232, false)
	reply, err := r.Pack()
	require.NoError(t, err)
	return &tap.Message{From: netip.MustParseAddrPort(from), Query: query, Reply: reply, Size: len(reply)}
}

func TestTailMatch(t *testing.T) {
	www := tapMessage(t, "WWW.example.org.", dns.TypeAAAA, dns.RcodeSuccess, "192.0.2.1:5353")
	cookie := tapMessage(t, "www.example.org.", dns.TypeA, dns.RcodeBadCookie, "192.0.2.1:5353")
	dropped := tapMessage(t, "www.example.org.", dns.TypeA, noReply, "192.0.2.1:5353")
	update := tapMessage(t, "example.org.", dns.TypeSOA, dns.RcodeRefused, "192.0.2.1:5353")
	update.Query[2] |= dns.OpcodeUpdate << 3
	cut := &tap.Message{Query: www.Query[:20], Reply: www.Reply[:12]}

	tests := []struct {
		rule, ask string
		m         *tap.Message
		want      string // type and rcode; empty: no match
	}{
		{rule: "all", ask: "", m: www, want: "AAAA NOERROR"},
		{rule: "a name below the zone, in another case", ask: "zone=Example.ORG", m: www, want: "AAAA NOERROR"},
		{rule: "a name that only ends with the same letters", ask: "zone=ample.org", m: www, want: ""},
		{rule: "a type", ask: "type=aaaa", m: www, want: "AAAA NOERROR"},
		{rule: "a type by number", ask: "type=TYPE28", m: www, want: "AAAA NOERROR"},
		{rule: "another type", ask: "type=A", m: www, want: ""},
		{rule: "an rcode", ask: "rcode=noerror", m: www, want: "AAAA NOERROR"},
		{rule: "another rcode", ask: "rcode=NXDOMAIN", m: www, want: ""},
		{rule: "RFC 6891 6.1.3: an extended rcode", ask: "rcode=badcookie", m: cookie, want: "A BADCOOKIE"},
		{rule: "RFC 6891 6.1.3: an rcode with the same lower bits", ask: "rcode=YXRRSET", m: cookie, want: ""},
		{rule: "without a response", ask: "rcode=dropped", m: dropped, want: "A DROPPED"},
		{rule: "with a response", ask: "rcode=dropped", m: www, want: ""},
		{rule: "an UPDATE does not match the type SOA", ask: "type=SOA", m: update, want: ""},
		{rule: "an UPDATE", ask: "type=update", m: update, want: "UPDATE REFUSED"},
		{rule: "a truncated query", ask: "", m: cut, want: " NOERROR"},
		{rule: "a query without a name", ask: "zone=.", m: cut, want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			params, err := url.ParseQuery(tt.ask)
			require.NoError(t, err)
			f, err := Parse(params)
			require.NoError(t, err)
			reparsed, err := Parse(f.Params())
			require.NoError(t, err)
			assert.Equal(t, f, reparsed)

			got := ""
			if q, _, ok := f.match(tt.m); ok {
				got = q.Type + " " + q.Rcode
			}
			assert.Equal(t, tt.want, got)
		})
	}
}

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"zone=a..b":         `zone: `,
		"type=AAAAA":        `type: unknown type "AAAAA"; for example "AAAA"`,
		"rcode=NX":          `rcode: unknown rcode "NX"; for example "NXDOMAIN"`,
		"from=192.0.2.0/33": `from: invalid address or prefix "192.0.2.0/33"`,
		"sample=0":          `sample: invalid number "0"; it must be from 1 to`,
		"for=11m":           `for: invalid duration "11m"; the maximum is 10m0s`,
		"for=-1s":           `for: invalid duration "-1s"`,
	} {
		params, err := url.ParseQuery(text)
		require.NoError(t, err)
		_, err = Parse(params)
		require.Error(t, err, text)
		assert.Regexp(t, "^"+regexp.QuoteMeta(want), err.Error(), text)
	}
}

// collectTail observes the queries that send puts, until all of them are counted.
func collectTail(t *testing.T, options Filter, total uint64, send func(set *tap.Set)) (shown []Query, summary Summary) {
	t.Helper()
	var set tap.Set
	view := storetest.New(t)
	view.LoadText("example.org. 60 SOA ns.example.org. h.example.org. 1 1 1 1 1\nexample.org. 60 NS ns.example.net.")
	o := Observer{Reader: func() store.Reader { return view.View() }, Tap: set.Open}
	options.For = MaxDuration

	r, w := io.Pipe()
	ctx, cancel := context.WithCancel(t.Context())
	succeed := func() error { return nil }
	done := make(chan error)
	go func() { done <- o.Stream(ctx, options, w, succeed, succeed) }()
	in := json.NewDecoder(r)

	// the first summary: the tap is open
	require.NoError(t, in.Decode(&summaryLine{}))
	send(&set)

	for summary.Queries < total {
		var line struct {
			Query
			summaryLine
		}
		require.NoError(t, in.Decode(&line))
		if line.Summary != nil {
			summary = *line.Summary
		} else {
			shown = append(shown, line.Query)
		}
	}

	cancel()
	r.Close()
	require.NoError(t, <-done)
	assert.False(t, set.HasSubscribers())
	return shown, summary
}

// Control characters in names are escaped.
func TestTailEscapesNames(t *testing.T) {
	const all = 100
	unusual := tapMessage(t, `\027[2J\010.example.org.`, dns.TypeTXT, dns.RcodeSuccess, "192.0.2.1:5353")
	shown, summary := collectTail(t, Filter{}, all, func(set *tap.Set) {
		for range all {
			set.Put(unusual, 0)
		}
	})

	assert.Len(t, shown, all)
	assert.Zero(t, summary.Lost)

	for _, q := range shown {
		require.Equal(t, `\027[2J\010.example.org.`, q.Name)
		require.Equal(t, "192.0.2.1", q.Client.String())
		require.EqualValues(t, 5353, q.Port)
		require.Equal(t, "udp", q.Transport)
		require.Equal(t, unusual.Size, q.Size)
		require.WithinDuration(t, time.Now(), q.Time, time.Hour)
	}
}

// A limited number of queries is shown per second; all are counted.
func TestTailRateLimit(t *testing.T) {
	const all = 10 * MaxRate
	m := tapMessage(t, "www.example.org.", dns.TypeA, dns.RcodeSuccess, "192.0.2.1:5353")
	synctest.Test(t, func(t *testing.T) {
		var set tap.Set
		var out bytes.Buffer
		v := &tailStream{
			filter:  Filter{For: 2 * time.Second},
			queries: set.Open(tap.Options{}),
			json:    json.NewEncoder(&out),
			flush:   func() error { return nil },
		}
		defer v.queries.Close()

		flood := func() {
			for range all {
				set.Put(m, 0)
			}
		}

		flood()
		time.AfterFunc(3*time.Second/2, flood)
		v.run(t.Context(), func() error { return nil })

		shown := strings.Count(out.String(), `"name"`)
		assert.Equal(t, 2*MaxRate, shown)
		assert.EqualValues(t, 2*all, v.totals.Queries)
		assert.EqualValues(t, 2*all-2*MaxRate, v.totals.NotShown)
		assert.Zero(t, v.totals.Lost)
	})
}

func TestTailTop(t *testing.T) {
	shown, summary := collectTail(t, Filter{Top: true}, 100, func(set *tap.Set) {
		for i := range 100 {
			names := []string{"www.example.org.", "WwW.eXample.org.", fmt.Sprintf("x%d.example.net.", i)}
			client := fmt.Sprintf("192.0.2.%d:53", i%4/2)
			set.Put(tapMessage(t, names[i%3], dns.TypeA, dns.RcodeSuccess, client), 0)
		}
	})

	assert.Empty(t, shown)
	require.Len(t, summary.Names, maxTopEntries)
	assert.Equal(t, TopEntry{Of: "www.example.org.", Queries: 67}, summary.Names[0])
	assert.Equal(t, []TopEntry{{Of: "192.0.2.0", Queries: 50}, {Of: "192.0.2.1", Queries: 50}}, summary.Clients)
	assert.Equal(t, []TopEntry{{Of: "example.org.", Queries: 67}, {Of: "", Queries: 33}}, summary.Zones)
}

// Frequent keys are found among many others in bounded memory.
func TestFrequencyCounter(t *testing.T) {
	f := frequencyCounter{}
	const all = 10 * maxTopKeys
	for i := range all {
		f.add(fmt.Sprint("x", i))
		if i%10 == 0 {
			f.add("often")
		}
		require.LessOrEqual(t, len(f), maxTopKeys)
	}

	top := f.top(func(key string) string { return key })
	require.NotEmpty(t, top)
	assert.Equal(t, "often", top[0].Of)
	assert.LessOrEqual(t, top[0].Queries, uint64(all/10))
	assert.GreaterOrEqual(t, top[0].Queries, uint64(all/10-2*all/maxTopKeys))
}
