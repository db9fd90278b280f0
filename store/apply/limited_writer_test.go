package apply_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const limitedID = "key:k"

// applyGranted applies ops of a limited writer, all with the same grant.
func applyGranted(s *storetest.Store, w record.Writer, grant record.Grant, ops []record.Op) record.Result {
	c := record.Change{Ops: ops}
	w.Limited = true
	w.Grants = record.EncodeGrants(slices.Repeat([]record.Grant{grant}, len(ops)))
	c.SetWriter(w)
	return s.Apply(c)[0]
}

// openSharedZone returns a zone in which others have joined the name "h" of the limited writer, and
// the writer has joined their name "j".
func openSharedZone(t *testing.T) *storetest.Store {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	w := record.Writer{ID: limitedID, Start: 1000}
	applyGranted(s, w, record.Grant{}, ownerOps(t, "add h 60 A 192.0.2.1; add h 60 DHCID AAIB"))
	applyAs(s, record.Writer{}, ownerOps(t, `add h 60 TXT admin; add j 60 TXT admin; add c 60 CNAME x.test.; add p 60 POOL 192.0.2.7; `+
		`add a-left 60 TXT heritage=external-dns`))
	applyGranted(s, w, record.Grant{Shared: true}, ownerOps(t, "add j 60 TXT own"))
	return s
}

