package signer_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// zoneParts are the parts of a random zone. Each has one of its variants, whose records are separated
// by commas. % stands for the number of the part.
var zoneParts = []struct {
	count    int
	isLocal  bool // no primary sends such records
	variants []string
}{
	{
		count:    4,
		isLocal:  false,
		variants: []string{"", "h% A 192.0.2.1", "h% A 192.0.2.1,h% A 192.0.2.2", "h% 30 A 192.0.2.1", "h% A 192.0.2.1,h% TXT x"},
	},
	{count: 2, isLocal: false, variants: []string{"", "a.b.deep% A 192.0.2.1", "b.deep% TXT x", "*.deep% A 192.0.2.1,a.b.deep% CNAME ns"}},
	{
		count:    2,
		isLocal:  false,
		variants: []string{"", "sub% A 192.0.2.1", "sub% NS ns", "sub% NS ns,sub% DS 1 15 2 " + strings.Repeat("ab", 32)},
	},
	{
		count:    2,
		isLocal:  false,
		variants: []string{"", "www.sub% A 192.0.2.1", "d.e.sub% NS ns", "d.sub% NS ns.d.sub%,ns.d.sub% A 192.0.2.1,z.sub% A 192.0.2.1"},
	},
	{count: 1, isLocal: false, variants: []string{"", "old DNAME example.", "old TXT x,a.old A 192.0.2.1"}},
	{
		count:   2,
		isLocal: true,
		variants: []string{
			"pool% POOL 192.0.2.1*9 192.0.2.2*1", "pool% POOL 192.0.2.1*1 192.0.2.3*1", "pool% POOL 192.0.2.1 192.0.2.2", "",
		},
	},
	{count: 1, isLocal: true, variants: []string{"", "alias ALIAS target.example.", "alias ALIAS target.example.,alias TXT x"}},
	{
		count:   2,
		isLocal: true,
		variants: []string{
			"", "split% A 192.0.2.1", "split% A 192.0.2.1,split%@office A 10.0.0.1",
			"split% A 192.0.2.1,split%@office POOL 10.0.0.1*2 10.0.0.2*1", "split% POOL 192.0.2.1*2 192.0.2.2*1,split%@office A 10.0.0.2",
		},
	},
}

// replacedZone is a signed zone whose content is replaced in every possible way.
type replacedZone struct {
	*node
	rand        *rand.Rand
	policy      string
	denial      dnssec.Denial
	journal     record.JournalBounds
	isSecondary bool
	variants    map[[2]int]string // by index in zoneParts and number
	target      *record.Observation
}

var child = record.MustName("child.signed.test.")

func openReplacedZone(t *testing.T, z *replacedZone) *replacedZone {
	t.Helper()
	z.node = open(t, true, 60)
	z.variants = map[[2]int]string{}
	z.do(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)))
	z.resolveAlias()
	z.do(append(z.settings(), z.line("child NS ns"))...)

	soa := z.parse()[0]
	ns := z.line("child NS ns")
	policy := z.policyOp(z.policy)
	policy.Name = child
	z.do(record.CreateZoneOp(child, 1, slices.Concat(soa.Data, ns.Data)), policy)

	testenv.Until(z.t, "the DS of the child zone is added", func() bool {
		view := z.store.View()
		defer view.Close()
		zone, _ := view.FindZone(apex)
		return view.Get(zone.ID, child.Key(), record.TypeDS) != nil
	})

	if z.isSecondary {
		z.do(record.SetZoneSettingOp(apex, record.ZoneSecondary, []byte("127.0.0.1")))
	}
	return z
}

func (z *replacedZone) settings() []record.Op {
	ops := []record.Op{z.policyOp(z.policy)}
	if z.journal != (record.JournalBounds{}) {
		value := z.journal.Append(nil)
		ops = append(ops, record.SetZoneSettingOp(apex, record.ZoneJournal, value))
	}
	return ops
}

// parse returns the SOA and the RRsets of these lines.
func (z *replacedZone) parse(lines ...string) []record.RRset {
	z.t.Helper()
	return storetest.RRsets(z.t, "$ORIGIN signed.test.\n$TTL 60\n@ SOA ns host 1 3600 900 604800 60\n"+strings.Join(lines, "\n")+"\n")
}

// line returns the op that adds a record, given as in a zone file.
func (z *replacedZone) line(text string) record.Op {
	z.t.Helper()
	set := z.parse(text)[1]
	return record.AddOp("", set.Name, set.Type, set.TTL, set.Data...)
}

func (z *replacedZone) contentOf(sets []record.RRset) *draft.Content {
	z.t.Helper()
	c := draft.New(apex, draft.Bounds{})
	put := func(r draft.Record) error { return c.Add(r.Name, r.Type, r.TTL, r.Data) }
	require.NoError(z.t, draft.EachRecord(slices.Values(sets), put))
	return c
}

