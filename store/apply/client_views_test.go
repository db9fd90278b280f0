package apply_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// clientViews returns the ops that create the views.
func clientViews(names ...string) (ops []record.Op) {
	for i, name := range names {
		ops = append(ops, record.Op{
			Kind: record.OpSetting,
			Type: record.SettingView + record.Setting(i),
			Data: [][]byte{[]byte(`{"name":"` + name + `"}`)},
		})
	}
	return ops
}

const viewedZone = `$ORIGIN z.test.
$TTL 60
@ SOA ns admin 1 3600 600 86400 60
@ NS ns
ns A 192.0.2.53
www A 192.0.2.1
`

func TestWhatViewsRefuse(t *testing.T) {
	var many []string
	for i := range store.MaxSetRecords + 1 {
		many = append(many, fmt.Sprintf("www.z.test.@office A 10.0.%d.%d", i/256, i%256))
	}
	for _, tt := range []struct {
		rule string
		ops  []record.Op
		says string
	}{
		{
			"an unknown view", storetest.Add(t, "www.z.test.@offce A 10.0.0.1"),
			`unknown view "offce"; create it first: eider view set offce PREFIX`,
		},
		{
			"a CNAME next to another record",
			storetest.Add(t, "www.z.test.@office A 10.0.0.1", "www.z.test.@office CNAME a.test."), "a CNAME and another record",
		},
		{
			"two CNAMEs", storetest.Add(t, "www.z.test.@office CNAME b.test.", "www.z.test.@office CNAME a.test."),
			"a CNAME and another record",
		},
		{
			"an address next to a POOL",
			storetest.Add(t, "www.z.test.@office POOL 10.0.0.1", "www.z.test.@office A 10.0.0.1"), "a POOL or ALIAS and other addresses",
		},
		{"more records than an RRset can have", storetest.Add(t, many...), "at most 1000 are allowed"},
	} {
		s := storetest.New(t)
		s.LoadText(viewedZone)
		s.Must(clientViews("office")...)
		res := s.Apply(record.Change{Ops: tt.ops})[0]
		if res.Status != record.Refused || !strings.Contains(res.Reason, tt.says) {
			t.Errorf("%s: got %v %q, which does not say %q", tt.rule, res.Status, res.Reason, tt.says)
		}
	}
}

// TestRecordsOfViews checks the effect of ops on VIEW records, as a zone file shows them.
func TestRecordsOfViews(t *testing.T) {
	replace := func(line string) record.Op { return storetest.Op(t, record.OpReplaceRRset, line) }
	remove := func(line string) record.Op {
		target, err := zonefile.ParseTarget(line)
		if err != nil {
			t.Fatal(err)
		}
		return record.Op{Kind: record.OpRemove, Owner: target.Owner, Type: target.Type, Data: [][]byte{target.Data}}
	}
	for _, tt := range []struct {
		rule string
		op   record.Op
		want string
	}{
		{
			"one more", storetest.Add(t, "www.z.test.@office 60 A 10.0.0.3")[0],
			"home 60 A 10.1.0.1, office 60 A 10.0.0.1, office 60 A 10.0.0.2, office 60 A 10.0.0.3, office 60 MX 5 a.",
		},
		{
			"another record with another TTL changes that of its view and type", storetest.Add(t, "www.z.test.@office 30 A 10.0.0.2")[0],
			"home 60 A 10.1.0.1, office 30 A 10.0.0.1, office 30 A 10.0.0.2, office 60 MX 5 a.",
		},
		{
			"replaces those of its view and type", replace("www.z.test.@office 60 A 10.0.0.9"),
			"home 60 A 10.1.0.1, office 60 A 10.0.0.9, office 60 MX 5 a.",
		},
		{"one less", remove("www.z.test.@office A 10.0.0.1"), "home 60 A 10.1.0.1, office 60 A 10.0.0.2, office 60 MX 5 a."},
		{"all of a type", remove("www.z.test.@office A"), "home 60 A 10.1.0.1, office 60 MX 5 a."},
		{"all of a view", remove("www.z.test.@office"), "home 60 A 10.1.0.1"},
		{
			"a missing record", remove("www.z.test.@home MX"),
			"home 60 A 10.1.0.1, office 60 A 10.0.0.1, office 60 A 10.0.0.2, office 60 MX 5 a.",
		},
		{"all of the name", record.Op{Kind: record.OpRemoveName, Owner: name("www.z.test.")}, ""},
	} {
		s := storetest.New(t)
		s.LoadText(viewedZone)
		s.Must(clientViews("office", "home")...)
		s.Must(storetest.Add(t, "www.z.test.@office 60 A 10.0.0.1", "www.z.test.@office 60 A 10.0.0.2",
			"www.z.test.@office 60 MX 5 a.", "www.z.test.@home 60 A 10.1.0.1")...)
		s.Apply(record.Change{Ops: []record.Op{tt.op}})
		v := s.View()
		var got []string
		for _, d := range v.InViews() {
			got = append(got, zonefile.FormatRData(record.TypeView, d))
		}
		if got := strings.Join(got, ", "); got != tt.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tt.rule, got, tt.want)
		}
		v.Close()
	}
}

