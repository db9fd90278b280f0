package tail

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/storetest"
)

const noReply = -1

// tapMessage returns a query with its response, as passed to taps.
func tapMessage(t testing.TB, name string, kind uint16, rcode int, from string) *tap.Message {
	t.Helper()
	m := new(dns.Msg).SetQuestion(name, kind)
	m.SetEdns0(1232, false)
	query, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	if rcode == noReply {
		return &tap.Message{From: netip.MustParseAddrPort(from), Query: query}
	}
	r := new(dns.Msg).SetRcode(m, rcode)
	r.SetEdns0(1232, false)
	reply, err := r.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return &tap.Message{From: netip.MustParseAddrPort(from), Query: query, Reply: reply, Size: len(reply)}
}

func TestTailMatch(t *testing.T) {
	www := tapMessage(t, "WWW.example.org.", dns.TypeAAAA, dns.RcodeSuccess, "192.0.2.1:5353")
	cookie := tapMessage(t, "www.example.org.", dns.TypeA, dns.RcodeBadCookie, "192.0.2.1:5353")
	dropped := tapMessage(t, "www.example.org.", dns.TypeA, noReply, "192.0.2.1:5353")
	update := tapMessage(t, "example.org.", dns.TypeSOA, dns.RcodeRefused, "192.0.2.1:5353")
	update.Query[2] |= dns.OpcodeUpdate << 3
	cut := &tap.Message{Query: www.Query[:20], Reply: www.Reply[:12]}
	for _, tt := range []struct {
		rule, ask string
		m         *tap.Message
		want      string // type and rcode; empty: no match
	}{
		{"all", "", www, "AAAA NOERROR"},
		{"a name below the zone, in another case", "zone=Example.ORG", www, "AAAA NOERROR"},
		{"a name that only ends with the same letters", "zone=ample.org", www, ""},
		{"a type", "type=aaaa", www, "AAAA NOERROR"},
		{"a type by number", "type=TYPE28", www, "AAAA NOERROR"},
		{"another type", "type=A", www, ""},
		{"an rcode", "rcode=noerror", www, "AAAA NOERROR"},
		{"another rcode", "rcode=NXDOMAIN", www, ""},
		{"RFC 6891 6.1.3: an extended rcode", "rcode=badcookie", cookie, "A BADCOOKIE"},
		{"RFC 6891 6.1.3: an rcode with the same lower bits", "rcode=YXRRSET", cookie, ""},
		{"without a response", "rcode=dropped", dropped, "A DROPPED"},
		{"with a response", "rcode=dropped", www, ""},
		{"an UPDATE does not match the type SOA", "type=SOA", update, ""},
		{"an UPDATE", "type=update", update, "UPDATE REFUSED"},
		{"a truncated query", "", cut, " NOERROR"},
		{"a query without a name", "zone=.", cut, ""},
	} {
		params, err := url.ParseQuery(tt.ask)
		if err != nil {
			t.Fatal(err)
		}
		f, err := Parse(params)
		if err != nil {
			t.Fatalf("%s: cannot parse the filter: %v", tt.rule, err)
		}
		reparsed, err := Parse(f.Params())
		if err != nil || reparsed != f {
			t.Errorf("%s: %+v is sent as %+v, %v", tt.rule, f, reparsed, err)
		}
		got := ""
		if q, _, ok := f.match(tt.m); ok {
			got = q.Type + " " + q.Rcode
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.rule, got, tt.want)
		}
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
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Parse(params); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// collectTail observes the queries that send puts, until all of them are counted.
func collectTail(t *testing.T, options Filter, total uint64, send func(set *tap.Set)) (shown []Query, summary Summary) {
	t.Helper()
	var set tap.Set
	view := storetest.New(t)
	view.LoadText("example.org. 60 SOA ns.example.org. h.example.org. 1 1 1 1 1\nexample.org. 60 NS ns.example.net.")
	o := Observer{Reader: func() operator.Reader { return view.View() }, Tap: set.Open}
	options.For = MaxDuration
	r, w := io.Pipe()
	ctx, cancel := context.WithCancel(t.Context())
	succeed := func() error { return nil }
	done := make(chan error)
	go func() { done <- o.Stream(ctx, options, w, succeed, succeed) }()
	in := json.NewDecoder(r)
	if err := in.Decode(&summaryLine{}); err != nil { // the first summary: the tap is open
		t.Fatal(err)
	}
	send(&set)
	for summary.Queries < total {
		var line struct {
			Query
			summaryLine
		}
		if err := in.Decode(&line); err != nil {
			t.Fatal(err)
		}
		if line.Summary != nil {
			summary = *line.Summary
		} else {
			shown = append(shown, line.Query)
		}
	}
	cancel()
	r.Close()
	if err := <-done; err != nil || set.HasSubscribers() {
		t.Errorf("%v; the tap is still open: %t", err, set.HasSubscribers())
	}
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
	if len(shown) != all || summary.Lost != 0 {
		t.Errorf("%d are shown, %+v", len(shown), summary)
	}
	for _, q := range shown {
		if q.Name != `\027[2J\010.example.org.` || q.Client.String() != "192.0.2.1" || q.Port != 5353 ||
			q.Transport != "udp" || q.Size != unusual.Size || time.Since(q.Time).Abs() > time.Hour {
			t.Fatalf("got %+v", q)
		}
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
		if shown != 2*MaxRate || v.totals.Queries != 2*all || v.totals.NotShown != 2*all-2*MaxRate || v.totals.Lost != 0 {
			t.Errorf("%d are shown, %+v", shown, v.totals)
		}
	})
}

func TestTailTop(t *testing.T) {
	shown, summary := collectTail(t, Filter{Top: true}, 100, func(set *tap.Set) {
		for i := range 100 {
			set.Put(tapMessage(t, []string{"www.example.org.", "WwW.eXample.org.", fmt.Sprintf("x%d.example.net.", i)}[i%3],
				dns.TypeA, 0, fmt.Sprintf("192.0.2.%d:53", i%4/2)),
				0)
		}
	})
	if len(shown) != 0 || len(summary.Names) != maxTopEntries || summary.Names[0] != (TopEntry{"www.example.org.", 67}) ||
		fmt.Sprint(summary.Clients) != "[{192.0.2.0 50} {192.0.2.1 50}]" || fmt.Sprint(summary.Zones) != "[{example.org. 67} { 33}]" {
		t.Errorf("%d are shown, %+v", len(shown), summary)
	}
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
		if len(f) > maxTopKeys {
			t.Fatalf("%d keys are stored", len(f))
		}
	}
	top := f.top(func(key string) string { return key })
	if len(top) == 0 || top[0].Of != "often" || top[0].Queries > all/10 || top[0].Queries < all/10-2*all/maxTopKeys {
		t.Errorf("got %+v, want about %d of often", top, all/10)
	}
}