func TestLimitedWritersChangeANameCompletelyOrNotAtAll(t *testing.T) {
	type records = map[string]ownedRecord
	own := ownedRecord{ttl: 60, owner: limitedID}
	leased := ownedRecord{ttl: 60, owner: limitedID, expires: 2100}
	none := record.Grant{}
	shared := record.Grant{Shared: true}
	expires := record.Grant{Leases: []record.LeaseLimit{{Seconds: 100}}}
	const address, dhcid, free, marker = "h A 192.0.2.1", "h DHCID aaib", "; add n 60 A 192.0.2.9", " 60 TXT heritage=external-dns"
	added := records{"n A 192.0.2.9": own}

	tests := []struct {
		rule     string
		grant    record.Grant
		steps    string
		conflict bool
		want     records // the differences; zero: removed
	}{
		{
			rule:  "it keeps using its name",
			grant: none,
			steps: "clear h A; add h 60 AAAA ::1",
			want:  records{address: {}, "h AAAA ::1": own},
		},
		{
			rule:  "it does not see the RRsets of others there",
			grant: none,
			steps: "clear h TXT; add h 60 AAAA ::1",
			want:  records{"h AAAA ::1": own},
		},
		{rule: "it joins no RRset", grant: none, steps: "clear h A; add h 60 TXT x" + free, conflict: true, want: added},
		{
			rule:     "a CNAME does not replace its address next to others",
			grant:    none,
			steps:    "clear h A; clear h DHCID; add h 60 CNAME x.test.",
			conflict: true,
		},
		{rule: "it does not delegate a name with records of others", grant: none, steps: "add h 60 NS ns.test.", conflict: true},
		{rule: "it does not hide names of others", grant: shared, steps: "add ent 60 NS ns.test.", conflict: true},
		{rule: "it removes only its part of a name", grant: none, steps: "clear h", want: records{address: {}, dhcid: {}}},
		{
			rule:     "deleting nothing is not applied",
			grant:    none,
			steps:    "clear www TXT; add www 60 TXT x; clear other A",
			conflict: true,
		},
		{
			rule:     "adding an existing record is not applied",
			grant:    none,
			steps:    "add h 60 A 192.0.2.1; add www 60 TXT x",
			conflict: true,
		},
		{rule: "it uses the apex", grant: none, steps: "add @ 60 TXT x", want: records{`example.org. TXT "x"`: own}},
		{rule: "the apex is one name", grant: none, steps: "add @ 60 TXT x; add @ 60 NS ns.test.", conflict: true},
		{
			rule:     "a denied type skips its name",
			grant:    record.Grant{Denied: true},
			steps:    "replace n 60 ALIAS x.test.",
			conflict: true,
		},

		{
			rule:     "a marker is skipped with its record",
			grant:    none,
			steps:    "add a-www" + marker + "; add www 60 A 192.0.2.9" + free,
			conflict: true,
			want:     added,
		},
		{rule: "a marker is skipped after its record", grant: none, steps: "add a-www" + marker, conflict: true},
		{
			rule:     "a record is skipped with its marker",
			grant:    none,
			steps:    "add left 60 A 192.0.2.9; add a-left" + marker + ",b",
			conflict: true,
		},
		{
			rule:     "other text is no marker",
			grant:    none,
			steps:    "add a-www 60 TXT x; add www 60 A 192.0.2.9",
			conflict: true,
			want:     records{`a-www TXT "x"`: own},
		},

		{rule: "it shares a name", grant: shared, steps: "add www 60 TXT x", want: records{`www TXT "x"`: own}},
		{
			rule:  "it shares an RRset and keeps its TTL",
			grant: shared,
			steps: "clear h TXT; add h 99 TXT x",
			want:  records{`h TXT "x"`: own},
		},
		{rule: "it replaces its part", grant: shared, steps: "replace j 99 TXT x", want: records{`j TXT "own"`: {}, `j TXT "x"`: own}},
		{rule: "it repeats a record, and adopts nothing", grant: shared, steps: "add j 99 TXT admin", want: records{}},
		{rule: "it repeats a CNAME", grant: shared, steps: "add c 60 CNAME x.test.", want: records{}},
		{
			rule: "it replaces its part by a record of others", grant: shared, steps: "replace j 60 TXT admin",
			want: records{`j TXT "own"`: {}},
		},
		{rule: "it repeats no record without sharing", grant: none, steps: "add j 60 TXT admin", conflict: true},
		{rule: "it removes no record of others", grant: shared, steps: "remove j TXT admin", conflict: true},
		{rule: "it adds no NS", grant: shared, steps: "add j 60 NS ns.test.", conflict: true},
		{rule: "it adds no DNAME", grant: shared, steps: "add j 60 DNAME x.test.", conflict: true},
		{rule: "it adds no DS", grant: shared, steps: "add j 60 DS 1 13 2 " + strings.Repeat("00", 32), conflict: true},
		{rule: "it adds no POOL", grant: shared, steps: "add j 60 POOL 192.0.2.9", conflict: true},
		{rule: "it adds no keys to the apex", grant: shared, steps: "add @ 60 CDNSKEY 0 3 0 AA==", conflict: true},
		{rule: "a CNAME of others is a conflict", grant: shared, steps: "add c 60 TXT x" + free, conflict: true, want: added},
		{rule: "a POOL of others is a conflict", grant: shared, steps: "add p 60 A 192.0.2.9" + free, conflict: true, want: added},
		{rule: "a shared record gives no right to the name", grant: none, steps: "add j 60 A 192.0.2.9", conflict: true},
		{rule: "nor to its RRset", grant: none, steps: "add j 60 TXT x", conflict: true},
		{rule: "it can still be removed", grant: none, steps: "clear j TXT", want: records{`j TXT "own"`: {}}},

		{rule: "a rule imposes a lease", grant: expires, steps: "add n 60 A 192.0.2.9", want: records{"n A 192.0.2.9": leased}},
		{
			rule:  "an update renews its whole name",
			grant: expires,
			steps: "add h 60 A 192.0.2.1",
			want:  records{address: leased, dhcid: leased},
		},
		{rule: "so does a removal", grant: expires, steps: "clear h A", want: records{address: {}, dhcid: leased}},
		{rule: "a conflict renews nothing", grant: expires, steps: "add h 60 A 192.0.2.1; add h 60 TXT x", conflict: true},
		{
			rule:  "other types stay permanent",
			grant: record.Grant{Leases: []record.LeaseLimit{{Type: record.TypeA, Seconds: 100}}},
			steps: "add h 60 A 192.0.2.1",
			want:  records{address: leased},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := openSharedZone(t)
			want := ownedRecords(t, s)
			maps.Copy(want, tt.want)
			maps.DeleteFunc(want, func(_ string, r ownedRecord) bool { return r == ownedRecord{} })

			res := applyGranted(s, record.Writer{ID: limitedID, Start: 2000}, tt.grant, ownerOps(t, tt.steps))

			assert.Equal(t, tt.conflict, res.HasConflict())
			assert.Equal(t, tt.want == nil, res.Status == record.Refused)
			assert.Equal(t, want, ownedRecords(t, s))
		})
	}
}

