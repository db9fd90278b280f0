package apply_test

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/file"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

const ownedApex = "example.org."

// ownedRecord is the state of one record.
type ownedRecord struct {
	ttl     uint32
	owner   record.OwnerID
	expires int64
}

// ownedRecords returns the records of the example zone by "name type data", with relative names.
// It checks that every ownership belongs to a record, and that the index of leases matches the
// ownerships.
func ownedRecords(t *testing.T, s *storetest.Store) map[string]ownedRecord {
	t.Helper()
	v := s.View()
	defer v.Close()
	key := func(owner record.Name, typ record.Type, rdata []byte) string {
		f := strings.Fields(string(zonefile.AppendRRset(nil, record.RRset{Owner: owner.Lower(), Type: typ, Data: [][]byte{rdata}})))
		return strings.ToLower(strings.TrimSuffix(f[0], "."+ownedApex)) + " " + f[3] + " " + strings.ToLower(strings.Join(f[4:], " "))
	}
	out := map[string]ownedRecord{}
	if z, ok := v.FindZone(name(ownedApex)); ok {
		for set := range v.RRsets(z.ID, "") {
			for _, d := range set.Data {
				if set.Type != record.TypeSOA && set.Type != record.TypeNSEC {
					out[key(set.Owner, set.Type, d)] = ownedRecord{ttl: set.TTL}
				}
			}
		}
	}
	leases := map[string]int64{}
	for set := range v.Claims(name(ownedApex), "") {
		for _, c := range set.Claims {
			k := key(set.Name, set.Type, c.RData)
			r, exists := out[k]
			if !exists {
				t.Fatalf("claim without a record: %s", k)
			}
			out[k] = ownedRecord{r.ttl, c.Owner, c.Expires}
		}
		if first := set.Claims.FirstExpiry(); first != 0 {
			leases[fmt.Sprint(set.Name, set.Type)] = first
		}
	}
	indexed := map[string]int64{}
	count := 0
	for l := range v.Leases(math.MaxInt64) {
		indexed[fmt.Sprint(l.Name, l.Type)] = l.Expires
		count++
	}
	if !maps.Equal(leases, indexed) || count != len(leases) {
		t.Fatalf("index of leases: %v (%d keys), want %v", indexed, count, leases)
	}
	return out
}

// ownerOps parses steps such as "add h 60 A 192.0.2.1", separated by ";". Names are relative.
func ownerOps(t *testing.T, text string) (ops []record.Op) {
	t.Helper()
	for step := range strings.SplitSeq(text, ";") {
		f := strings.Fields(step)
		if f[0] == "force" {
			ops = append(ops, record.OverrideAllOp())
			continue
		}
		owner := strings.TrimPrefix(f[1]+"."+ownedApex, "@.")
		typ, _ := record.ParseType(f[min(2, len(f)-1)])
		switch kind := map[string]record.OpKind{"add": record.OpAdd, "remove": record.OpRemove, "replace": record.OpReplaceRRset}[f[0]]; {
		case kind != 0:
			ops = append(ops, storetest.Op(t, kind, owner+" "+strings.Join(f[2:], " ")))
		case f[0] == "clear" && len(f) == 2:
			ops = append(ops, record.Op{Kind: record.OpRemoveName, Owner: name(owner)})
		case f[0] == "clear":
			ops = append(ops, record.Op{Kind: record.OpRemoveRRset, Owner: name(owner), Type: typ})
		case f[0] == "expire":
			var at int64
			_, _ = fmt.Sscan(f[3], &at)
			ops = append(ops, record.Expire(name(ownedApex), name(owner), typ, time.Unix(at, 0)))
		default:
			t.Fatalf("unknown step %q", step)
		}
	}
	return ops
}

// loadOps returns a load of the example zone with its apex and these records.
func loadOps(t *testing.T, id byte, lines ...string) []record.Op {
	t.Helper()
	load := record.LoadID{id, 1}
	ops := []record.Op{{Kind: record.OpLoadBegin, Owner: name(ownedApex), Load: load}}
	for _, line := range append([]string{"@ 300 SOA ns1.example.org. admin.example.org. 1 1 1 1 1", "@ 300 NS ns1.example.org."},
		lines...) {
		op := ownerOps(t, "add "+line)[0]
		op.Kind = record.OpLoadAdd
		op.Load = load
		ops = append(ops, op)
	}
	return append(ops, record.Op{Kind: record.OpLoadCommit, Owner: name(ownedApex), Load: load})
}

