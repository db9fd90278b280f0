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

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/dbfile"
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
		f := strings.Fields(string(zonefile.AppendRRset(nil, record.RRset{Name: owner.Lower(), Type: typ, Data: [][]byte{rdata}})))
		return strings.ToLower(strings.TrimSuffix(f[0], "."+ownedApex)) + " " + f[3] + " " + strings.ToLower(strings.Join(f[4:], " "))
	}

	records := map[string]ownedRecord{}
	if z, ok := v.FindZone(name(ownedApex)); ok {
		for set := range v.RRsets(z.ID, "") {
			for _, d := range set.Data {
				if set.Type != record.TypeSOA && set.Type != record.TypeNSEC {
					records[key(set.Name, set.Type, d)] = ownedRecord{ttl: set.TTL}
				}
			}
		}
	}

	leases := map[string]int64{}
	for set := range v.Ownerships(name(ownedApex), "") {
		for _, c := range set.Ownerships {
			k := key(set.Name, set.Type, c.RData)
			r, exists := records[k]
			require.True(t, exists, "claim without a record: %s", k)
			records[k] = ownedRecord{ttl: r.ttl, owner: c.Owner, expires: c.Expires}
		}

		if first := set.Ownerships.FirstExpiry(); first != 0 {
			leases[fmt.Sprint(set.Name, set.Type)] = first
		}
	}

	indexed := map[string]int64{}
	count := 0
	for l := range v.Leases(math.MaxInt64) {
		indexed[fmt.Sprint(l.Name, l.Type)] = l.Expires
		count++
	}
	require.Equal(t, leases, indexed, "index of leases")
	require.Len(t, leases, count, "the index has duplicates")

	return records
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
			ops = append(ops, record.RemoveNameOp("", name(owner)))
		case f[0] == "clear":
			ops = append(ops, record.RemoveRRsetOp("", name(owner), typ))

		case f[0] == "expire":
			var at int64
			_, _ = fmt.Sscan(f[3], &at)
			ops = append(ops, record.Expire(name(ownedApex), name(owner), typ, time.Unix(at, 0)))

		default:
			require.FailNow(t, "unknown step", step)
		}
	}

	return ops
}

