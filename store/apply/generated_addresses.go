package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/addresses"
	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
)

// A POOL or an ALIAS, the address source of its name, generates all A and AAAA records of the name
// from observations: the results of health checks and of resolving ALIAS targets. They are
// generated when the source is written, and by OpRemake, but at no other time, so that each serial
// identifies one version of the zone.

// sourcePresence records whether any zone has a POOL, an ALIAS or a VIEW. Most changes need no
// other information about them.
type sourcePresence uint8

const (
	sourcesUnknown sourcePresence = iota
	noSources
	hasSources
)

// checkGenerated refuses an op that changes generated records, or others that a POOL or an ALIAS
// excludes.
func (b *batchState) checkGenerated(tg *target, op *record.Op) error {
	t := tg.t
	if t == record.TypeRRSIG && len(tg.data) > 0 {
		t = b.coveredType(tg.data)
		if t == 0 {
			return nil
		}
	}
	switch {
	case op.Kind == record.OpRemoveName:
		if !tg.update {
			return nil // it is removed, too
		}
	case t == record.TypeNS && len(tg.data) > 0:
		b.reproducesOldBug = tg.t == record.TypeRRSIG // 0.3.0 reads signatures as servers, too, and may panic
		err := b.checkNameServers(tg)
		b.reproducesOldBug = false
		return err
	case !b.excludedBySource(t) || t == record.TypeCNAME && len(tg.data) == 0:
		return nil
	}
	source, set := b.sourceAt(tg.z, tg.name)
	if source == 0 {
		return nil
	}
	return refuse(record.ReasonGenerated, tg.owner, source, sourceText(source, set.First()))
}

// sourceText returns the data of a POOL or an ALIAS as users write it.
func sourceText(t record.Type, rdata []byte) string {
	if t == record.TypeAlias {
		return record.Name(rdata).String()
	}
	return string(rdata)
}

// checkNameServers refuses name servers with generated addresses: resolvers cache addresses of name
// servers for a long time, and the parent zone may have copies.
func (b *batchState) checkNameServers(tg *target) error {
	for _, d := range tg.data {
		server := record.Name(d)
		if !server.In(tg.z.apex) {
			continue
		}
		if source, _ := b.sourceAt(tg.z, server.Key()); source != 0 {
			return refuse(record.ReasonGeneratedNS, server, source)
		}
	}
	return nil
}

// setSource stores a POOL or an ALIAS and generates its addresses.
func (b *batchState) setSource(tg target) error {
	if tg.update || tg.transferred {
		return refuse(record.ReasonLocalType, tg.t)
	}
	if b.level < record.Level5 {
		return refuse(record.ReasonNeedsLevel, tg.t, record.Level5)
	}
	if err := b.checkSource(&tg); err != nil {
		return err
	}
	b.sources, tg.lenient = hasSources, true
	if err := b.writeRRset(tg, tg.data, nil, !tg.replace); err != nil {
		return err
	}
	if tg.keepTTL && b.level >= record.Level7 {
		_, set := b.sourceAt(tg.z, tg.name)
		tg.ttl = set.TTL()
	}
	if tg.t == record.TypePool && tg.ttl > poolWarningTTL && !tg.z.isLoad() && b.ch.warning == nil {
		b.ch.warning = record.NewReason(record.ReasonNotePoolTTL, tg.owner, tg.ttl)
	}
	return b.generateAddresses(tg.z, tg.owner, tg.name)
}

// poolWarningTTL is the longest TTL of a POOL without a warning, in seconds.
const poolWarningTTL = 300

// checkSource refuses a POOL or an ALIAS where generated addresses are invalid.
func (b *batchState) checkSource(tg *target) error {
	z := tg.z
	if len(tg.data) != 1 {
		return refuse(record.ReasonOneMaker, tg.owner, len(tg.data), tg.t)
	}
	existing, set := b.sourceAt(z, tg.name)
	switch {
	case existing != 0 && existing != tg.t:
		return refuse(record.ReasonOtherMaker, tg.owner, existing)
	case existing != 0 && !tg.replace && string(set.First()) != string(tg.data[0]):
		return refuse(record.ReasonSecondMaker, tg.owner, existing, sourceText(existing, tg.data[0]))
	}
	candidate := *tg
	candidate.neighbors = b.findNeighbors(z, tg.name, tg.t)
	if candidate.neighbors.cname { // even in lenient mode
		return refuse(record.ReasonBesideCNAME, tg.owner)
	}
	if !tg.lenient {
		if err := b.checkNeighbors(&candidate); err != nil {
			return err
		}
	}
	// A delegation can be added above an existing POOL or ALIAS. A dump of such a zone must load,
	// and an undo must be able to restore it.
	isRestored := b.ch.restoring && tg.lenient && b.level >= record.UndoLevel
	allowOccluded := z.isLoad() && b.level >= record.Level6 || isRestored
	for cut := tg.name; len(cut) > len(z.apexKey) && !allowOccluded; cut = record.ParentKey(cut) {
		if names.SetIn(b.tree.Root, z.id, cut, record.TypeNS) != nil {
			cutName, _ := record.NameFromKey(cut)
			return refuse(record.ReasonMakerDelegated, cutName, tg.owner, tg.t)
		}
	}
	if ns := names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeNS); ns != nil {
		for it := ns.Data(); it.Next(); {
			if record.Name(it.RData()).Equal(tg.owner) {
				return refuse(record.ReasonMakerOfNS, tg.owner, z.apex)
			}
		}
	}
	if z.isLoad() {
		return nil
	}
	return b.checkSourcesSigned(z, names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeSOA))
}