func TestResultDescribesTheExistingRRset(t *testing.T) {
	missing := record.InView{View: "office", Type: record.TypeAAAA, TTL: 5}
	pool := storetest.Op(t, record.OpReplaceRRset, "pool.z.test. 3600 POOL 192.0.2.2")
	pool.Flags = record.OpKeepTTL
	for _, tt := range []struct {
		rule string
		op   record.Op
		want record.Status
	}{
		{
			"a TTL for a type that the view lacks",
			record.Op{Kind: record.OpAdd, Owner: name("www.z.test."), Type: record.TypeView, Data: [][]byte{missing.RDataOf()}},
			record.NotFound,
		},
		{"a pool that keeps its short TTL", pool, record.OK},
	} {
		s := storetest.New(t)
		s.LoadText(viewedZone)
		s.Must(clientViews("office")...)
		s.Must(storetest.Add(t, "www.z.test.@office 60 A 10.0.0.1", "pool.z.test. 60 POOL 192.0.2.1")...)
		res := s.Apply(record.Change{Ops: []record.Op{tt.op}})[0]
		if res.Status != tt.want || res.Reason != "" {
			t.Errorf("%s: got %v %q, want %v", tt.rule, res.Status, res.Reason, tt.want)
		}
	}
}

// After any change of a zone, clients of a view get the RRsets that follow from its VIEW records,
// and other clients get none of them.
func TestViewRRsetsMatchViewRecords(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := storetest.New(t)
		s.LoadText(viewedZone)
		s.Must(clientViews("office", "home")...)
		apex := name("z.test.")
		owners := []string{"z.test.", "www.z.test.", "a.b.z.test.", "*.w.z.test."}
		for range rapid.IntRange(1, 12).Draw(rt, "changes") {
			owner := rapid.SampledFrom(owners).Draw(rt, "owner")
			view := rapid.SampledFrom([]string{"office", "home"}).Draw(rt, "view")
			data := rapid.SampledFrom([]string{
				"A 10.0.0.1", "A 10.0.0.2", "TXT a", "POOL 10.0.0.4 2001:db8::1",
				"POOL 10.0.0.3*1 10.0.0.4*9 2001:db8::1*1", "NOTHING", "CNAME a.test.", "NS ns.test.",
			}).Draw(rt, "data")
			if owner[0] == '*' && data[0] == 'N' {
				data = "TXT b"
			}
			line := fmt.Sprintf("%s@%s %d %s", owner, view, rapid.IntRange(1, 3).Draw(rt, "ttl"), data)
			kind := rapid.SampledFrom([]record.OpKind{
				record.OpAdd, record.OpAdd, record.OpReplaceRRset, record.OpRemove, record.OpRemoveName, record.OpZoneDelete,
			}).Draw(rt, "kind")
			op := storetest.Op(t, kind, line)
			switch kind {
			case record.OpRemoveName:
				op.Type = 0
				op.Data = nil
				op.TTL = 0
			case record.OpZoneDelete:
				s.Apply(record.Change{Ops: []record.Op{{Kind: kind, Owner: apex}}})
				op = record.Op{Kind: record.OpZoneUndelete, Owner: apex}
			}
			s.Apply(record.Change{Ops: []record.Op{op}})
		}
		checkViewConflicts(rt, s.Store)
		if err := s.Fold(store.LogPosition{}); err != nil {
			rt.Fatal(err)
		}
		file, err := os.ReadFile(s.Path)
		if err != nil {
			rt.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "copy")
		if err := os.WriteFile(path, file, 0o600); err != nil {
			rt.Fatal(err)
		}
		again := storetest.Reopen(t, path)
		checkViewConflicts(rt, again)
		if err := again.Close(); err != nil {
			rt.Fatal(err)
		}
	})
}

func checkViewConflicts(t *rapid.T, s *store.Store) {
	v := s.View()
	defer v.Close()
	zone, ok := v.FindZone(name("z.test."))
	if !ok {
		return
	}
	want := map[string][]string{}
	for owner, d := range v.InViews() {
		in, _ := record.SplitInView(d)
		at := fmt.Sprint(owner.Lower(), "@", in.View)
		if in.Type == record.TypePool {
			want[at] = append(want[at], fmt.Sprint(in.TTL, " A 10.0.0.4"), fmt.Sprint(in.TTL, " AAAA 2001:db8::1"))
			continue
		}
		text := fmt.Sprint(in.TTL, " ", record.NothingText)
		if in.Type != record.Nothing {
			text = fmt.Sprint(in.TTL, " ", zonefile.TypeString(in.Type), " ", zonefile.FormatRData(in.Type, in.RData))
		}
		want[at] = append(want[at], text)
	}
	for _, owner := range []string{"z.test.", "www.z.test.", "a.b.z.test.", "*.w.z.test."} {
		for _, view := range []string{"office", "home"} {
			sets, _ := v.InView(zone.ID, name(owner).Key(), view, nil)
			var got []string
			for _, set := range sets {
				if set.Type == record.Nothing {
					got = append(got, fmt.Sprint(set.Set.TTL(), " ", record.NothingText))
				}
				for it := set.Set.Data(); it.Next(); {
					got = append(got,
						fmt.Sprint(set.Set.TTL(), " ", zonefile.TypeString(set.Type), " ", zonefile.FormatRData(set.Type, it.RData())))
				}
			}
			slices.Sort(got)
			at := want[owner+"@"+view]
			slices.Sort(at)
			if !slices.Equal(got, at) {
				t.Fatalf("%s@%s: a query finds %q, written is %q", owner, view, got, at)
			}
		}
	}
	v.EachSet(zone.ID, func(_ []byte, kind record.Type, _ record.Set) bool {
		if kind.Local() {
			t.Fatalf("clients without a view get %v", kind)
		}
		return true
	})
}
