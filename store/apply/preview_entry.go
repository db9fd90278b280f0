package apply

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// PreviewedEntry is the effect on signed zones that changes would have as the next log entry.
type PreviewedEntry struct {
	Changes int             // number of changes considered; the others should be in a later entry
	Zones   []PreviewedZone // sorted by apex
	Deleted []DeletedZone   // without record.OpLenient

	// Split, unless it is 0, is the index of the first change that has to wait for the next entry,
	// since it or an earlier one replaces or deletes a signed zone that both affect.
	Split int
}

// PreviewedZone is a signed zone after the changes. It needs signing changes (record.SignedBy) in
// the same entry.
type PreviewedZone struct {
	Apex           record.Name
	ID             uint32 // of its content
	Serial         uint32
	First          int              // the first change that affects the zone
	Touched        []dnssec.Touched // RRsets that differ from the content for which the signatures were made, in key order
	Whole          bool             // that content was not served with signatures, so any of it may lack them
	Was            []byte           // record.ZoneDNSSEC before the changes; nil: the zone was not signed
	Setting        []byte           // the same after the changes; nil: the zone will not be signed
	dnssec.Content                  // after the changes

	root *btree.Node
	key  []byte
	fork *batchState
}

// InViews implements validator.ViewContent.
func (z *PreviewedZone) InViews(key []byte, fn func(view string, t record.Type, set record.Set)) {
	validator.InViews(z.Content, key, fn)
}

// ZoneSetting returns the value of a setting after the changes, or nil.
func (z *PreviewedZone) ZoneSetting(n record.ZoneSetting) []byte {
	val, _ := z.root.Get(codec.AppendZoneSettingKey(nil, z.key, n))
	return val
}

// Digest returns the rdata of the ZONEMD record that the zone needs with these ops of its signing
// changes, according to its setting ZoneZONEMD. It returns nil if the zone needs none or is too
// large (MaxZONEMDRecords). Call it before the next preview.
func (z *PreviewedZone) Digest(ops []record.Op) ([]byte, error) {
	a, err := zonemd.ParseAlgorithm(string(z.ZoneSetting(record.ZoneZONEMD)))
	if err != nil {
		return nil, nil // the setting was checked, so there is none
	}

	// The signatures are applied to the copy of the state only to compute the digest.
	b := z.fork
	root := b.tree.Freeze()
	entries := b.tree.Entries
	defer func() {
		b.tree.Revert(root, entries)
		b.zoneSettings.valid = false
	}()

	c := record.Change{
		By:  record.SignedBy,
		Ops: ops,
		Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: z.Apex, Serial: z.Serial}},
	}
	b.ch.reset()
	if res := b.applySigning(&c); res.Status == record.Refused {
		return nil, fmt.Errorf("invalid signatures for %v: %s", z.Apex, record.FormatReasons([]record.Result{res})[0].Reason)
	}
	return b.digests.compute(&zoneState{id: z.ID, apex: z.Apex, apexKey: z.key}, z.Serial, a), nil
}

// PreviewEntry returns the effect on signed zones that changes would have as the entry after the
// position at. time is in Unix nanoseconds. It skips changes that cannot affect these zones.
func (m *Machine) PreviewEntry(changes [][]byte, time int64, at *dbfile.Meta, index *nameindex.Indexer) *PreviewedEntry {
	if !m.mayAffectSigned(changes, index) {
		return &PreviewedEntry{Changes: len(changes)}
	}

	// A run stops after the change that exceeds maxEntrySignatures, and has then already applied it.
	// The preview is repeated without that change, unless it is the only one.
	for {
		s, after := m.applyOnFork(at, changes, time)
		if s.changeCount <= 1 || s.signatures-s.previousSignatures <= maxEntrySignatures {
			return s.toPreviewedEntry(m.tree.Root, after, &m.previewing)
		}
		changes = changes[:s.changeCount-1] // the last one needs an entry of its own
	}
}

// MayStartSigning reports whether an encoded change may affect a signed zone although there is none
// yet. It does not decode the change.
func MayStartSigning(change []byte) bool {
	if record.Level(change) < signingLevel || record.IsIndependent(change) {
		return false
	}
	return record.HasOp(change, mayStartSigning)
}

func mayStartSigning(op record.Op) bool {
	return op.Kind == record.OpZoneUndelete || op.IsZoneSetting(record.ZoneDNSSEC)
}

// PreviewEntry returns the effect of a change on signed zones after the changes so far, like
// Machine.PreviewEntry. Use the result before the next change.
func (pv *Preview) PreviewEntry(c record.Change) (*PreviewedEntry, error) {
	c.ID = record.RequestID{}
	encoded, err := c.AppendProposal(nil)
	if err != nil {
		return nil, fmt.Errorf("invalid change: %w", err)
	}

	if pv.m.counters.Signed == 0 && !slices.ContainsFunc(c.Ops, mayStartSigning) {
		return &PreviewedEntry{Changes: 1}, nil
	}

	before := pv.m.tree.Freeze()
	s, after := pv.m.applyOnFork(&pv.at, [][]byte{encoded}, pv.now)
	return s.toPreviewedEntry(before, after, &pv.m.previewing), nil
}