func TestLimitedWritersKeepTheirCNAMENextToAView(t *testing.T) {
	s := openSharedZone(t)
	w := record.Writer{ID: limitedID}
	applyGranted(s, w, record.Grant{}, ownerOps(t, "add own 60 CNAME x.test."))
	s.Apply(record.Change{Ops: clientViews("office")})
	inView := record.InView{View: "office", Type: record.TypeA, TTL: 60, RData: []byte{192, 0, 2, 1}}

	for name, wantConflict := range map[string]bool{"own": false, "taken": true} {
		ops := ownerOps(t, "replace "+name+" 60 CNAME y.test.")
		view := record.AddOp("", ops[0].Name, record.TypeView, 60, inView.RDataOf())
		require.Equal(t, record.OK, applyChange(s, view).Status, "adding the record of the view")
		assert.Equal(t, wantConflict, applyGranted(s, w, record.Grant{}, ops).Status != record.OK, name)
	}
}

func TestLimitedWritersCannotRemoveTheAddressesOfTheirPool(t *testing.T) {
	s := openSharedZone(t)
	w := record.Writer{ID: limitedID}
	applyGranted(s, w, record.Grant{}, ownerOps(t, "add own 60 POOL 192.0.2.8"))

	for _, others := range []string{"add other 60 TXT admin", "add own 60 TXT admin"} {
		applyAs(s, record.Writer{}, ownerOps(t, others))
		assert.Equal(t, record.Refused, applyGranted(s, w, record.Grant{}, ownerOps(t, "clear own A")).Status, "after %q", others)
	}
}

func TestLimitedWritersKeepTheTTLOfDisabledRecords(t *testing.T) {
	s := openSharedZone(t)
	add := ownerOps(t, "add off 999 A 192.0.2.2")
	commentOp, err := record.AnnotateOp("", add[0].Name, record.TypeA, 30, nil, [][]byte{{192, 0, 2, 1}})
	require.NoError(t, err)
	s.Must(commentOp)

	applyGranted(s, record.Writer{ID: limitedID}, record.Grant{Shared: true}, add)

	v := s.View()
	defer v.Close()
	z, _ := v.ZoneOf(commentOp.Name)
	set := v.Get(z.ID, commentOp.Name.Key(), record.TypeA)
	require.NotNil(t, set)
	assert.EqualValues(t, 30, set.TTL())
}

func TestRulesLimitRequestedLeases(t *testing.T) {
	s := openSharedZone(t)
	grant := record.Grant{Leases: []record.LeaseLimit{{Seconds: 100}}}
	steps := []struct {
		name           string
		requested      uint32
		address, dhcid int64
	}{
		{name: "a longer lease is cut", requested: 500, address: 2100, dhcid: 2100},
		{name: "a shorter lease only applies to the added record", requested: 30, address: 2030, dhcid: 2100},
	}

	for _, step := range steps {
		applyGranted(s, record.Writer{ID: limitedID, Start: 2000, Lease: step.requested}, grant, ownerOps(t, "add h 60 A 192.0.2.1"))

		got := ownedRecords(t, s)
		assert.Equal(t, step.address, got["h A 192.0.2.1"].expires, step.name)
		assert.Equal(t, step.dhcid, got["h DHCID aaib"].expires, step.name)
	}
}

func TestLimitedWritersLeaveCommentsOfOthers(t *testing.T) {
	apex := name(ownedApex)
	host := name("h." + ownedApex)
	standby := []byte{192, 0, 2, 50}
	commentOp := func(comments ...record.Comment) record.Op {
		op, _ := record.AnnotateOp(apex, host, record.TypeA, 90, append([]record.Comment{}, comments...), nil)
		return op
	}

	withDisabled := func(steps string) record.Op {
		op := ownerOps(t, steps)[0]
		op.Flags = record.OpAnnotated
		return op
	}

	tests := []struct {
		name     string
		op       record.Op
		conflict bool
	}{
		{name: "replace the RRset", op: withDisabled("replace h 60 A 192.0.2.2"), conflict: false},
		{name: "clear the RRset", op: withDisabled("clear h A"), conflict: false},
		{name: "remove the disabled record", op: withDisabled("remove h 60 A 192.0.2.50"), conflict: false},
		{name: "enable the disabled record", op: withDisabled("add h 60 A 192.0.2.50"), conflict: true},
		{name: "remove the comments", op: commentOp(), conflict: false},
		{name: "replace the comments", op: commentOp(record.Comment{Text: "own"}), conflict: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := openSharedZone(t)
			disable := commentOp(record.Comment{Text: "standby"})
			disable.Data = append(disable.Data, standby)
			s.Must(disable)

			res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{}, []record.Op{tt.op})

			v := s.View()
			defer v.Close()
			got := v.AnnotationOf(apex, host, record.TypeA)
			assert.Equal(t, tt.conflict, res.HasConflict())
			assert.Len(t, got.Disabled, 1)
			require.Len(t, got.Comments, 1)
			assert.Equal(t, "standby", got.Comments[0].Text)
		})
	}
}