func applyAs(s *storetest.Store, w record.Writer, ops []record.Op) record.Result {
	c := record.Change{Ops: ops}
	c.SetWriter(w)
	return s.Apply(c)[0]
}

func serialOfOwned(s *storetest.Store) uint32 {
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name(ownedApex))
	return z.Serial
}

func TestRecordsBelongToTheirOwners(t *testing.T) {
	atCurrentLevelAnd(t, record.OwnerLevel, testRecordsBelongToTheirOwners)
}

func testRecordsBelongToTheirOwners(t *testing.T, level uint16) {
	git := record.Writer{ID: "git"}
	k8s := record.Writer{ID: "key:k8s", Limited: true}
	leased := record.Writer{Lease: 50, KeyLease: 70, Start: 2000}
	const ofGit, ofK8s, lease = "g A 192.0.2.1", "k A 192.0.2.2", "l A 192.0.2.3"
	for _, tt := range []struct {
		rule   string
		writer record.Writer
		steps  string
		ops    []record.Op
		status record.Status
		cause  record.Cause
		want   map[string]ownedRecord // the differences; zero: removed
	}{
		{
			"a new record gets the owner", git, "add n 60 A 192.0.2.9", nil, record.OK, 0,
			map[string]ownedRecord{"n A 192.0.2.9": {60, "git", 0}},
		},
		{
			"a record without an owner is adopted", git, "add www 300 A 192.0.2.10", nil, record.OK, 0,
			map[string]ownedRecord{"www A 192.0.2.10": {300, "git", 0}},
		},
		{"the owner removes its record", git, "clear g", nil, record.OK, 0, map[string]ownedRecord{ofGit: {}}},
		{"others cannot remove it", record.Writer{}, "add n 60 A 192.0.2.9; clear g", nil, record.Refused, record.CauseGuard, nil},
		{"others cannot change its TTL", record.Writer{}, "replace g 99 A 192.0.2.1", nil, record.Refused, record.CauseGuard, nil},
		{"others cannot give it a lease", leased, "add g 60 A 192.0.2.1", nil, record.Refused, record.CauseGuard, nil},
		{"adding it again does not take it over", record.Writer{ID: "other"}, "add g 60 A 192.0.2.1", nil, record.Unchanged, 0, nil},
		{"only the net effect counts", record.Writer{}, "clear g; add g 60 A 192.0.2.1", nil, record.Unchanged, 0, nil},
		{
			"a record next to it keeps the TTL",
			record.Writer{},
			"add g 99 A 192.0.2.9", nil, record.OK, 0,
			map[string]ownedRecord{"g A 192.0.2.9": {ttl: 60}},
		},
		{"an override removes it", record.Writer{}, "clear g; force", nil, record.OK, 0, map[string]ownedRecord{ofGit: {}}},
		{
			"reassigning needs an override",
			record.Writer{ID: "new", Reassign: true},
			"add g 60 A 192.0.2.1", nil, record.Refused, record.CauseGuard, nil,
		},
		{
			"a record is released",
			record.Writer{Reassign: true},
			"add g 60 A 192.0.2.1; force", nil, record.OK, 0,
			map[string]ownedRecord{ofGit: {ttl: 60}},
		},
		{
			"reassigning keeps the lease",
			record.Writer{ID: "new", Reassign: true},
			"add l 60 A 192.0.2.3", nil, record.OK, 0,
			map[string]ownedRecord{lease: {60, "new", 1100}},
		},
		{
			"automatic records need no override",
			record.Writer{},
			"clear p", nil, record.OK, 0,
			map[string]ownedRecord{"p PTR a.test.": {}},
		},
		{
			"the name servers of the apex get no owner", git, "add @ 300 NS ns2.example.org.", nil, record.OK, 0,
			map[string]ownedRecord{"example.org. NS ns2.example.org.": {ttl: 300}},
		},
		{
			"a pool cannot replace addresses of others",
			record.Writer{},
			"replace g 60 POOL 192.0.2.1", nil, record.Refused, record.CauseGuard, nil,
		},
		{"an invalid owner is refused", record.Writer{ID: "a b"}, "add n 60 A 192.0.2.9", nil, record.Refused, record.CauseRule, nil},

		{
			"a limited writer uses a free name", k8s, "add n 60 A 192.0.2.9", nil, record.OK, 0,
			map[string]ownedRecord{"n A 192.0.2.9": {60, "key:k8s", 0}},
		},
		{"it cannot use a name of others", k8s, "add www 60 TXT x", nil, record.Refused, record.CauseOwner, nil},
		{"it cannot override", k8s, "clear g; force", nil, record.Refused, record.CauseOwner, nil},
		{
			"the rest of its request is applied", k8s, "clear www A; add n 60 A 192.0.2.9", nil, record.OK, record.CauseOwner,
			map[string]ownedRecord{"n A 192.0.2.9": {60, "key:k8s", 0}},
		},
		{"it cannot remove a record by another spelling", k8s, "remove k 60 MX 10 MAIL.test.", nil, record.Refused, record.CauseOwner, nil},
		{
			"it removes only its part of a name", k8s, "clear k", nil, record.OK, 0,
			map[string]ownedRecord{ofK8s: {}, "k MX 20 own.test.": {}},
		},
		{"it removes only its part of an RRset", k8s, "clear k MX", nil, record.OK, 0, map[string]ownedRecord{"k MX 20 own.test.": {}}},
		{
			"it replaces only its part of an RRset", k8s, "replace k 99 MX 30 new.test.", nil, record.OK, 0,
			map[string]ownedRecord{"k MX 20 own.test.": {}, "k MX 30 new.test.": {60, "key:k8s", 0}},
		},
		{
			"it replaces its record at a shared name in two ops", k8s, "remove k 60 A 192.0.2.2; add k 99 A 192.0.2.9", nil, record.OK, 0,
			map[string]ownedRecord{ofK8s: {}, "k A 192.0.2.9": {99, "key:k8s", 0}},
		},
		{"it cannot hide names of others by a delegation", k8s, "add ent 60 NS ns.test.", nil, record.Refused, record.CauseOwner, nil},
		{
			"it uses an apex without other records", k8s, "add @ 60 TXT x", nil, record.OK, 0,
			map[string]ownedRecord{`example.org. TXT "x"`: {60, "key:k8s", 0}},
		},
		{"it cannot load the zone", k8s, "", loadOps(t, 1), record.Refused, record.CauseOwner, nil},
		{
			"it cannot delete the zone", k8s, "",
			[]record.Op{{Kind: record.OpZoneDelete, Owner: name(ownedApex)}},
			record.Refused, record.CauseOwner, nil,
		},

		{"a lease is renewed", leased, "add l 60 A 192.0.2.3", nil, record.OK, 0, map[string]ownedRecord{lease: {60, "", 2050}}},
		{
			"KEY records have their own lease", leased, `add n 60 KEY 256 3 13 AAAA`, nil, record.OK, 0,
			map[string]ownedRecord{`n KEY 256 3 13 aaaa`: {60, "", 2070}},
		},
		{
			"adding without a lease makes a record permanent",
			record.Writer{},
			"add l 60 A 192.0.2.3", nil, record.OK, 0,
			map[string]ownedRecord{lease: {ttl: 60}},
		},
		{
			"replacing the RRset keeps the lease",
			record.Writer{},
			"replace l 99 A 192.0.2.3", nil, record.OK, 0,
			map[string]ownedRecord{lease: {99, "", 1100}},
		},
		{
			"replacing the RRset in several ops keeps the lease",
			record.Writer{},
			"replace l 60 A 192.0.2.9; add l 60 A 192.0.2.3", nil, record.OK, 0,
			map[string]ownedRecord{"l A 192.0.2.9": {ttl: 60}},
		},
		{"a lease does not end early", record.Writer{}, "expire l A 1099", nil, record.Unchanged, 0, nil},
		{"a lease ends", record.Writer{}, "expire l A 1100", nil, record.OK, 0, map[string]ownedRecord{lease: {}}},
		{"name servers of the apex get no lease", leased, "add @ 300 NS ns2.example.org.", nil, record.Refused, record.CauseRule, nil},
		{"a load cannot remove records of others", git, "", loadOps(t, 1, "g 60 A 192.0.2.1"), record.Refused, record.CauseGuard, nil},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, level)
			s.LoadText(exampleZone)
			applyAs(s, git, ownerOps(t, "add g 60 A 192.0.2.1"))
			applyAs(s, k8s, ownerOps(t, "add k 60 A 192.0.2.2; add k 60 MX 20 own.test."))
			applyAs(s, record.Writer{}, ownerOps(t, "add k 60 MX 10 mail.test."))
			applyAs(s, record.Writer{Lease: 100, Start: 1000}, ownerOps(t, "add l 60 A 192.0.2.3"))
			applyAs(s, record.Writer{ID: record.OwnerReverse}, ownerOps(t, "add p 60 PTR a.test."))
			want := ownedRecords(t, s)
			maps.Copy(want, tt.want)
			maps.DeleteFunc(want, func(_ string, r ownedRecord) bool { return r == ownedRecord{} })
			if tt.ops == nil {
				tt.ops = ownerOps(t, tt.steps)
			}
			res := applyAs(s, tt.writer, tt.ops)
			if res.Status != tt.status || res.Cause != tt.cause || (res.Cause != 0 && res.Reason == "") {
				t.Errorf("got %v, cause %d (%s), want %v, cause %d", res.Status, res.Cause, res.Reason, tt.status, tt.cause)
			}
			if got := ownedRecords(t, s); !maps.Equal(got, want) {
				t.Errorf("got  %v\nwant %v", got, want)
			}
		})
	}
}