// nextContent changes few or many parts, and returns the resulting zone.
func (z *replacedZone) nextContent() *draft.Content {
	z.t.Helper()
	lines := []string{"@ NS ns", "ns A 192.0.2.53", "child NS ns", "fixed A 192.0.2.1", "cut NS ns"}
	oneIn := []int{1, 3, 8}[z.rand.IntN(3)]
	for i, part := range zoneParts {
		for n := 0; n < part.count && !(part.isLocal && z.isSecondary); n++ {
			if _, has := z.variants[[2]int{i, n}]; !has || z.rand.IntN(oneIn) == 0 {
				z.variants[[2]int{i, n}] = strings.ReplaceAll(part.variants[z.rand.IntN(len(part.variants))], "%", fmt.Sprint(n))
			}
			lines = append(lines, strings.Split(z.variants[[2]int{i, n}], ",")...)
		}
	}

	return z.contentOf(z.parse(lines...))
}

func (z *replacedZone) flags() uint8 {
	if z.isSecondary {
		return record.OpTransferred | record.OpLenient
	}
	return 0
}

func (z *replacedZone) wantApplied(res record.Result, err error) {
	z.t.Helper()
	require.NoError(z.t, err)
	require.NotEqual(z.t, record.Refused, res.Status, record.FormatReasons([]record.Result{res})[0].Reason)
}

func (z *replacedZone) load(l draft.Load, c *draft.Content) {
	z.t.Helper()
	l.Flags |= z.flags()
	z.wantApplied(l.Run(z.t.Context(), proposer(z.propose), c))
}

// replace applies the difference as an ordinary change if it can, as zone replace, sync and transfers do.
func (z *replacedZone) replace() {
	view := z.store.View()
	d, _ := draft.On(view, z.nextContent(), z.flags())
	view.Close()
	d.Pre = nil // the signer may change the serial at any time
	res, _, err := d.Commit(z.t.Context(), proposer(z.propose))
	z.wantApplied(res, err)
}

// edits returns ops that add a name, extend a signed RRset and remove an unsigned one.
func (z *replacedZone) edits() []record.Op {
	remove := z.line("cut NS ns")
	remove.Kind = record.OpRemove
	remove.TTL = 0
	n := z.rand.IntN(250)
	return []record.Op{z.line(fmt.Sprintf("a.new%d TXT x", n)), z.line(fmt.Sprintf("fixed A 198.51.100.%d", n)), remove}
}

func (z *replacedZone) resolveAlias() {
	addresses := []netip.Addr{netip.AddrFrom4([4]byte{203, 0, 113, byte(z.rand.IntN(250))}), netip.MustParseAddr("2001:db8::1")}
	next := &record.Observation{Addresses: addresses[:1+z.rand.IntN(2)]}
	observe := record.Observe(record.SubjectOfTarget(record.MustName("target.example.")), z.target, next)
	z.do(observe, record.Remake(apex, record.MustName("alias.signed.test.")))
	z.target = next
}

// rollBack returns to the version before a load, if that is retained, and edits it in the same change.
func (z *replacedZone) rollBack() {
	z.proposeTogether(record.Change{Ops: z.edits()}, loadChange(z.nextContent(), z.rand))
	z.verifyAsFromScratch("after a change and a load that arrived together", z.denial)

	view := z.store.View()
	versions := slices.DeleteFunc(view.RetainedOf(apex), func(v store.ZoneVersion) bool { return v.Deleted })
	view.Close()
	if len(versions) == 0 {
		z.load(draft.Load{Steps: true}, z.nextContent())
		return
	}

	newest := slices.MaxFunc(versions, func(a, b store.ZoneVersion) int { return int(a.Serial) - int(b.Serial) })
	ops := []record.Op{record.ReturnZoneOp(apex, 0).WithSerial(newest.Serial), z.edits()[0]}
	if res := z.tryChange(ops...); res.Cause != record.CauseSignatures { // the server would load the result instead
		z.wantApplied(res, nil)
	}
}

// loadChange returns a change that loads a whole zone.
func loadChange(c *draft.Content, r *rand.Rand) record.Change {
	id := record.LoadID{1, byte(r.IntN(256))}
	ops := []record.Op{record.BeginLoadOp(id, apex)}
	for set := range c.RRsets() {
		ops = append(ops, record.LoadAddOp(id, set.Name, set.Type, set.TTL, set.Data...))
	}
	return record.Change{Ops: append(ops, record.CommitLoadOp(id, apex, 0))}
}

// proposeTogether proposes changes that arrive at the same time. Each may need too many signatures.
func (z *replacedZone) proposeTogether(changes ...record.Change) {
	z.t.Helper()
	for len(changes) > 0 {
		results, err := z.proposeEntry(changes)
		require.NoError(z.t, err)
		for _, res := range results {
			if res.Cause != record.CauseSignatures {
				z.wantApplied(res, nil)
			}
		}

		changes = changes[len(results):]
	}
}