func TestUpdatesOfLimitedWritersReachTheirDisabledRecords(t *testing.T) {
	apex := name(ownedApex)
	host := name("h." + ownedApex)
	own := []byte{192, 0, 2, 1}
	standby := []byte{192, 0, 2, 50}

	tests := []struct {
		steps    string
		disabled [][]byte
	}{
		{steps: "remove h 60 A 192.0.2.1", disabled: [][]byte{standby}},
		{steps: "clear h A", disabled: [][]byte{standby}},
		{steps: "clear h", disabled: [][]byte{standby}},
		{steps: "add h 60 A 192.0.2.1", disabled: [][]byte{standby}},
		{steps: "clear h A; add h 60 A 192.0.2.1", disabled: [][]byte{standby}},
		{steps: "remove h 60 A 192.0.2.2", disabled: [][]byte{own, standby}},
		{steps: "remove h 60 A 192.0.2.50", disabled: [][]byte{own, standby}},
		{steps: "clear h DHCID", disabled: [][]byte{own, standby}},
	}

	for _, tt := range tests {
		t.Run(tt.steps, func(t *testing.T) {
			s := openSharedZone(t)
			disable, _ := record.AnnotateOp(apex, host, record.TypeA, 60, nil, [][]byte{own, standby})
			s.Apply(record.Change{Ops: append(ownerOps(t, "clear h A"), disable, record.OverrideAllOp())})
			ops := ownerOps(t, tt.steps)
			for i := range ops {
				ops[i].Flags = record.OpUpdate
			}

			res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{}, ops)

			v := s.View()
			defer v.Close()
			assert.False(t, res.HasConflict())
			assert.Equal(t, tt.disabled, v.AnnotationOf(apex, host, record.TypeA).Disabled)
			if strings.Contains(tt.steps, "add") {
				assert.EqualValues(t, limitedID, ownedRecords(t, s)["h A 192.0.2.1"].owner)
			}
		})
	}
}

func TestLimitedWritersRemoveAddressesNextToAPoolOfOthers(t *testing.T) {
	apex := name(ownedApex)
	host := name("h." + ownedApex)
	tests := []struct {
		steps    string
		flags    uint8
		disabled int
	}{
		{steps: "clear h A", flags: 0, disabled: 1},
		{steps: "remove h 60 A 192.0.2.1", flags: 0, disabled: 1},
		{steps: "clear h A", flags: record.OpAnnotated, disabled: 0},
		{steps: "clear h A", flags: record.OpUpdate, disabled: 0},
		{steps: "clear h", flags: 0, disabled: 1},
		{steps: "clear h", flags: record.OpUpdate, disabled: 0},
	}

	for _, tt := range tests {
		t.Run(fmt.Sprintf("%s with flags %d", tt.steps, tt.flags), func(t *testing.T) {
			s := openSharedZone(t)
			disable, _ := record.AnnotateOp(apex, host, record.TypeA, 60, nil, [][]byte{{192, 0, 2, 1}})
			s.Apply(record.Change{Ops: append(ownerOps(t, "clear h A"), disable, record.OverrideAllOp())})
			s.Must(ownerOps(t, "add h 60 POOL 192.0.2.7")...)
			ops := ownerOps(t, tt.steps)
			ops[0].Flags = tt.flags

			res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{}, ops)

			v := s.View()
			defer v.Close()
			assert.NotEqual(t, record.Refused, res.Status, res.Reason)
			assert.Len(t, v.AnnotationOf(apex, host, record.TypeA).Disabled, tt.disabled)
		})
	}
}