func TestOwnershipSurvivesLoadsAndDeletion(t *testing.T) {
	atCurrentLevelAnd(t, record.OwnerLevel, testOwnershipSurvivesLoadsAndDeletion)
}

func testOwnershipSurvivesLoadsAndDeletion(t *testing.T, level uint16) {
	s := storetest.NewAt(t, level)
	s.LoadText(exampleZone)
	s.Must(record.Op{
		Kind: record.OpSetting,
		Type: record.SettingKept,
		Data: [][]byte{record.KeptBounds{Age: 86400, Octets: 1 << 20}.Append(nil)},
	})
	applyAs(s, record.Writer{ID: "dhcp", Lease: 100, Start: 1000}, ownerOps(t, "add l 60 A 192.0.2.3"))
	applyAs(s, record.Writer{ID: "git"}, loadOps(t, 1, "l 60 A 192.0.2.3", "www 300 A 192.0.2.10", "n 60 A 192.0.2.9"))
	want := map[string]ownedRecord{
		"example.org. NS ns1.example.org.": {ttl: 300}, "www A 192.0.2.10": {ttl: 300},
		"l A 192.0.2.3": {60, "dhcp", 1100}, "n A 192.0.2.9": {60, "git", 0},
	}
	check := func(after string, want map[string]ownedRecord) {
		t.Helper()
		if got := ownedRecords(t, s); !maps.Equal(got, want) {
			t.Errorf("after %s: got %v, want %v", after, got, want)
		}
	}
	check("a load", want)
	s.Must(record.Op{Kind: record.OpNote, Owner: name(ownedApex)})
	check("removing all comments", want)
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: name(ownedApex)})
	check("deleting the zone", nil)
	s.Must(record.Op{Kind: record.OpZoneUndelete, Owner: name(ownedApex)})
	check("restoring the zone", want)
}

