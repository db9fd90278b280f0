package apply_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const limitedID = "key:k"

// applyGranted applies ops of a limited writer, all with the same grant.
func applyGranted(s *storetest.Store, w record.Writer, grant record.Grant, ops []record.Op) record.Result {
	c := record.Change{Ops: ops}
	w.Limited, w.Grants = true, record.EncodeGrants(slices.Repeat([]record.Grant{grant}, len(ops)))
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
	own := ownedRecord{60, limitedID, 0}
	leased := ownedRecord{60, limitedID, 2100}
	none := record.Grant{}
	shared := record.Grant{Shared: true}
	expires := record.Grant{Leases: []record.LeaseLimit{{Seconds: 100}}}
	const address, dhcid, free, marker = "h A 192.0.2.1", "h DHCID aaib", "; add n 60 A 192.0.2.9", " 60 TXT heritage=external-dns"
	added := records{"n A 192.0.2.9": own}
	for _, tt := range []struct {
		rule     string
		grant    record.Grant
		steps    string
		conflict bool
		want     records // the differences; zero: removed
	}{
		{"it keeps using its name", none, "clear h A; add h 60 AAAA ::1", false, records{address: {}, "h AAAA ::1": own}},
		{"it does not see the RRsets of others there", none, "clear h TXT; add h 60 AAAA ::1", false, records{"h AAAA ::1": own}},
		{"it joins no RRset", none, "clear h A; add h 60 TXT x" + free, true, added},
		{"a CNAME does not replace its address next to others", none, "clear h A; clear h DHCID; add h 60 CNAME x.test.", true, nil},
		{"it does not delegate a name with records of others", none, "add h 60 NS ns.test.", true, nil},
		{"it does not hide names of others", shared, "add ent 60 NS ns.test.", true, nil},
		{"it removes only its part of a name", none, "clear h", false, records{address: {}, dhcid: {}}},
		{"deleting nothing is not applied", none, "clear www TXT; add www 60 TXT x; clear other A", true, nil},
		{"adding an existing record is not applied", none, "add h 60 A 192.0.2.1; add www 60 TXT x", true, nil},
		{"it uses the apex", none, "add @ 60 TXT x", false, records{`example.org. TXT "x"`: own}},
		{"the apex is one name", none, "add @ 60 TXT x; add @ 60 NS ns.test.", true, nil},
		{"a denied type skips its name", record.Grant{Denied: true}, "replace n 60 ALIAS x.test.", true, nil},

		{"a marker is skipped with its record", none, "add a-www" + marker + "; add www 60 A 192.0.2.9" + free, true, added},
		{"a marker is skipped after its record", none, "add a-www" + marker, true, nil},
		{"a record is skipped with its marker", none, "add left 60 A 192.0.2.9; add a-left" + marker + ",b", true, nil},
		{"other text is no marker", none, "add a-www 60 TXT x; add www 60 A 192.0.2.9", true, records{`a-www TXT "x"`: own}},

		{"it shares a name", shared, "add www 60 TXT x", false, records{`www TXT "x"`: own}},
		{"it shares an RRset and keeps its TTL", shared, "clear h TXT; add h 99 TXT x", false, records{`h TXT "x"`: own}},
		{"it replaces its part", shared, "replace j 99 TXT x", false, records{`j TXT "own"`: {}, `j TXT "x"`: own}},
		{"it adopts nothing", shared, "add j 60 TXT admin", true, nil},
		{"it adds no NS", shared, "add j 60 NS ns.test.", true, nil},
		{"it adds no DNAME", shared, "add j 60 DNAME x.test.", true, nil},
		{"it adds no DS", shared, "add j 60 DS 1 13 2 " + strings.Repeat("00", 32), true, nil},
		{"it adds no POOL", shared, "add j 60 POOL 192.0.2.9", true, nil},
		{"it adds no keys to the apex", shared, "add @ 60 CDNSKEY 0 3 0 AA==", true, nil},
		{"a CNAME of others is a conflict", shared, "add c 60 TXT x" + free, true, added},
		{"a POOL of others is a conflict", shared, "add p 60 A 192.0.2.9" + free, true, added},
		{"a shared record gives no right to the name", none, "add j 60 A 192.0.2.9", true, nil},
		{"nor to its RRset", none, "add j 60 TXT x", true, nil},
		{"it can still be removed", none, "clear j TXT", false, records{`j TXT "own"`: {}}},

		{"a rule imposes a lease", expires, "add n 60 A 192.0.2.9", false, records{"n A 192.0.2.9": leased}},
		{"an update renews its whole name", expires, "add h 60 A 192.0.2.1", false, records{address: leased, dhcid: leased}},
		{"so does a removal", expires, "clear h A", false, records{address: {}, dhcid: leased}},
		{"a conflict renews nothing", expires, "add h 60 A 192.0.2.1; add h 60 TXT x", true, nil},
		{
			"other types stay permanent",
			record.Grant{Leases: []record.LeaseLimit{{Type: record.TypeA, Seconds: 100}}},
			"add h 60 A 192.0.2.1", false,
			records{address: leased},
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := openSharedZone(t)
			want := ownedRecords(t, s)
			maps.Copy(want, tt.want)
			maps.DeleteFunc(want, func(_ string, r ownedRecord) bool { return r == ownedRecord{} })
			res := applyGranted(s, record.Writer{ID: limitedID, Start: 2000}, tt.grant, ownerOps(t, tt.steps))
			if res.HasConflict() != tt.conflict || (res.Status == record.Refused) != (tt.want == nil) {
				t.Errorf("got %v, cause %d: %s", res.Status, res.Cause, res.Reason)
			}
			if got := ownedRecords(t, s); !maps.Equal(got, want) {
				t.Errorf("got  %v\nwant %v", got, want)
			}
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
		view := record.Op{Kind: record.OpAdd, Owner: ops[0].Owner, Type: record.TypeView, TTL: 60, Data: [][]byte{inView.RDataOf()}}
		if res := s.Apply(record.Change{Ops: []record.Op{view}})[0]; res.Status != record.OK {
			t.Fatalf("adding the record of the view: %+v", res)
		}
		if res := applyGranted(s, w, record.Grant{}, ops); (res.Status != record.OK) != wantConflict {
			t.Errorf("%s: %+v, want a conflict: %t", name, res, wantConflict)
		}
	}
}

func TestLimitedWritersCannotRemoveTheAddressesOfTheirPool(t *testing.T) {
	s := openSharedZone(t)
	w := record.Writer{ID: limitedID}
	applyGranted(s, w, record.Grant{}, ownerOps(t, "add own 60 POOL 192.0.2.8"))
	for _, others := range []string{"add other 60 TXT admin", "add own 60 TXT admin"} {
		applyAs(s, record.Writer{}, ownerOps(t, others))
		if res := applyGranted(s, w, record.Grant{}, ownerOps(t, "clear own A")); res.Status != record.Refused {
			t.Errorf("after %q: %+v, want a refusal", others, res)
		}
	}
}

func TestLimitedWritersKeepTheTTLOfDisabledRecords(t *testing.T) {
	s := openSharedZone(t)
	add := ownerOps(t, "add off 999 A 192.0.2.2")
	commentOp, err := record.NoteOp("", add[0].Owner, record.TypeA, 30, nil, [][]byte{{192, 0, 2, 1}})
	if err != nil {
		t.Fatal(err)
	}
	s.Must(commentOp)
	applyGranted(s, record.Writer{ID: limitedID}, record.Grant{Shared: true}, add)
	v := s.View()
	defer v.Close()
	z, _ := v.ZoneOf(commentOp.Owner)
	if set := v.Get(z.ID, commentOp.Owner.Key(), record.TypeA); set == nil || set.TTL() != 30 {
		t.Errorf("the RRset is %v, want the TTL 30", set)
	}
}

func TestRulesLimitRequestedLeases(t *testing.T) {
	s := openSharedZone(t)
	grant := record.Grant{Leases: []record.LeaseLimit{{Seconds: 100}}}
	for _, tt := range []struct {
		requested      uint32
		address, dhcid int64
	}{{500, 2100, 2100}, {30, 2030, 2100}} {
		applyGranted(s, record.Writer{ID: limitedID, Start: 2000, Lease: tt.requested}, grant, ownerOps(t, "add h 60 A 192.0.2.1"))
		if got := ownedRecords(t, s); got["h A 192.0.2.1"].expires != tt.address || got["h DHCID aaib"].expires != tt.dhcid {
			t.Errorf("a lease of %d seconds: %v", tt.requested, got)
		}
	}
}

func TestLimitedWritersLeaveCommentsOfOthers(t *testing.T) {
	apex := name(ownedApex)
	host := name("h." + ownedApex)
	standby := []byte{192, 0, 2, 50}
	commentOp := func(comments ...record.Comment) record.Op {
		op, _ := record.NoteOp(apex, host, record.TypeA, 90, append([]record.Comment{}, comments...), nil)
		return op
	}
	withDisabled := func(steps string) record.Op {
		op := ownerOps(t, steps)[0]
		op.Flags = record.OpNoted
		return op
	}
	for _, tt := range []struct {
		op       record.Op
		conflict bool
	}{
		{withDisabled("replace h 60 A 192.0.2.2"), false},
		{withDisabled("clear h A"), false},
		{withDisabled("remove h 60 A 192.0.2.50"), false},
		{withDisabled("add h 60 A 192.0.2.50"), true},
		{commentOp(), false},
		{commentOp(record.Comment{Text: "own"}), true},
	} {
		s := openSharedZone(t)
		disable := commentOp(record.Comment{Text: "standby"})
		disable.Data = append(disable.Data, standby)
		s.Must(disable)
		res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{}, []record.Op{tt.op})
		v := s.View()
		got := v.NoteOf(apex, host, record.TypeA)
		if res.HasConflict() != tt.conflict || len(got.Disabled) != 1 || len(got.Comments) != 1 || got.Comments[0].Text != "standby" {
			t.Errorf("%v: %v %s, note %+v", tt.op, res.Status, res.Reason, got)
		}
		v.Close()
	}
}

