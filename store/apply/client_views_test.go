package apply_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// clientViews returns the ops that create the views.
func clientViews(names ...string) (ops []record.Op) {
	for i, name := range names {
		ops = append(ops, record.SetSettingOp(record.SettingView+record.Setting(i), []byte(`{"name":"`+name+`"}`)))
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
	var tooMany []string
	for i := range store.MaxSetRecords + 1 {
		tooMany = append(tooMany, fmt.Sprintf("www.z.test.@office A 10.0.%d.%d", i/256, i%256))
	}

	tests := []struct {
		rule       string
		ops        []record.Op
		wantReason string
	}{
		{
			rule:       "an unknown view",
			ops:        storetest.Add(t, "www.z.test.@offce A 10.0.0.1"),
			wantReason: `unknown view "offce"; create it first: eider view set offce PREFIX`,
		},
		{
			rule:       "a CNAME next to another record",
			ops:        storetest.Add(t, "www.z.test.@office A 10.0.0.1", "www.z.test.@office CNAME a.test."),
			wantReason: "a CNAME and another record",
		},
		{
			rule:       "two CNAMEs",
			ops:        storetest.Add(t, "www.z.test.@office CNAME b.test.", "www.z.test.@office CNAME a.test."),
			wantReason: "a CNAME and another record",
		},
		{
			rule:       "an address next to a POOL",
			ops:        storetest.Add(t, "www.z.test.@office POOL 10.0.0.1", "www.z.test.@office A 10.0.0.1"),
			wantReason: "a POOL or ALIAS and other addresses",
		},
		{rule: "more records than an RRset can have", ops: storetest.Add(t, tooMany...), wantReason: "at most 1000 are allowed"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(viewedZone)
			s.Must(clientViews("office")...)

			res := applyChange(s, tt.ops...)

			assert.Equal(t, record.Refused, res.Status)
			assert.Contains(t, res.Reason, tt.wantReason)
		})
	}
}

// TestRecordsOfViews checks the effect of ops on VIEW records, as a zone file shows them.
func TestRecordsOfViews(t *testing.T) {
	replace := func(line string) record.Op { return storetest.Op(t, record.OpReplaceRRset, line) }
	remove := func(line string) record.Op {
		target, err := zonefile.ParseTarget(line)
		require.NoError(t, err)
		return record.RemoveOp("", target.Name, target.Type, target.Data)
	}

	tests := []struct {
		rule string
		op   record.Op
		want string
	}{
		{
			rule: "one more",
			op:   storetest.Add(t, "www.z.test.@office 60 A 10.0.0.3")[0],
			want: "home 60 A 10.1.0.1, office 60 A 10.0.0.1, office 60 A 10.0.0.2, office 60 A 10.0.0.3, office 60 MX 5 a.",
		},
		{
			rule: "another record with another TTL changes that of its view and type",
			op:   storetest.Add(t, "www.z.test.@office 30 A 10.0.0.2")[0],
			want: "home 60 A 10.1.0.1, office 30 A 10.0.0.1, office 30 A 10.0.0.2, office 60 MX 5 a.",
		},
		{
			rule: "replaces those of its view and type",
			op:   replace("www.z.test.@office 60 A 10.0.0.9"),
			want: "home 60 A 10.1.0.1, office 60 A 10.0.0.9, office 60 MX 5 a.",
		},
		{
			rule: "one less",
			op:   remove("www.z.test.@office A 10.0.0.1"),
			want: "home 60 A 10.1.0.1, office 60 A 10.0.0.2, office 60 MX 5 a.",
		},
		{rule: "all of a type", op: remove("www.z.test.@office A"), want: "home 60 A 10.1.0.1, office 60 MX 5 a."},
		{rule: "all of a view", op: remove("www.z.test.@office"), want: "home 60 A 10.1.0.1"},
		{
			rule: "a missing record",
			op:   remove("www.z.test.@home MX"),
			want: "home 60 A 10.1.0.1, office 60 A 10.0.0.1, office 60 A 10.0.0.2, office 60 MX 5 a.",
		},
		{rule: "all of the name", op: record.RemoveNameOp("", name("www.z.test.")), want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(viewedZone)
			s.Must(clientViews("office", "home")...)
			s.Must(storetest.Add(t, "www.z.test.@office 60 A 10.0.0.1", "www.z.test.@office 60 A 10.0.0.2",
				"www.z.test.@office 60 MX 5 a.", "www.z.test.@home 60 A 10.1.0.1")...)

			s.Apply(record.Change{Ops: []record.Op{tt.op}})

			v := s.View()
			defer v.Close()
			var got []string
			for _, d := range v.InViews() {
				got = append(got, zonefile.FormatRData(record.TypeView, d))
			}
			assert.Equal(t, tt.want, strings.Join(got, ", "))
		})
	}
}

func TestResultDescribesTheExistingRRset(t *testing.T) {
	missing := record.InView{View: "office", Type: record.TypeAAAA, TTL: 5}
	pool := storetest.Op(t, record.OpReplaceRRset, "pool.z.test. 3600 POOL 192.0.2.2")
	pool.Flags = record.OpKeepTTL
	tests := []struct {
		rule string
		op   record.Op
		want record.Status
	}{
		{
			rule: "a TTL for a type that the view lacks",
			op:   record.AddOp("", name("www.z.test."), record.TypeView, 0, missing.RDataOf()),
			want: record.NotFound,
		},
		{rule: "a pool that keeps its short TTL", op: pool, want: record.OK},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(viewedZone)
			s.Must(clientViews("office")...)
			s.Must(storetest.Add(t, "www.z.test.@office 60 A 10.0.0.1", "pool.z.test. 60 POOL 192.0.2.1")...)

			res := applyChange(s, tt.op)

			assert.Equal(t, tt.want, res.Status, res.Reason)
			assert.Empty(t, res.Reason)
		})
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
				s.Apply(record.Change{Ops: []record.Op{{Kind: kind, Name: apex}}})
				op = record.UndeleteZoneOp(apex, 0)
			}

			s.Apply(record.Change{Ops: []record.Op{op}})
		}

		checkViewRRsets(rt, s.Store)

		require.NoError(rt, s.Checkpoint(store.LogPosition{}))
		file, err := os.ReadFile(s.Path)
		require.NoError(rt, err)
		path := filepath.Join(t.TempDir(), "copy")
		require.NoError(rt, os.WriteFile(path, file, 0o600))

		reopened := storetest.Reopen(t, path)
		checkViewRRsets(rt, reopened)
		require.NoError(rt, reopened.Close())
	})
}

// checkViewRRsets compares the RRsets that are served in each view with the VIEW records.
func checkViewRRsets(t *rapid.T, s *store.Store) {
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
			wantInView := want[owner+"@"+view]
			slices.Sort(wantInView)
			require.Equal(t, wantInView, got, "%s@%s", owner, view)
		}
	}

	v.EachSet(zone.ID, func(_ []byte, kind record.Type, _ record.Set) bool {
		require.False(t, kind.Local(), "clients without a view get %v", kind)
		return true
	})
}