// loadOps returns a load of the example zone with its apex and these records.
func loadOps(t *testing.T, id byte, lines ...string) []record.Op {
	t.Helper()
	load := record.LoadID{id, 1}
	ops := []record.Op{record.BeginLoadOp(load, name(ownedApex))}
	for _, line := range append([]string{"@ 300 SOA ns1.example.org. admin.example.org. 1 1 1 1 1", "@ 300 NS ns1.example.org."},
		lines...) {
		op := ownerOps(t, "add "+line)[0]
		op.Kind = record.OpLoadAdd
		op.Load = load
		ops = append(ops, op)
	}

	return append(ops, record.CommitLoadOp(load, name(ownedApex), 0))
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
	anonymous := record.Writer{}
	git := record.Writer{ID: "git"}
	k8s := record.Writer{ID: "key:k8s", Limited: true}
	leased := record.Writer{Lease: 50, KeyLease: 70, Start: 2000}
	const ofGit, ofK8s, lease = "g A 192.0.2.1", "k A 192.0.2.2", "l A 192.0.2.3"

	tests := []struct {
		rule   string
		writer record.Writer
		steps  string
		ops    []record.Op
		status record.Status
		cause  record.Cause
		want   map[string]ownedRecord // the differences; zero: removed
	}{
		{
			rule:   "a new record gets the owner",
			writer: git,
			steps:  "add n 60 A 192.0.2.9",
			status: record.OK,
			want:   map[string]ownedRecord{"n A 192.0.2.9": {ttl: 60, owner: "git"}},
		},
		{
			rule:   "a record without an owner is adopted",
			writer: git,
			steps:  "add www 300 A 192.0.2.10",
			status: record.OK,
			want:   map[string]ownedRecord{"www A 192.0.2.10": {ttl: 300, owner: "git"}},
		},
		{
			rule:   "the owner removes its record",
			writer: git,
			steps:  "clear g",
			status: record.OK,
			want:   map[string]ownedRecord{ofGit: {}},
		},
		{
			rule:   "others cannot remove it",
			writer: anonymous,
			steps:  "add n 60 A 192.0.2.9; clear g",
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{
			rule:   "others cannot change its TTL",
			writer: anonymous,
			steps:  "replace g 99 A 192.0.2.1",
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{
			rule:   "others cannot give it a lease",
			writer: leased,
			steps:  "add g 60 A 192.0.2.1",
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{
			rule:   "adding it again does not take it over",
			writer: record.Writer{ID: "other"},
			steps:  "add g 60 A 192.0.2.1",
			status: record.Unchanged,
		},
		{
			rule:   "only the net effect counts",
			writer: anonymous,
			steps:  "clear g; add g 60 A 192.0.2.1",
			status: record.Unchanged,
		},
		{
			rule:   "a record next to it keeps the TTL",
			writer: anonymous,
			steps:  "add g 99 A 192.0.2.9",
			status: record.OK,
			want:   map[string]ownedRecord{"g A 192.0.2.9": {ttl: 60}},
		},
		{
			rule:   "an override removes it",
			writer: anonymous,
			steps:  "clear g; force",
			status: record.OK,
			want:   map[string]ownedRecord{ofGit: {}},
		},
		{
			rule:   "reassigning needs an override",
			writer: record.Writer{ID: "new", Reassign: true},
			steps:  "add g 60 A 192.0.2.1",
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{
			rule:   "a record is released",
			writer: record.Writer{Reassign: true},
			steps:  "add g 60 A 192.0.2.1; force",
			status: record.OK,
			want:   map[string]ownedRecord{ofGit: {ttl: 60}},
		},
		{
			rule:   "reassigning keeps the lease",
			writer: record.Writer{ID: "new", Reassign: true},
			steps:  "add l 60 A 192.0.2.3",
			status: record.OK,
			want:   map[string]ownedRecord{lease: {ttl: 60, owner: "new", expires: 1100}},
		},
		{
			rule:   "automatic records need no override",
			writer: anonymous,
			steps:  "clear p",
			status: record.OK,
			want:   map[string]ownedRecord{"p PTR a.test.": {}},
		},
		{
			rule:   "the name servers of the apex get no owner",
			writer: git,
			steps:  "add @ 300 NS ns2.example.org.",
			status: record.OK,
			want:   map[string]ownedRecord{"example.org. NS ns2.example.org.": {ttl: 300}},
		},
		{
			rule:   "a pool cannot replace addresses of others",
			writer: anonymous,
			steps:  "replace g 60 POOL 192.0.2.1",
			status: record.Refused,
			cause:  record.CauseGuard,
		},
		{
			rule:   "an invalid owner is refused",
			writer: record.Writer{ID: "a b"},
			steps:  "add n 60 A 192.0.2.9",
			status: record.Refused,
			cause:  record.CauseRule,
		},

		{
			rule:   "a limited writer uses a free name",
			writer: k8s,
			steps:  "add n 60 A 192.0.2.9",
			status: record.OK,
			want:   map[string]ownedRecord{"n A 192.0.2.9": {ttl: 60, owner: "key:k8s"}},
		},
		{
			rule:   "it cannot use a name of others",
			writer: k8s,
			steps:  "add www 60 TXT x",
			status: record.Refused,
			cause:  record.CauseOwner,
		},
		{rule: "it cannot override", writer: k8s, steps: "clear g; force", status: record.Refused, cause: record.CauseOwner},
		{
			rule:   "the rest of its request is applied",
			writer: k8s,
			steps:  "clear www A; add n 60 A 192.0.2.9",
			status: record.OK,
			cause:  record.CauseOwner,
			want:   map[string]ownedRecord{"n A 192.0.2.9": {ttl: 60, owner: "key:k8s"}},
		},
		{
			rule:   "it cannot remove a record by another spelling",
			writer: k8s,
			steps:  "remove k 60 MX 10 MAIL.test.",
			status: record.Refused,
			cause:  record.CauseOwner,
		},
		{
			rule:   "it removes only its part of a name",
			writer: k8s,
			steps:  "clear k",
			status: record.OK,
			want:   map[string]ownedRecord{ofK8s: {}, "k MX 20 own.test.": {}},
		},
		{
			rule:   "it removes only its part of an RRset",
			writer: k8s,
			steps:  "clear k MX",
			status: record.OK,
			want:   map[string]ownedRecord{"k MX 20 own.test.": {}},
		},
		{
			rule:   "it replaces only its part of an RRset",
			writer: k8s,
			steps:  "replace k 99 MX 30 new.test.",
			status: record.OK,
			want:   map[string]ownedRecord{"k MX 20 own.test.": {}, "k MX 30 new.test.": {ttl: 60, owner: "key:k8s"}},
		},
		{
			rule:   "it replaces its record at a shared name in two ops",
			writer: k8s,
			steps:  "remove k 60 A 192.0.2.2; add k 99 A 192.0.2.9",
			status: record.OK,
			want:   map[string]ownedRecord{ofK8s: {}, "k A 192.0.2.9": {ttl: 99, owner: "key:k8s"}},
		},
		{
			rule:   "it cannot hide names of others by a delegation",
			writer: k8s,
			steps:  "add ent 60 NS ns.test.",
			status: record.Refused,
			cause:  record.CauseOwner,
		},
		{
			rule:   "it uses an apex without other records",
			writer: k8s,
			steps:  "add @ 60 TXT x",
			status: record.OK,
			want:   map[string]ownedRecord{`example.org. TXT "x"`: {ttl: 60, owner: "key:k8s"}},
		},
		{rule: "it cannot load the zone", writer: k8s, ops: loadOps(t, 1), status: record.Refused, cause: record.CauseOwner},
		{
			rule:   "it cannot delete the zone",
			writer: k8s,
			ops:    []record.Op{record.DeleteZoneOp(name(ownedApex))},
			status: record.Refused,
			cause:  record.CauseOwner,
		},

		{
			rule:   "a lease is renewed",
			writer: leased,
			steps:  "add l 60 A 192.0.2.3",
			status: record.OK,
			want:   map[string]ownedRecord{lease: {ttl: 60, expires: 2050}},
		},
		{
			rule:   "KEY records have their own lease",
			writer: leased,
			steps:  `add n 60 KEY 256 3 13 AAAA`,
			status: record.OK,
			want:   map[string]ownedRecord{`n KEY 256 3 13 aaaa`: {ttl: 60, expires: 2070}},
		},
		{
			rule:   "adding without a lease makes a record permanent",
			writer: anonymous,
			steps:  "add l 60 A 192.0.2.3",
			status: record.OK,
			want:   map[string]ownedRecord{lease: {ttl: 60}},
		},
		{
			rule:   "replacing the RRset keeps the lease",
			writer: anonymous,
			steps:  "replace l 99 A 192.0.2.3",
			status: record.OK,
			want:   map[string]ownedRecord{lease: {ttl: 99, expires: 1100}},
		},
		{
			rule:   "replacing the RRset in several ops keeps the lease",
			writer: anonymous,
			steps:  "replace l 60 A 192.0.2.9; add l 60 A 192.0.2.3",
			status: record.OK,
			want:   map[string]ownedRecord{"l A 192.0.2.9": {ttl: 60}},
		},
		{
			rule:   "a lease does not end early",
			writer: anonymous,
			steps:  "expire l A 1099",
			status: record.Unchanged,
		},
		{
			rule:   "a lease ends",
			writer: anonymous,
			steps:  "expire l A 1100",
			status: record.OK,
			want:   map[string]ownedRecord{lease: {}},
		},
		{
			rule:   "name servers of the apex get no lease",
			writer: leased,
			steps:  "add @ 300 NS ns2.example.org.",
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "a load cannot remove records of others",
			writer: git,
			ops:    loadOps(t, 1, "g 60 A 192.0.2.1"),
			status: record.Refused,
			cause:  record.CauseGuard,
		},
	}

	for _, tt := range tests {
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

			assert.Equal(t, tt.status, res.Status, res.Reason)
			assert.Equal(t, tt.cause, res.Cause)
			if res.Cause != 0 {
				assert.NotEmpty(t, res.Reason)
			}
			assert.Equal(t, want, ownedRecords(t, s))
		})
	}
}

func TestOwnershipSurvivesLoadsAndDeletion(t *testing.T) {
	atCurrentLevelAnd(t, record.OwnerLevel, testOwnershipSurvivesLoadsAndDeletion)
}

func testOwnershipSurvivesLoadsAndDeletion(t *testing.T, level uint16) {
	s := storetest.NewAt(t, level)
	s.LoadText(exampleZone)
	s.Must(record.SetSettingOp(record.SettingRetention, record.RetentionBounds{Age: 86400, Octets: 1 << 20}.Append(nil)))

	applyAs(s, record.Writer{ID: "dhcp", Lease: 100, Start: 1000}, ownerOps(t, "add l 60 A 192.0.2.3"))
	applyAs(s, record.Writer{ID: "git"}, loadOps(t, 1, "l 60 A 192.0.2.3", "www 300 A 192.0.2.10", "n 60 A 192.0.2.9"))
	want := map[string]ownedRecord{
		"example.org. NS ns1.example.org.": {ttl: 300}, "www A 192.0.2.10": {ttl: 300},
		"l A 192.0.2.3": {ttl: 60, owner: "dhcp", expires: 1100}, "n A 192.0.2.9": {ttl: 60, owner: "git"},
	}

	assert.Equal(t, want, ownedRecords(t, s), "after a load")

	s.Must(record.Op{Kind: record.OpAnnotate, Name: name(ownedApex)})
	assert.Equal(t, want, ownedRecords(t, s), "after removing all comments")

	s.Must(record.DeleteZoneOp(name(ownedApex)))
	assert.Empty(t, ownedRecords(t, s), "after deleting the zone")

	s.Must(record.UndeleteZoneOp(name(ownedApex), 0))
	assert.Equal(t, want, ownedRecords(t, s), "after restoring the zone")
}

func TestGuardsApplyWhenALeaseStarts(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.Must(guard(ownedApex, 0, "www A"))
	w := record.Writer{Lease: 100, Start: 1000}

	assert.Equal(t, record.CauseGuard, applyAs(s, w, ownerOps(t, "add www 300 A 192.0.2.10")).Cause, "a lease for a permanent record")

	applyAs(s, w, ownerOps(t, "add www 300 A 192.0.2.10; force"))
	assert.Equal(t, record.OK, applyAs(s, record.Writer{}, ownerOps(t, "expire www A 1100")).Status, "the end of the lease")
}

func TestGuardedNamesKeepAPermanentRecord(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	applyAs(s, record.Writer{}, ownerOps(t, "add g 60 A 192.0.2.1"))
	s.Must(guard(ownedApex, 0, "g A|AAAA"))
	leased := record.Writer{Lease: 100, Start: 1000}

	steps := []struct {
		name   string
		writer record.Writer
		ops    []record.Op
		status record.Status
	}{
		{name: "a leased replacement", writer: leased, ops: ownerOps(t, "replace g 60 A 192.0.2.2"), status: record.Refused},
		{name: "the same record with a lease", writer: leased, ops: ownerOps(t, "clear g A; add g 60 A 192.0.2.1"), status: record.Refused},
		{name: "a leased addition", writer: leased, ops: ownerOps(t, "add g 60 AAAA 2001:db8::1"), status: record.OK},
		{name: "removing the permanent record", writer: record.Writer{}, ops: ownerOps(t, "clear g A"), status: record.Refused},
		{name: "a load without it", writer: record.Writer{}, ops: loadOps(t, 1, "g 60 AAAA 2001:db8::1"), status: record.Refused},
		{name: "an override", writer: record.Writer{}, ops: ownerOps(t, "clear g A; force"), status: record.OK},
		{name: "no permanent record to lose", writer: leased, ops: ownerOps(t, "replace g 60 AAAA 2001:db8::2"), status: record.OK},
	}

	for _, step := range steps {
		res := applyAs(s, step.writer, step.ops)
		assert.Equal(t, step.status, res.Status, step.name)
		if res.Status == record.Refused {
			assert.Equal(t, record.CauseGuard, res.Cause, step.name)
		}
	}
}

func TestGeneratedAddressesHaveNoOwnership(t *testing.T) {
	tests := map[string][]record.Op{
		"a pool with the address": ownerOps(t, "replace l 60 POOL 192.0.2.3"),
		"a larger pool":           ownerOps(t, "replace l 60 POOL 192.0.2.3 192.0.2.4"),
		"a loaded pool":           loadOps(t, 1, "l 60 POOL 192.0.2.3"),
	}

	for rule, ops := range tests {
		t.Run(rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			applyAs(s, record.Writer{Lease: 100, Start: 1000}, ownerOps(t, "add l 60 A 192.0.2.3"))

			s.Must(ops...)

			assert.Equal(t, ownedRecord{ttl: 60}, ownedRecords(t, s)["l A 192.0.2.3"])
		})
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
		res := applyAs(s, record.Writer{}, ownerOps(t, steps))
		assert.Equal(t, warns, strings.Contains(res.Reason, `belongs to "git"`), steps)
	}
}

// The signer replaces these records during a key rollover, and it has no owner.
func TestOwnersDoNotProtectTheDSOfSignedChildZones(t *testing.T) {
	const ds = "300 DS 1 13 2 0000000000000000000000000000000000000000000000000000000000000000"
	s := storetest.New(t)
	s.LoadText(exampleZone)
	applyAs(s, record.Writer{ID: "git"}, ownerOps(t, "add child "+ds))
	s.LoadText(strings.ReplaceAll(exampleZone, ownedApex, "child."+ownedApex))

	assert.Equal(t, record.Refused, applyAs(s, record.Writer{}, ownerOps(t, "remove child "+ds)).Status, "unsigned child zone")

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
		op.Kind = record.OpAnnotate
		op.Data = [][]byte{nil, op.Data[0]}
		return op
	}

	s.Must(disable("off 60 A 192.0.2.1"))
	replace := ownerOps(t, "replace off 60 A 192.0.2.2")
	replace[0].Flags = record.OpAnnotated

	res := applyAs(s, k8s, replace)
	assert.Equal(t, record.Refused, res.Status, "a name with a disabled record")
	assert.Equal(t, record.CauseOwner, res.Cause)

	res = applyAs(s, k8s, append(ownerOps(t, "add k 60 A 192.0.2.2"), disable("k 60 A 192.0.2.3")))
	assert.Equal(t, record.OK, res.Status, "disabling a part of its RRset")
	assert.False(t, res.HasConflict())

	// Below record.AttributesLevel, a disabled record has no owner, so the writer would lose its name.
	want := record.OK
	if level < record.AttributesLevel {
		want = record.Refused
	}
	assert.Equal(t, want, applyAs(s, k8s, append(ownerOps(t, "clear k A"), disable("k 60 A 192.0.2.2"))).Status,
		"disabling all of its RRset")
}