func TestGuardsApplyWhenALeaseStarts(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.Must(guard(ownedApex, 0, "www A"))
	w := record.Writer{Lease: 100, Start: 1000}
	if res := applyAs(s, w, ownerOps(t, "add www 300 A 192.0.2.10")); res.Cause != record.CauseGuard {
		t.Errorf("a lease for a permanent record: %v %s", res.Status, res.Reason)
	}
	applyAs(s, w, ownerOps(t, "add www 300 A 192.0.2.10; force"))
	if res := applyAs(s, record.Writer{}, ownerOps(t, "expire www A 1100")); res.Status != record.OK {
		t.Errorf("the end of the lease: %v %s", res.Status, res.Reason)
	}
}

func TestGuardedNamesKeepAPermanentRecord(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	applyAs(s, record.Writer{}, ownerOps(t, "add g 60 A 192.0.2.1"))
	s.Must(guard(ownedApex, 0, "g A|AAAA"))
	leased := record.Writer{Lease: 100, Start: 1000}
	for _, step := range []struct {
		writer record.Writer
		ops    []record.Op
		status record.Status
	}{
		{leased, ownerOps(t, "replace g 60 A 192.0.2.2"), record.Refused},
		{leased, ownerOps(t, "clear g A; add g 60 A 192.0.2.1"), record.Refused},
		{leased, ownerOps(t, "add g 60 AAAA 2001:db8::1"), record.OK},
		{record.Writer{}, ownerOps(t, "clear g A"), record.Refused},
		{record.Writer{}, loadOps(t, 1, "g 60 AAAA 2001:db8::1"), record.Refused},
		{record.Writer{}, ownerOps(t, "clear g A; force"), record.OK},
		{leased, ownerOps(t, "replace g 60 AAAA 2001:db8::2"), record.OK}, // it has no permanent record to lose
	} {
		res := applyAs(s, step.writer, step.ops)
		if res.Status != step.status || (res.Status == record.Refused && res.Cause != record.CauseGuard) {
			t.Errorf("%v: got %v (%s), want %v", step.ops, res.Status, res.Reason, step.status)
		}
	}
}