func TestUpdatesOfLimitedWritersReachTheirDisabledRecords(t *testing.T) {
	apex := name(ownedApex)
	host := name("h." + ownedApex)
	own := []byte{192, 0, 2, 1}
	standby := []byte{192, 0, 2, 50}
	for _, tt := range []struct {
		steps    string
		disabled [][]byte
	}{
		{"remove h 60 A 192.0.2.1", [][]byte{standby}},
		{"clear h A", [][]byte{standby}},
		{"clear h", [][]byte{standby}},
		{"add h 60 A 192.0.2.1", [][]byte{standby}},
		{"clear h A; add h 60 A 192.0.2.1", [][]byte{standby}},
		{"remove h 60 A 192.0.2.2", [][]byte{own, standby}},
		{"remove h 60 A 192.0.2.50", [][]byte{own, standby}},
		{"clear h DHCID", [][]byte{own, standby}},
	} {
		s := openSharedZone(t)
		disable, _ := record.NoteOp(apex, host, record.TypeA, 60, nil, [][]byte{own, standby})
		s.Apply(record.Change{Ops: append(ownerOps(t, "clear h A"), disable, record.OverrideAllOp())})
		ops := ownerOps(t, tt.steps)
		for i := range ops {
			ops[i].Flags = record.OpUpdate
		}
		res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{}, ops)
		v := s.View()
		if got := v.NoteOf(apex, host, record.TypeA).Disabled; res.HasConflict() || !slices.EqualFunc(got, tt.disabled, slices.Equal) {
			t.Errorf("%s: %v %s, disabled: %v", tt.steps, res.Status, res.Reason, got)
		}
		v.Close()
		if strings.Contains(tt.steps, "add") && ownedRecords(t, s)["h A 192.0.2.1"].owner != limitedID {
			t.Errorf("%s: the address is not served with its owner", tt.steps)
		}
	}
}