// checkSourcesSigned refuses a POOL or an ALIAS in an externally signed zone, since generated
// addresses would have no signatures. If z is a load, it is only refused if it contains one.
func (b *batchState) checkSourcesSigned(z *zoneState, soa record.Set) error {
	if soa == nil || !b.externallySigned(z.apexKey, soa) || z.isLoad() && !scan.HasSets(b.tree.Root, layout.Maker, z.id) {
		return nil
	}
	return refuse(record.ReasonMakerUnsigned, z.apex)
}

// isGeneratedInLoad reports whether a load adds addresses to a name whose POOL or ALIAS has already
// generated them. They are skipped: a zone file written by Eider contains both.
func (b *batchState) isGeneratedInLoad(z *zoneState, op *record.Op) (skip bool, err error) {
	if !b.excludedBySource(op.Type) {
		return false, nil
	}
	source, set := b.sourceAt(z, b.name)
	if source == 0 {
		return false, nil
	}
	if op.Type == record.TypeCNAME {
		return false, refuse(record.ReasonMakerAndCNAME, op.Owner, source)
	}
	if op.Type == record.TypeNoAddress {
		return true, nil
	}
	_, known := addresses.Generate(b.source(z, "", source, set.First()), b.observed)
	if !known {
		b.deleteGenerated(z, b.name, record.TypeNoAddress)
	}
	return known, nil
}

// source returns a POOL or an ALIAS of a zone with its audience: the clients of a view, or all
// clients if view is empty.
func (b *batchState) source(z *zoneState, view string, t record.Type, rdata []byte) addresses.Source {
	return addresses.Source{Audience: record.Audience{View: view, Zone: z.apex}, Type: t, RData: rdata, Level: b.level}
}

// generateAddresses generates the addresses of a name with a POOL or an ALIAS from the current
// observations.
func (b *batchState) generateAddresses(z *zoneState, owner record.Name, name []byte) error {
	source, set := b.sourceAt(z, name)
	if source == 0 {
		return nil
	}
	ttl := set.TTL()
	m, known := addresses.Generate(b.source(z, "", source, set.First()), b.observed)
	if !known {
		b.restoreAddresses(z, name)
		return b.ensureNameExists(z, owner, name, ttl)
	}
	b.generateShares(z, owner, name, ttl, m.Shares)
	data := m.RData()
	for i, t := range addresses.Types {
		if len(data[i]) == 0 {
			b.deleteGenerated(z, name, t)
			continue
		}
		if err := b.writeRRset(target{z: z, owner: owner, name: name, t: t, ttl: ttl, lenient: true}, data[i], nil, false); err != nil {
			return err
		}
	}
	return b.ensureNameExists(z, owner, name, ttl)
}

// ensureNameExists makes a name with a POOL or an ALIAS exist while it has no address
// (record.TypeNoAddress).
func (b *batchState) ensureNameExists(z *zoneState, owner record.Name, name []byte, ttl uint32) error {
	if b.level < record.Level6 {
		return nil
	}
	for _, family := range addresses.Types {
		if names.SetIn(b.tree.Root, z.id, name, family) != nil {
			b.deleteGenerated(z, name, record.TypeNoAddress)
			return nil
		}
	}
	return b.writeRRset(target{z: z, owner: owner, name: name, t: record.TypeNoAddress, ttl: ttl, lenient: true},
		[][]byte{record.NoAddressData}, nil, false)
}

// restoreAddresses restores the addresses that a name had before this change, if it has none.
// Clients remove them in the change that adds an ALIAS, whose target has not been resolved yet.
func (b *batchState) restoreAddresses(z *zoneState, name []byte) {
	var keys [2][]byte
	for i, t := range addresses.Types {
		keys[i] = layout.AppendSet(nil, layout.RRset, z.id, name, t)
		if _, has := b.tree.Get(keys[i]); has {
			return
		}
	}
	writes := b.ch.undo[b.ch.opStart:]
	for _, key := range keys {
		if i := slices.IndexFunc(writes, func(u undo) bool { return u.had && bytes.Equal(u.key, key) }); i >= 0 {
			b.put(key, writes[i].old)
		}
	}
}