func TestConflictsAreListedUntilTheyAreResolved(t *testing.T) {
	s := openSharedZone(t)
	assertConflicts := func(after string, now time.Duration, want string) {
		t.Helper()
		v := s.View()
		defer v.Close()

		var got []string
		for c := range v.Conflicts(time.Unix(0, 0).Add(now)) {
			got = append(got, strings.TrimSuffix(c.Name.String(), "."+ownedApex))
		}
		assert.Equal(t, want, strings.Join(got, " "), "after %s", after)
	}

	w := record.Writer{ID: limitedID}
	applyGranted(s, w, record.Grant{}, ownerOps(t, "add www 60 TXT x; add c 60 A 192.0.2.9; add p 60 TXT x"))
	assertConflicts("a refusal", 0, "c p www")
	assertConflicts("a day", record.ConflictRetention+time.Hour, "")

	s.Must(ownerOps(t, "clear c")...)
	assertConflicts("removing the records of others", 0, "p www")

	applyAs(s, record.Writer{ID: limitedID, Reassign: true}, ownerOps(t, "add p 60 POOL 192.0.2.7"))
	assertConflicts("giving them to the writer", 0, "www")

	applyGranted(s, w, record.Grant{Shared: true}, ownerOps(t, "add www 60 TXT x"))
	assertConflicts("sharing the name", 0, "")
}

func TestConflictsNameARemedyThatWorks(t *testing.T) {
	comment, _ := record.AnnotateOp(name(ownedApex), name("j."+ownedApex), record.TypeTXT, 0, []record.Comment{{Text: "x"}}, nil)
	tests := []struct {
		rule   string
		ops    []record.Op
		detail record.ConflictDetail
		advice string
	}{
		{rule: "a name can be shared", ops: ownerOps(t, "add www 60 TXT x"), detail: record.DetailShareable, advice: "use another name"},
		{
			rule:   "not by a delegation",
			ops:    ownerOps(t, "add www 60 NS ns.test."),
			detail: record.DetailExclusive,
			advice: "use another name",
		},
		{rule: "not with a CNAME", ops: ownerOps(t, "add c 60 TXT x"), detail: record.DetailExclusive, advice: "use another name"},
		{rule: "a comment", ops: []record.Op{comment}, detail: record.DetailComment, advice: "leave out the comments"},
		{rule: "an equal record", ops: ownerOps(t, "replace j 60 TXT admin"), detail: record.DetailRecord, advice: "leave out that record"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := openSharedZone(t)

			res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{}, tt.ops)

			v := s.View()
			defer v.Close()
			conflicts := slices.Collect(v.Conflicts(time.Unix(0, 0)))
			require.Len(t, conflicts, 1)
			assert.Equal(t, tt.detail, conflicts[0].Detail)
			assert.Contains(t, res.Reason, tt.advice)
		})
	}
}

// Whatever their grants, limited writers leave the records of others as they are, and a name with a
// conflict, too.
func TestLimitedWritersNeverChangeOthers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 52))
	pick := func(list ...string) string { return list[rng.IntN(len(list))] }
	s := openSharedZone(t)
	for i := range 1000 {
		host := pick("a", "b", "c.b", "h")
		var steps []string
		for range 1 + rng.IntN(3) {
			data := pick("A 192.0.2.1", "A 192.0.2.2", "MX 1 m.test.", "MX 1 M.test.", "TXT x", "CNAME c.test.",
				"NS ns.test.", "POOL 192.0.2.3")
			line := host + pick(" 60 ", " 90 ") + data
			rrset := host + " " + strings.Fields(data)[0]
			steps = append(steps, pick("add "+line, "add "+line, "replace "+line, "remove "+line, "clear "+rrset, "clear "+host))
		}

		ops := ownerOps(t, strings.Join(steps, ";"))
		id := record.OwnerID(pick("", "key:a", "key:b"))
		if id == "" {
			s.Apply(record.Change{Ops: append(ops, record.OverrideAllOp())})
			continue
		}

		grant := record.Grant{Shared: rng.IntN(2) == 0, Leases: []record.LeaseLimit{{Seconds: 100}}[:rng.IntN(2)]}
		before := ownedRecords(t, s)
		res := applyGranted(s, record.Writer{ID: id, Start: int64(1000 + i)}, grant, ops)
		after := ownedRecords(t, s)

		isOwn := func(key string, r ownedRecord) bool { return !res.HasConflict() && r.owner == id }
		for _, state := range []map[string]ownedRecord{before, after} {
			if pool, ok := state[fmt.Sprint(host, " POOL 192.0.2.3")]; ok && pool.owner == id {
				delete(state, host+" A 192.0.2.3")
			}
			maps.DeleteFunc(state, isOwn)
		}
		require.Equal(t, before, after, "step %d", i)
		require.NotEqual(t, record.CauseGuard, res.Cause, "step %d", i)
	}
}