func TestLimitedWritersRemoveAddressesNextToAPoolOfOthers(t *testing.T) {
	apex := name(ownedApex)
	host := name("h." + ownedApex)
	for _, tt := range []struct {
		steps    string
		flags    uint8
		disabled int
	}{
		{"clear h A", 0, 1},
		{"remove h 60 A 192.0.2.1", 0, 1},
		{"clear h A", record.OpNoted, 0},
		{"clear h A", record.OpUpdate, 0},
		{"clear h", 0, 1},
		{"clear h", record.OpUpdate, 0},
	} {
		s := openSharedZone(t)
		disable, _ := record.NoteOp(apex, host, record.TypeA, 60, nil, [][]byte{{192, 0, 2, 1}})
		s.Apply(record.Change{Ops: append(ownerOps(t, "clear h A"), disable, record.OverrideAllOp())})
		s.Must(ownerOps(t, "add h 60 POOL 192.0.2.7")...)
		ops := ownerOps(t, tt.steps)
		ops[0].Flags = tt.flags
		res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{}, ops)
		v := s.View()
		if got := v.NoteOf(apex, host, record.TypeA).Disabled; res.Status == record.Refused || len(got) != tt.disabled {
			t.Errorf("%s with flags %d: %v %s, disabled: %v", tt.steps, tt.flags, res.Status, res.Reason, got)
		}
		v.Close()
	}
}