func (b *batchState) deleteGenerated(z *zoneState, name []byte, t record.Type) {
	b.delete(layout.AppendSet(nil, layout.RRset, z.id, name, t))
}

// removeGenerated removes the addresses of a POOL or an ALIAS that an op has removed.
func (b *batchState) removeGenerated(tg *target) {
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA, record.TypeNoAddress} {
		if t.Address() || b.level >= record.Level6 {
			b.deleteGenerated(tg.z, tg.name, t)
		}
	}
	b.generateShares(tg.z, tg.owner, tg.name, 0, nil)
}

// regenerate applies OpRemake.
func (b *batchState) regenerate(op *record.Op) error {
	if op.Type != 0 || op.TTL != 0 || op.Flags != 0 || len(op.Data) > 0 {
		return refuse(record.ReasonBadRemake, op.Kind)
	}
	b.name = op.Owner.AppendKey(b.name[:0])
	z, err := b.zoneFor(op.Zone, op.Owner, b.name, record.TypeA)
	if err != nil {
		return err
	}
	inView := b.hasSourceInView(z, b.name)
	source, set := b.sourceAt(z, b.name)
	if source == 0 && !inView {
		b.ch.absentTargets++
		return nil
	}
	z.recordWrite(op.Flags)
	if inView {
		if b.generateInViews(z, op.Owner, b.name) {
			b.markViewsChanged(z, b.name)
		}
		source, set = b.sourceAt(z, b.name)
		if source == 0 {
			return nil
		}
	}
	return b.generateAddresses(z, set.Owner(op.Owner.Lower()), b.name)
}

// generateShares generates the per-address RRsets of a weighted pool, for clients that are in no
// view or whose view has no records of its own at the name.
func (b *batchState) generateShares(z *zoneState, owner record.Name, name []byte, ttl uint32, shares []addresses.Share) {
	prefix := layout.AppendShares(nil, z.id, name, "")
	generated := map[string]record.Set{}
	addresses.ShareSets(shares, "", func(view string, t record.Type, data [][]byte) {
		set := record.RRset{Owner: owner.Lower(), Type: t, TTL: ttl, Data: data}
		generated[string(record.AppendTypeKey(append(layout.AppendInView(nil, z.id, name, ""), view...), t))] = set.Append(nil)
	})
	if b.replaceViewRRsets(prefix, func([]byte) bool { return true }, generated) {
		b.markViewsChanged(z, name)
	}
}

// coveredType returns the covered type that decides whether signatures may exist next to a POOL or
// an ALIAS. It returns 0 if they need no check.
func (b *batchState) coveredType(signatures [][]byte) record.Type {
	if b.level < record.Level6 {
		covered := record.Covered(signatures[0])
		if covered == record.TypeNS && b.acceptsNSSignatureFirst() {
			return 0
		}
		return covered
	}
	for _, s := range signatures {
		if covered := record.Covered(s); b.excludedBySource(covered) {
			return covered
		}
	}
	return 0
}

// acceptsNSSignatureFirst reports whether the cluster accepts an RRSIG op whose first signature
// covers NS. Releases before feature level 5 do. Release 0.3.0 refuses such an op at any level
// (record.Change.AppendProposal). Once all nodes run that release or a later one, the leader begins
// the upgrade to level 5, and from then on the op is refused until level 6.
//
// No rule suits both while nodes of 0.3.0 and of an earlier release are in one cluster.
func (b *batchState) acceptsNSSignatureFirst() bool {
	level, _ := b.tree.Get(codec.AppendSettingKey(nil, record.SettingLevel))
	_, upgrading := b.tree.Get(codec.AppendSettingKey(nil, record.SettingUpgrade))
	return len(level) == 2 && binary.BigEndian.Uint16(level) < record.Level5 && !upgrading
}

// refreshSources generates the addresses of a retained version from the current observations. It
// refuses a version with records of a view that was removed since.
func (b *batchState) refreshSources(apex record.Name, content uint32) error {
	for key, set := range scan.SetsIn(b.tree.Freeze(), layout.Maker, content) {
		_, name, t, _ := layout.SplitSet(key)
		for it := set.Data(); t == record.TypeView && it.Next(); {
			if v, _ := record.SplitInView(it.RData()); !b.hasView(v.View) {
				return refuse(record.ReasonNoView, v.View)
			}
		}
		owner, _ := record.NameFromKey(name)
		if err := b.regenerate(&record.Op{Kind: record.OpRemake, Zone: apex, Owner: owner}); err != nil {
			return err
		}
	}
	return nil
}