func TestGeneratedAddressesHaveNoOwnership(t *testing.T) {
	for _, ops := range [][]record.Op{
		ownerOps(t, "replace l 60 POOL 192.0.2.3"),
		ownerOps(t, "replace l 60 POOL 192.0.2.3 192.0.2.4"),
		loadOps(t, 1, "l 60 POOL 192.0.2.3"),
	} {
		s := storetest.New(t)
		s.LoadText(exampleZone)
		applyAs(s, record.Writer{Lease: 100, Start: 1000}, ownerOps(t, "add l 60 A 192.0.2.3"))
		s.Must(ops...)
		if got := ownedRecords(t, s)["l A 192.0.2.3"]; got != (ownedRecord{ttl: 60}) {
			t.Errorf("%v: the generated address is %+v", ops, got)
		}
	}
}

func TestAddingARecordOfAnotherOwnerWarns(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	applyAs(s, record.Writer{ID: "git"}, ownerOps(t, "add g 60 A 192.0.2.1"))
	for steps, warns := range map[string]bool{
		"add g 60 A 192.0.2.1":                            true,
		"replace g 60 A 192.0.2.1":                        true,
		"replace g 60 A 192.0.2.1; add n 60 TXT x; force": false,
	} {
		if res := applyAs(s, record.Writer{}, ownerOps(t, steps)); strings.Contains(res.Reason, `belongs to "git"`) != warns {
			t.Errorf("%s: got %v %q, want a warning about the owner git: %t", steps, res.Status, res.Reason, warns)
		}
	}
}

// The signer replaces these records during a key rollover, and it has no owner.
func TestOwnersDoNotProtectTheDSOfSignedChildZones(t *testing.T) {
	const ds = "300 DS 1 13 2 0000000000000000000000000000000000000000000000000000000000000000"
	s := storetest.New(t)
	s.LoadText(exampleZone)
	applyAs(s, record.Writer{ID: "git"}, ownerOps(t, "add child "+ds))
	s.LoadText(strings.ReplaceAll(exampleZone, ownedApex, "child."+ownedApex))
	if res := applyAs(s, record.Writer{}, ownerOps(t, "remove child "+ds)); res.Status != record.Refused {
		t.Errorf("unsigned child zone: %v", res.Status)
	}
	s.Must(zoneSet("child."+ownedApex, record.ZoneDNSSEC, "{}"))
	s.Must(ownerOps(t, "remove child "+ds)...)
}

func TestLimitedWritersRespectDisabledRecords(t *testing.T) {
	atCurrentLevelAnd(t, record.OwnerLevel, testLimitedWritersRespectDisabledRecords)
}