// applyOnFork applies changes to a copy of the state. It returns their effects and the new root.
func (m *Machine) applyOnFork(at *dbfile.Meta, changes [][]byte, time int64) (*signingScope, *btree.Node) {
	entry := Entry{Index: at.Index + 1, Time: time, Changes: changes}
	for _, c := range changes {
		entry.Level = max(entry.Level, record.Level(c))
	}

	for excluded := (exclusions{}); ; {
		fork := &machineState{tree: trackedTree{Tree: m.tree.Fork()}, counters: m.counters}
		fork.requests.seq = m.requests.seq // only read

		s := &signingScope{zones: make(map[string]*touchedZone)}
		b := m.previewing.reset(fork, at, excluded)
		b.signed.isPreview = true
		b.signed.scope = s

		_, err := b.run([]Entry{entry}, at.Index)
		b.ch.reset()
		s.signedChanged = b.signed.changed

		if err == nil {
			return s, fork.tree.Freeze()
		}
		excluded.add(err)
	}
}

// toPreviewedEntry returns the recorded effects between two roots.
func (s *signingScope) toPreviewedEntry(before, after *btree.Node, fork *batchState) *PreviewedEntry {
	out := &PreviewedEntry{Changes: s.changeCount, Deleted: s.deleted, Split: s.split}
	slices.SortFunc(s.signedChanged, func(a, b signedZoneChange) int { return cmp.Compare(a.apexKey, b.apexKey) })
	for i := range s.signedChanged {
		apexKey := s.signedChanged[i].apexKey
		v, _ := codec.ReadZone(after, []byte(apexKey))
		recorded := s.zone([]byte(apexKey))

		z := PreviewedZone{
			Apex:   v.Apex,
			ID:     v.ID,
			Serial: v.Serial,
			First:  recorded.first,
			Whole:  recorded.signingStarted,
			root:   after,
			key:    []byte(apexKey),
			fork:   fork,
		}

		z.Content = scan.Reader{Root: after}.Content(v.ID)
		z.Setting = z.ZoneSetting(record.ZoneDNSSEC)
		z.Was, _ = before.Get(codec.AppendZoneSettingKey(nil, z.key, record.ZoneDNSSEC))
		z.compareWithBase(before)
		out.Zones = append(out.Zones, z)
	}
	return out
}

// mayAffectSigned reports whether changes may affect a zone that is signed or will be.
func (m *Machine) mayAffectSigned(changes [][]byte, index *nameindex.Indexer) bool {
	for _, encoded := range changes {
		c, err := record.DecodeChange(encoded)
		if err == nil && slices.ContainsFunc(c.Ops, func(op record.Op) bool { return m.opMayAffectSigned(&op, index) }) {
			return true
		}
	}
	return false
}

// opMayAffectSigned reports whether an op may change a zone that the cluster signs.
func (m *Machine) opMayAffectSigned(op *record.Op, index *nameindex.Indexer) bool {
	if mayStartSigning(*op) {
		return true
	}

	if m.counters.Signed == 0 {
		return false
	}

	switch op.Kind {
	case record.OpSetting, record.OpZoneCreate, record.OpZoneEnsure, record.OpLoadBegin, record.OpLoadAdd, record.OpLoadAbort,
		record.OpAnnotate, record.OpZoneImport, record.OpLoadSets, record.OpOverride, record.OpConfirm, record.OpWriter, record.OpObserve:
		return false
	case record.OpAttributes, record.OpRestoring, record.OpContext, record.OpReencrypt, record.OpLoadKeep:
		return false
	case record.OpZoneDelete, record.OpLoadCommit: // names below the deleted zone then belong to another one
		return true
	case record.OpZoneSetting:
		if op.Type == record.ZoneMember { // its catalog changes, too
			return true
		}
	}

	name := op.Name
	if op.Zone != "" {
		name = op.Zone
	}

	zoneOf := index.Zone
	if index.None() { // the index of names is still being built
		zoneOf = zonesIn{m.tree.Root}.Zone
	}

	key := name.Key()
	ref, ok := zoneOf(key)
	if ok && m.isSigned(key[:ref.KeyLen]) {
		return true
	}

	// If the op names no zone and its name is an apex, it may be about the DS RRset in the parent zone.
	isApex := ok && ref.KeyLen >= len(key)
	if !isApex || op.Zone != "" || len(key) == 0 {
		return false
	}
	ref, ok = zoneOf(record.ParentKey(key))
	return ok && m.isSigned(key[:ref.KeyLen])
}

func (m *Machine) isSigned(apexKey []byte) bool {
	_, is := m.tree.Root.Get(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneDNSSEC))
	return is
}

// LongestTTL returns the longest TTL of the zone's data in seconds, including that of views.
func (z *PreviewedZone) LongestTTL() (ttl uint32) {
	for _, space := range [...]byte{keyformat.RRset, keyformat.InView} {
		for _, set := range (scan.Reader{Root: z.root}).Prefix(keyformat.AppendID(nil, space, z.ID)) {
			ttl = max(ttl, record.Set(set).TTL())
		}
	}
	return ttl
}
