package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// soundZone has no finding, although it has glue, also for a sibling, and a server with an address from a wildcard.
const soundZone = `$ORIGIN z.test.
$TTL 60
@ SOA ns1 h 1 60 60 600 60
@ NS ns1
@ NS ns2.any
ns1 A 192.0.2.1
*.any A 192.0.2.2
shop.eu A 192.0.2.3
kid NS ns.kid
ns.kid A 192.0.2.4
other.kid A 192.0.2.5
sibling NS other.kid
`

// findingSite shows the findings about z.test in all places.
type findingSite struct {
	*storetest.Store
	t         *testing.T
	collector Collector
}

func newFindingSite(t *testing.T) *findingSite {
	s := &findingSite{Store: storetest.New(t), t: t}
	s.collector.Reader = func() store.Reader { return s.View() }
	s.LoadText(soundZone)
	return s
}

// change returns the notes of a change and of its dry run.
func (s *findingSite) change(ctx context.Context, c record.Change) (applied, dry record.Result) {
	changes := []record.Change{c}
	ignore := func(diagnose.Finding, uint32) {}
	preview, err := s.View().Preview(1)
	require.NoError(s.t, err)
	watch := diagnose.WatchChanges(ctx, store.ViewOfPreview(preview), changes)
	results, err := preview.Propose(ctx, changes)
	require.NoError(s.t, err)
	require.Equal(s.t, record.OK, results[0].Status)
	dry = watch.Report(ctx, store.ViewOfPreview(preview), results, ignore)[0]
	watch = diagnose.WatchChanges(ctx, s.View(), changes)
	results = s.Apply(c)
	return watch.Report(ctx, s.View(), results, ignore)[0], dry
}

func (s *findingSite) scan() { s.collector.incompatible.scan(s.View(), func() bool { return false }) }

func (s *findingSite) health() (texts string) {
	n := NodeStatus{Role: "leader"}
	s.collector.Fill(&n)
	var l problemList
	l.addFindings(&n)
	for _, p := range l {
		assert.Equal(s.t, p.Severity, severities[p.Code], "the code or the severity is not declared: %+v", p)
		texts += p.Code + ": " + p.Text + "\n"
	}
	return texts
}

func (s *findingSite) shown(place diagnose.Place) string {
	found, _ := diagnose.Examine(s.View(), record.MustName("z.test."), place, time.Now())
	return strings.Join(diagnose.Texts(found), "\n")
}

// signedAddress returns a key, and a signature that is valid for 30 days and expires after left.
func signedAddress(algorithm int, left time.Duration) []string {
	at := func(d time.Duration) string { return time.Now().Add(d).UTC().Format("20060102150405") }
	return []string{
		"z.test. 60 DNSKEY 256 3 13 " + strings.Repeat("A", 86) + "==", "z.test. 60 A 192.0.2.9",
		fmt.Sprintf("z.test. 60 RRSIG A %d 2 60 %s %s 1 z.test. AAAA", algorithm, at(left), at(left-30*24*time.Hour)),
	}
}