var deleteZone = record.DeleteZoneOp(apex).WithFlags(record.OpLenient)

func (z *replacedZone) undelete() {
	z.proposeTogether(record.Change{Ops: z.edits()}, record.Change{Ops: []record.Op{deleteZone}})
	z.do(record.UndeleteZoneOp(apex, 0))
}

// restore takes a backup, changes the zone, and restores the backup with a function.
func (z *replacedZone) restore(load func(backup *store.View)) {
	backup := z.store.View()
	defer backup.Close()
	z.replace()
	load(backup)
}

func (z *replacedZone) loadBackup(backup *store.View, more ...record.Op) {
	z.t.Helper()
	zone, _ := backup.FindZone(apex)
	content := z.contentOf(slices.Collect(backup.RRsets(zone.ID, "")))
	z.load(draft.Load{Flags: record.OpLenient, Steps: z.rand.IntN(2) == 0, More: more}, content)
}

// restoreWithKeys deletes the zone, and restores it as into a new cluster.
func (z *replacedZone) restoreWithKeys(backup *store.View) {
	z.t.Helper()
	z.do(deleteZone)
	var ops []record.Op

	for _, n := range []record.ZoneSetting{record.ZoneKey, record.ZoneSigning} {
		value := backup.ZoneSetting(apex, n)
		ops = append(ops, record.SetZoneSettingOp(apex, n, value).WithFlags(record.OpSigner))
	}

	z.loadBackup(backup, append(ops, z.settings()...)...)
}

// create loads a zone that does not exist and starts signing it, as a clone or an import does.
func (z *replacedZone) create() {
	z.do(deleteZone)
	z.load(draft.Load{More: z.settings()}, z.nextContent())
	testenv.Until(z.t, "the zone is signed", func() bool { return z.status().State == signer.StateSigned })
}

// After every way to replace content, the chain and the set of signed RRsets equal those of the same
// content signed from scratch, on each side of each threshold.
func TestReplacedContentIsSignedAsFromScratch(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}

	operations := []struct {
		name       string
		isTransfer bool // a primary can cause it
		do         func(z *replacedZone)
	}{
		{name: "a load", isTransfer: true, do: func(z *replacedZone) { z.load(draft.Load{}, z.nextContent()) }},
		{name: "a replacement", isTransfer: true, do: (*replacedZone).replace},
		{name: "a load in parts", isTransfer: true, do: func(z *replacedZone) { z.load(draft.Load{Steps: true}, z.nextContent()) }},
		{
			name:       "a load with further ops",
			isTransfer: false,
			do:         func(z *replacedZone) { z.load(draft.Load{Steps: true, More: z.edits()}, z.nextContent()) },
		},
		{name: "new addresses of an ALIAS", isTransfer: false, do: (*replacedZone).resolveAlias},
		{name: "a rollback", isTransfer: false, do: (*replacedZone).rollBack},
		{name: "an undelete", isTransfer: false, do: (*replacedZone).undelete},
		{name: "a restore", isTransfer: false, do: func(z *replacedZone) { z.restore(func(backup *store.View) { z.loadBackup(backup) }) }},
		{name: "a restore with keys", isTransfer: false, do: func(z *replacedZone) { z.restore(z.restoreWithKeys) }},
		{name: "an import", isTransfer: false, do: (*replacedZone).create},
	}

	large := signer.Thresholds{ComparedRRsets: 5, WalkedNames: 3, ValidatedNames: 4}
	steps := large
	steps.Signatures = 32
	steps.RRsetsPerLoadStep = 5
	steps.NamesPerReuseStep = 4
	huge := steps
	huge.ReusedRRsets = 5

	tests := []struct {
		rule        string
		thresholds  signer.Thresholds
		journal     record.JournalBounds
		isSecondary bool
	}{
		{rule: "a small zone"},
		{rule: "a short journal", journal: record.JournalBounds{Bytes: 200}},
		{rule: "too large for a diff", thresholds: large},
		{rule: "too many signatures for an entry", thresholds: steps},
		{rule: "too large to reuse signatures at once", thresholds: huge},
		{rule: "transfers", thresholds: steps, isSecondary: true},
	}

	for i, tt := range tests {
		for denial, option := range []string{dnssec.NSEC: "", dnssec.NSEC3: ",nsec3", dnssec.OptOut: ",nsec3-optout"} {
			t.Run(tt.rule+option, func(t *testing.T) {
				tt.thresholds.Apply(t)
				synctest.Test(t, func(t *testing.T) {
					z := openReplacedZone(t, &replacedZone{
						rand: rand.New(rand.NewPCG(uint64(i), uint64(denial))), policy: "on,propagation=1s" + option,
						denial: dnssec.Denial(denial), journal: tt.journal, isSecondary: tt.isSecondary,
					})

					for done := 0; done < len(operations); {
						for _, op := range operations {
							if op.isTransfer || !z.isSecondary {
								t.Log(op.name)
								op.do(z)
								z.verifyAsFromScratch("after "+op.name, z.denial)
								done++
							}
						}
					}
				})
			})
		}
	}
}