// Only a history with attributes can make the record permanent again.
func TestUnconfirmedLeaseOfPermanentRecordNeedsAttributesLevel(t *testing.T) {
	for level, want := range map[uint16]record.Status{record.AttributesLevel - 1: record.Refused, record.LatestLevel(): record.OK} {
		s := storetest.NewAt(t, level)
		s.LoadText(exampleZone)
		ops := append(ownerOps(t, "add www 300 A 192.0.2.10; add n 60 TXT x"), record.Confirm(time.Minute))

		res := applyAs(s, record.Writer{Lease: 50, Start: 2000}, ops)

		isPermanent := ownedRecords(t, s)["www A 192.0.2.10"] == ownedRecord{ttl: 300}
		assert.Equal(t, want, res.Status, "level %d", level)
		assert.Equal(t, want == record.Refused, isPermanent, "level %d", level)
	}
}

// Older releases then refuse the file, instead of reporting damage and discarding it.
func TestTheFirstOwnerRaisesTheFileFormat(t *testing.T) {
	s := storetest.NewAt(t, record.OwnerLevel-1)
	s.LoadText(exampleZone)
	assert.Less(t, s.Current().Format, byte(dbfile.FormatOwnerships), "format without claims")

	applyAs(s, record.Writer{ID: "git"}, ownerOps(t, "add g 60 A 192.0.2.1"))
	assert.EqualValues(t, dbfile.FormatOwnerships, s.Current().Format, "format with a claim")
}