func TestConflictsAreListedUntilTheyAreResolved(t *testing.T) {
	s := openSharedZone(t)
	check := func(after string, now time.Duration, want string) {
		t.Helper()
		v := s.View()
		defer v.Close()
		var got []string
		for c := range v.Conflicts(time.Unix(0, 0).Add(now)) {
			got = append(got, strings.TrimSuffix(c.Name.String(), "."+ownedApex))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("after %s: got %q, want %q", after, got, want)
		}
	}
	w := record.Writer{ID: limitedID}
	applyGranted(s, w, record.Grant{}, ownerOps(t, "add www 60 TXT x; add c 60 A 192.0.2.9; add p 60 TXT x"))
	check("a refusal", 0, "c p www")
	check("a day", record.ConflictRetention+time.Hour, "")
	s.Must(ownerOps(t, "clear c")...)
	check("removing the records of others", 0, "p www")
	applyAs(s, record.Writer{ID: limitedID, Reassign: true}, ownerOps(t, "add p 60 POOL 192.0.2.7"))
	check("giving them to the writer", 0, "www")
	applyGranted(s, w, record.Grant{Shared: true}, ownerOps(t, "add www 60 TXT x"))
	check("sharing the name", 0, "")
}

func TestConflictsNameARemedyThatWorks(t *testing.T) {
	comment, _ := record.NoteOp(name(ownedApex), name("j."+ownedApex), record.TypeTXT, 0, []record.Comment{{Text: "x"}}, nil)
	for _, tt := range []struct {
		rule   string
		ops    []record.Op
		detail record.ConflictDetail
		advice string
	}{
		{"a name can be shared", ownerOps(t, "add www 60 TXT x"), record.DetailShareable, "use another name"},
		{"not by a delegation", ownerOps(t, "add www 60 NS ns.test."), record.DetailExclusive, "use another name"},
		{"not with a CNAME", ownerOps(t, "add c 60 TXT x"), record.DetailExclusive, "use another name"},
		{"a comment", []record.Op{comment}, record.DetailComment, "leave out the comments"},
		{"an equal record", ownerOps(t, "replace j 60 TXT admin"), record.DetailRecord, "leave out that record"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := openSharedZone(t)
			res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{}, tt.ops)
			v := s.View()
			defer v.Close()
			conflicts := slices.Collect(v.Conflicts(time.Unix(0, 0)))
			if len(conflicts) != 1 || conflicts[0].Detail != tt.detail || !strings.Contains(res.Reason, tt.advice) {
				t.Errorf("conflicts: %+v, reason: %s", conflicts, res.Reason)
			}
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
		if !maps.Equal(before, after) || res.Cause == record.CauseGuard {
			t.Fatalf("step %d: %s %+v %q: %v %s\nbefore %v\nafter  %v", i, id, grant, steps, res.Status, res.Reason, before, after)
		}
	}
}