// A backup has no signatures for views and weighted pools. Those of other RRsets are kept, and the
// missing ones may exceed the limit for an entry. Each of them counts towards the size of a step.
func TestRestoreWithKeysSignsViewsInSteps(t *testing.T) {
	signer.Thresholds{Signatures: 16, RRsetsPerLoadStep: 10}.Apply(t)
	synctest.Test(t, func(t *testing.T) {
		z := openReplacedZone(t, &replacedZone{rand: rand.New(rand.NewPCG(1, 1)), policy: "on,propagation=1s,nsec3"})
		for i := range 10 {
			z.do(z.line(fmt.Sprintf("pool%d POOL 192.0.2.1*2 192.0.2.2*1", i)))
		}
		backup := z.store.View()
		defer backup.Close()

		before := z.signer.Stats().Signatures
		z.restoreWithKeys(backup)

		z.verifyAsFromScratch("after the restore", dnssec.NSEC3)
		assert.LessOrEqual(t, z.signer.Stats().Signatures-before, uint64(30), "for 20 weighted addresses")
	})
}

// retainLargeVersion loads 20 hosts and then an empty zone. It returns the op that brings the hosts back.
func (z *replacedZone) retainLargeVersion() record.Op {
	lines := []string{"@ NS ns"}
	for i := range 20 {
		lines = append(lines, fmt.Sprintf("h%d A 192.0.2.1", i))
	}
	z.load(draft.Load{}, z.contentOf(z.parse(lines...)))
	serial := z.tryChange(add("www", 1)).Zones[0].Serial

	z.load(draft.Load{}, z.contentOf(z.parse("@ NS ns")))
	return record.ReturnZoneOp(apex, 0).WithSerial(serial)
}

// A large retained version returns with signatures that are due, but not with expired ones.
func TestRollbackServesNoExpiredSignatures(t *testing.T) {
	signer.Thresholds{Signatures: 16, RRsetsPerLoadStep: 5, ComparedRRsets: 5}.Apply(t)
	tests := []struct {
		name string
		age  time.Duration
		want record.Cause
	}{
		{name: "due", age: 5 * time.Minute},
		{name: "expired", age: 11 * time.Minute, want: record.CauseSignatures},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				z := &replacedZone{node: open(t, true, 60)}
				z.do(z.policyOp("on,validity=10m"))
				rollback := z.retainLargeVersion()

				time.Sleep(tt.age)

				assert.Equal(t, tt.want, z.tryChange(rollback).Cause)
			})
		})
	}
}

// signedRRset returns the stored A RRset of a name, including its signatures.
func (z *replacedZone) signedRRset(label string) string {
	view := z.store.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)
	return string(view.Get(zone.ID, record.MustName(label+".signed.test.").Key(), record.TypeA))
}

// A rollback that is too large for one entry keeps its old signatures, which may expire before the next
// regular pass.
func TestRollbackIsFollowedByAPass(t *testing.T) {
	signer.Thresholds{Signatures: 16, RRsetsPerLoadStep: 5, ComparedRRsets: 5}.Apply(t)
	synctest.Test(t, func(t *testing.T) {
		z := &replacedZone{node: open(t, true, 60)}
		z.do(z.policyOp("on,validity=31m")) // one pass per minute
		rollback := z.retainLargeVersion()

		// Between two passes, when most signatures are due and none has expired.
		time.Sleep(14*time.Minute + 20*time.Second)
		z.do(rollback)
		returned := z.signedRRset("h0")

		time.Sleep(reactionTime)
		assert.NotEqual(t, returned, z.signedRRset("h0"), "the signature was not renewed")

		z.verify("after the rollback")
	})
}

// A new delegation occludes all names below it, even if more of them than the limit for signatures
// need no update.
func TestDelegationOccludesNamesAfterMuchGlue(t *testing.T) {
	signer.Thresholds{Signatures: 16}.Apply(t)
	synctest.Test(t, func(t *testing.T) {
		z := &replacedZone{node: open(t, true, 60)}
		z.do(z.policyOp("on,nsec3"))
		z.do(z.line("a.sub NS ns"), z.line("z.sub A 192.0.2.1"))
		for i := range 20 {
			z.do(z.line(fmt.Sprintf("glue%d.a.sub A 192.0.2.1", i)))
		}

		z.do(z.line("sub NS ns"))

		z.verifyAsFromScratch("after the delegation", dnssec.NSEC3)
	})
}