// Nodes apply the same entries in different batches.
func TestResultsDoNotDependOnRemovedOwnership(t *testing.T) {
	atCurrentLevelAnd(t, record.OwnerLevel, testResultsDoNotDependOnRemovedOwnership)
}

func testResultsDoNotDependOnRemovedOwnership(t *testing.T, level uint16) {
	release := record.Change{Ops: ownerOps(t, "clear g; force")}
	invalid := record.Change{
		Independent: true,
		Ops:         []record.Op{record.AddOp("", name("n."+ownedApex), record.TypeA, 0, []byte{1})},
	}

	newStore := func() *storetest.Store {
		s := storetest.NewAt(t, level)
		s.LoadText(exampleZone)
		applyAs(s, record.Writer{ID: "git"}, ownerOps(t, "add g 60 A 192.0.2.1"))
		return s
	}

	inOneBatch := newStore().Apply(release, invalid)[1]

	s := newStore()
	s.Apply(release)
	inTwoBatches := s.Apply(invalid)[0]

	assert.Equal(t, inOneBatch.Zones, inTwoBatches.Zones)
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
				c.Independent = true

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
				require.FailNow(t, rule, "seed %d, step %d: %s\n%+v %q: %v %s\nbefore %v\nafter  %v",
					seed, i, key, w, steps, res.Status, res.Reason, before, after)
			}

			for key, was := range before {
				is, exists := after[key]
				mayChange := was.owner == w.ID || (was.owner == "" && !w.Limited)
				switch {
				case expiring != "":
					if due := strings.HasPrefix(key, expiring) && was.expires != 0 && was.expires <= now; due == exists {
						fail("exactly the due records expire", key)
					}
				case !mayChange && is != was:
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
			if !sameRecords && !moved {
				fail("records changed without a new serial", "")
			}
			isSingleAdd := onlyAdds && !isLoad && len(steps) == 1
			if isSingleAdd && sameRecords && moved {
				fail("the serial changed without the records", "")
			}
			if res.Status == record.Refused && !maps.Equal(before, after) {
				fail("a refused change had an effect", "")
			}
		}
		assert.GreaterOrEqual(t, len(outcomes), 7, "seed %d has too few kinds of outcomes", seed)
	}
}