func testLimitedWritersRespectDisabledRecords(t *testing.T, level uint16) {
	s := storetest.NewAt(t, level)
	s.LoadText(exampleZone)
	k8s := record.Writer{ID: "key:k8s", Limited: true}
	disable := func(line string) record.Op {
		op := ownerOps(t, "add "+line)[0]
		op.Kind = record.OpNote
		op.Data = [][]byte{nil, op.Data[0]}
		return op
	}
	s.Must(disable("off 60 A 192.0.2.1"))
	replace := ownerOps(t, "replace off 60 A 192.0.2.2")
	replace[0].Flags = record.OpNoted
	if res := applyAs(s, k8s, replace); res.Status != record.Refused || res.Cause != record.CauseOwner {
		t.Errorf("a name with a disabled record: %v %s", res.Status, res.Reason)
	}
	res := applyAs(s, k8s, append(ownerOps(t, "add k 60 A 192.0.2.2"), disable("k 60 A 192.0.2.3")))
	if res.Status != record.OK || res.HasConflict() {
		t.Errorf("disabling a part of its RRset: %v %s", res.Status, res.Reason)
	}

	// Below record.AttributesLevel, a disabled record has no owner, so the writer would lose its name.
	want := record.OK
	if level < record.AttributesLevel {
		want = record.Refused
	}
	if res := applyAs(s, k8s, append(ownerOps(t, "clear k A"), disable("k 60 A 192.0.2.2"))); res.Status != want {
		t.Errorf("disabling all of its RRset: %v %s", res.Status, res.Reason)
	}
}

// Only a history with attributes can make the record permanent again.
func TestUnconfirmedLeaseOfPermanentRecordNeedsAttributesLevel(t *testing.T) {
	for level, want := range map[uint16]record.Status{record.AttributesLevel - 1: record.Refused, record.LatestLevel(): record.OK} {
		s := storetest.NewAt(t, level)
		s.LoadText(exampleZone)
		ops := append(ownerOps(t, "add www 300 A 192.0.2.10; add n 60 TXT x"), record.Confirm(time.Minute))

		res := applyAs(s, record.Writer{Lease: 50, Start: 2000}, ops)
		isPermanent := ownedRecords(t, s)["www A 192.0.2.10"] == ownedRecord{ttl: 300}
		if res.Status != want || isPermanent != (want == record.Refused) {
			t.Errorf("level %d: got %v (%s), want %v; the record is permanent: %t", level, res.Status, res.Reason, want, isPermanent)
		}
	}
}

// Older releases then refuse the file, instead of reporting damage and discarding it.
func TestTheFirstOwnerRaisesTheFileFormat(t *testing.T) {
	s := storetest.NewAt(t, record.OwnerLevel-1)
	s.LoadText(exampleZone)
	if got := s.Current().Format; got >= file.FormatClaims {
		t.Errorf("format without claims: %d", got)
	}
	applyAs(s, record.Writer{ID: "git"}, ownerOps(t, "add g 60 A 192.0.2.1"))
	if got := s.Current().Format; got != file.FormatClaims {
		t.Errorf("format with a claim: %d", got)
	}
}

// Nodes apply the same entries in different batches.
func TestResultsDoNotDependOnRemovedOwnership(t *testing.T) {
	atCurrentLevelAnd(t, record.OwnerLevel, testResultsDoNotDependOnRemovedOwnership)
}

func testResultsDoNotDependOnRemovedOwnership(t *testing.T, level uint16) {
	release := record.Change{Ops: ownerOps(t, "clear g; force")}
	invalid := record.Change{
		Each: true,
		Ops:  []record.Op{{Kind: record.OpAdd, Owner: name("n." + ownedApex), Type: record.TypeA, Data: [][]byte{{1}}}},
	}
	var zones [2][]record.ZoneSerial
	for i := range zones {
		s := storetest.NewAt(t, level)
		s.LoadText(exampleZone)
		applyAs(s, record.Writer{ID: "git"}, ownerOps(t, "add g 60 A 192.0.2.1"))
		if i == 0 {
			zones[i] = s.Apply(release, invalid)[1].Zones
		} else {
			s.Apply(release)
			zones[i] = s.Apply(invalid)[0].Zones
		}
	}
	if !slices.Equal(zones[0], zones[1]) {
		t.Errorf("zones of the result: %v in one batch, %v in two", zones[0], zones[1])
	}
}