func TestEachFindingIsShownWhereItAppliesUntilItIsFixed(t *testing.T) {
	const day = 24 * time.Hour
	apex := record.MustName("z.test.")
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	remove := func(lines ...string) []record.Op { return storetest.Remove(t, lines...) }

	zone := func(kind record.OpKind, text string) []record.Op {
		op := record.Op{Kind: kind, Name: record.MustName(text)}
		if kind == record.OpZoneCreate {
			op.Data = [][]byte{add("test. 60 SOA ns. h. 1 1 1 1 1")[0].Data[0], []byte(record.MustName("ns.example.net."))}
		}
		return []record.Op{op}
	}

	guard := record.Guard{Keeps: []record.RequiredRRset{{Text: "shop.eu A", Name: record.MustName("shop.eu."), Types: []record.Type{1}}}}
	guarded := []record.Op{{Kind: record.OpZoneSetting, Name: apex, Type: record.ZoneGuard, Data: [][]byte{guard.Encode()}}}
	view := record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"v"}`)}}
	const viewCut = "eu.z.test.@v 60 NS ns.example.net."
	const belowCut = "new.far.z.test. 60 A 192.0.2.1"
	far := add("far.z.test. 60 NS ns.far.z.test.", "ns.far.z.test. 60 A 192.0.2.1")
	outside := add("far.z.test. 60 NS ns.example.net.")
	outside[0].Kind = record.OpReplaceRRset
	var hosts []string
	for i := range 20 {
		hosts = append(hosts, fmt.Sprintf("h%02d.us.z.test. 60 A 192.0.2.1", i))
	}

	const cut, address, second = "eu.z.test. 60 NS ns.example.net.", "ns1.z.test. 60 A 192.0.2.1", "z.test. 60 NS ns2.any.z.test."
	const wildcard = "*.any.z.test. 60 A 192.0.2.2"
	ds := "kid.z.test. 60 DS 1 13 1 " + strings.Repeat("ab", 20)
	soon := signedAddress(13, day)
	expired := signedAddress(13, -day)
	weak := signedAddress(5, 20*day)

	tests := []struct {
		text, places       string
		before, cause, fix []record.Op
	}{
		{text: "shop.eu.z.test A is hidden", places: "change show health file", cause: add(cut), fix: remove(cut)},
		{
			text:   "h04.us.z.test A, and 15 more are hidden",
			places: "change show health file",
			before: add(hosts...),
			cause:  add("us.z.test. 60 NS ns.example.net."),
			fix:    remove("us.z.test. 60 NS ns.example.net."),
		},
		{text: "new.far.z.test A is hidden", places: "change show health file", before: far, cause: add(belowCut), fix: remove(belowCut)},
		{text: "ns.far.z.test A is hidden", places: "change show health file", before: far, cause: outside, fix: far},
		{
			text:   "eu.z.test A is hidden",
			places: "show health file",
			before: nil,
			cause:  zone(record.OpZoneCreate, "eu.z.test."),
			fix:    zone(record.OpZoneDelete, "eu.z.test."),
		},
		{
			text:   `the guard "shop.eu A" of z.test. has no effect`,
			places: "change show health file",
			before: guarded,
			cause:  append(add(cut), record.OverrideAllOp()),
			fix:    remove(cut),
		},
		{
			text:   "eu.z.test@v hides",
			places: "change show health file",
			before: append(guarded, view),
			cause:  append(add(viewCut), record.OverrideAllOp()),
			fix:    remove(viewCut),
		},
		{text: "ns1.z.test has no address", places: "change show health", cause: remove(address), fix: add(address)},
		{
			text:   "ns3.z.test has no address",
			places: "change show health",
			cause:  add("z.test. 60 NS ns3.z.test."),
			fix:    add("ns3.z.test. 60 AAAA 2001:db8::1"),
		},
		{text: "ns2.any.z.test has no address", places: "change show health", cause: remove(wildcard), fix: add(wildcard)},
		{text: "has 1 name server", places: "show", cause: remove(second), fix: add(second)},
		{
			text:   "has no NS records for it",
			places: "show",
			cause:  zone(record.OpZoneCreate, "test."),
			fix:    zone(record.OpZoneDelete, "test."),
		},
		{
			text:   "more than half of zone z.test., which keeps 9 of 29",
			places: "change",
			before: add(hosts...),
			cause:  remove(hosts...),
			fix:    add(hosts...),
		},
		{text: "signs, expire ", places: "change show health file", cause: add(soon...), fix: add(signedAddress(13, 20*day)...)},
		{text: "signs, have expired", places: "change show health file", cause: add(expired...), fix: add(signedAddress(13, 20*day)...)},
		{text: "is signed with SHA-1", places: "change show health file", cause: add(weak...), fix: remove(weak[2])},
		{text: "DS records of kid.z.test use SHA-1 or GOST", places: "change show health file", cause: add(ds), fix: remove(ds)},
	}

	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			s := newFindingSite(t)
			if tt.before != nil {
				s.Must(tt.before...)
			}
			s.scan()
			assert.Empty(t, s.health()+s.shown(diagnose.InZone), "before the change")

			applied, dry := s.change(t.Context(), record.Change{Ops: tt.cause})
			s.scan()
			for place, got := range map[string]string{
				"change": applied.Reason, "show": s.shown(diagnose.InZone), "health": s.health(), "file": s.shown(diagnose.InFile),
			} {
				assert.Equal(t, strings.Contains(tt.places, place), strings.Contains(got, tt.text), "%s shows %q", place, got)
			}

			next, _ := s.change(t.Context(), record.Change{Ops: add("next.z.test. 60 NS ns.example.net.")})
			assert.Equal(t, applied.Reason, dry.Reason, "the dry run")
			assert.Empty(t, next.Reason)

			fixed, _ := s.change(t.Context(), record.Change{Ops: tt.fix})
			assert.Empty(t, fixed.Reason+s.health()+s.shown(diagnose.InZone), "after the fix, and before another scan")
		})
	}
}

func TestWarningsAboutWholeZones(t *testing.T) {
	apex := record.MustName("z.test.")
	kid := record.MustName("kid.z.test.")
	soa := storetest.Add(t, "test. 60 SOA ns. h. 1 1 1 1 1")[0].Data[0]
	create := func(apex record.Name) record.Op {
		return record.Op{Kind: record.OpZoneCreate, Name: apex, Data: [][]byte{soa, []byte(kid)}}
	}
	primaries := func(text string) record.Op {
		return record.Op{Kind: record.OpZoneSetting, Name: apex, Type: record.ZoneSecondary, Data: [][]byte{[]byte(text)}}
	}

	tests := map[string]struct {
		before []record.Op
		op     record.Op
		want   string // the code and the zone
	}{
		"a child zone":   {before: nil, op: create(record.MustName("eu.z.test.")), want: "records_hidden z.test."},
		"an unused name": {before: nil, op: create(record.MustName("us.z.test.")), want: ""},
		"a delegated zone": {
			before: []record.Op{create(kid)},
			op:     record.Op{Kind: record.OpZoneDelete, Name: kid},
			want:   "delegation_remains z.test.",
		},
		"a zone without parent": {before: nil, op: record.Op{Kind: record.OpZoneDelete, Name: apex}, want: ""},
		"the first primaries":   {before: nil, op: primaries("192.0.2.1"), want: "becomes_secondary z.test."},
		"other primaries":       {before: []record.Op{primaries("192.0.2.1")}, op: primaries("192.0.2.2"), want: ""},
	}

	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			s := newFindingSite(t)
			ctx := operator.WithWarnings(t.Context())
			if tt.before != nil {
				s.Must(tt.before...)
			}

			s.change(ctx, record.Change{Ops: []record.Op{tt.op}})

			var got []string
			texts, _ := operator.WarningsOf(ctx).Texts()
			for _, text := range texts {
				topic := operator.WarningsOf(ctx).TopicOf(text)
				got = append(got, topic.Code+" "+topic.Zone)
			}
			assert.Equal(t, tt.want, strings.Join(got, ", "))
		})
	}
}

func TestNewGlueIsNotHidden(t *testing.T) {
	for _, line := range []string{"ns.kid.z.test. 60 AAAA 2001:db8::1", "other.kid.z.test. 60 AAAA 2001:db8::1"} {
		res, _ := newFindingSite(t).change(t.Context(), record.Change{Ops: storetest.Add(t, line)})
		assert.Empty(t, res.Reason, "%s: got the warning %q, want none", line, res.Reason)
	}
}

func TestNoteNamesOnlyWhatConcernsItsOpAndCaller(t *testing.T) {
	ops := storetest.Add(t, "a.z.test. 60 A 192.0.2.1", "eu.z.test. 60 NS ns.example.net.")
	ctx := operator.WithCaller(t.Context(), operator.Caller{Role: callers.Rules})

	res, _ := newFindingSite(t).change(ctx, record.Change{Ops: ops, Independent: true})

	ofDelegation := res.ForOp(1, &ops[1]).Reason
	assert.Empty(t, res.ForOp(0, &ops[0]).Reason)
	assert.Contains(t, ofDelegation, "hidden")
	assert.NotContains(t, ofDelegation, "shop")
}

func TestSignaturesAgeWithoutAChange(t *testing.T) {
	s := newFindingSite(t)
	s.Must(storetest.Add(t, signedAddress(13, 10*24*time.Hour)...)...)
	s.scan()
	list := &s.collector.incompatible.findings
	for _, tt := range []struct {
		days int
		want string
	}{{6, "[]"}, {8, "signs, expire "}, {11, "signs, have expired"}} {
		now := time.Now().AddDate(0, 0, tt.days)
		list.examineDue(s.View(), now, func() bool { return false })
		list.publish()
		assert.Contains(t, fmt.Sprint(list.current(s.View(), now).First), tt.want, "after %d days", tt.days)
	}
}

func TestCutListsSayHowManyMoreThereAre(t *testing.T) {
	s := newFindingSite(t)
	for i := range 8 {
		s.LoadText(fmt.Sprintf("$ORIGIN z%d.test.\n$TTL 60\n@ SOA ns h 1 60 60 600 60\n@ NS ns\n@ NS ns1.z.test.\n", i))
	}
	s.scan()
	n := NodeStatus{Role: "leader", Left: map[string]string{"192.0.2.1": "n1"}}
	s.collector.Fill(&n)
	texts := Warnings(ClusterStatus{Nodes: []NodeStatus{Shorten(n)}}, time.Now())
	for code, more := range map[string]int{"former_name_server": 4, "zone_incomplete": 3} {
		want := fmt.Sprintf("%d more zones or names have the same problem", more)
		isCount := func(text string) bool { return strings.HasPrefix(text, want) && strings.Contains(text, code) }
		assert.True(t, slices.ContainsFunc(texts, isCount), "want %q in %q", want, texts)
	}
}

func TestOneOmittedProblemIsSingular(t *testing.T) {
	assert.Equal(t, "1 more zone or name has the same problem", describeOmitted(codeNamed("zone_incomplete"), 1))
	assert.Equal(t, "1 more pool has no healthy address", describeOmitted(codePoolDown, 1))
}