// Random writers never change records of others, whatever the kind of change. The serial changes
// exactly when records do.
func TestOwnershipAgainstModel(t *testing.T) {
	atCurrentLevelAnd(t, record.OwnerLevel, testOwnershipAgainstModel)
}

func testOwnershipAgainstModel(t *testing.T, level uint16) {
	writers := []record.Writer{{}, {ID: "git"}, {ID: "key:a", Limited: true}, {ID: "key:b", Limited: true}}
	for seed := range uint64(6) {
		rng := rand.New(rand.NewPCG(seed, 46))
		pick := func(list ...string) string { return list[rng.IntN(len(list))] }
		line := func() string {
			return pick("a", "b", "c.b", "d") + pick(" 60 ", " 60 ", " 90 ") +
				pick("A 192.0.2.1", "A 192.0.2.2", "A 192.0.2.3", "MX 1 m.test.", "MX 1 M.test.", "MX 2 n.test.", "CNAME c.test.")
		}
		s := storetest.NewAt(t, level)
		s.LoadText(exampleZone)
		signed := seed%3 == 2
		if signed {
			s.Must(zoneSet(ownedApex, record.ZoneDNSSEC, "{}"))
		}
		outcomes := map[string]int{}
		for i := range 1500 {
			now := int64(1000 + i)
			w := writers[rng.IntN(len(writers))]
			var steps []string
			for range 1 + rng.IntN(3) {
				l := strings.Fields(line())
				steps = append(steps,
					pick("add "+line(), "add "+line(), "replace "+line(), "remove "+line(), "clear "+l[0]+" "+l[2], "clear "+l[0]))
			}
			c := record.Change{Ops: ownerOps(t, strings.Join(steps, ";"))}
			expiring := ""
			isLoad := false
			switch n := rng.IntN(20); {
			case n < 4:
				w.Lease = uint32(1 + rng.IntN(40))
				w.Start = now
			case n < 7:
				l := strings.Fields(line())
				expiring = l[0] + " " + l[2] + " "
				w = record.Writer{}
				c.Ops = ownerOps(t, fmt.Sprint("expire ", expiring, now))
			case n < 9:
				w = record.Writer{}
				c.Each = true
			case n == 9:
				for j := range c.Ops {
					if c.Ops[j].Kind <= record.OpRemoveRRset {
						c.Ops[j].Flags |= record.OpUpdate
					}
				}
			case n == 10 && !signed:
				c.Ops = loadOps(t, byte(i), line(), line())
				isLoad = true
			}
			c.SetWriter(w)
			before := ownedRecords(t, s)
			serial := serialOfOwned(s)
			res := s.Apply(c)[0]
			after := ownedRecords(t, s)
			outcomes[fmt.Sprint(res.Status, res.Cause)]++
			fail := func(rule, key string) {
				t.Fatalf("seed %d, step %d: %s: %s\n%+v %q: %v %s\nbefore %v\nafter  %v",
					seed, i, rule, key, w, steps, res.Status, res.Reason, before, after)
			}
			for key, was := range before {
				is, exists := after[key]
				switch {
				case expiring != "":
					if due := strings.HasPrefix(key, expiring) && was.expires != 0 && was.expires <= now; due == exists {
						fail("exactly the due records expire", key)
					}
				case was.owner != w.ID && (was.owner != "" || w.Limited) && is != was:
					fail("a record of others changed", key)
				}
			}
			for key, is := range after {
				if _, existed := before[key]; !existed && is.owner != w.ID {
					fail("a new record has another owner", key)
				}
			}
			sameRecords := maps.EqualFunc(before, after, func(a, b ownedRecord) bool { return a.ttl == b.ttl })
			// Others may change the case.
			onlyAdds := !slices.ContainsFunc(steps, func(s string) bool { return !strings.HasPrefix(s, "add") })
			moved := serialOfOwned(s) != serial
			if (!sameRecords && !moved) || (sameRecords && moved && onlyAdds && !isLoad && len(steps) == 1) {
				fail("the serial follows the records", "")
			}
			if res.Status == record.Refused && !maps.Equal(before, after) {
				fail("a refused change had an effect", "")
			}
		}
		if len(outcomes) < 7 {
			t.Errorf("seed %d has too few kinds of outcomes: %v", seed, outcomes)
		}
	}
}
