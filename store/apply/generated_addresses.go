package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/apply/addresses"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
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

// rrsetGenerator writes POOL, ALIAS and VIEW records together with the RRsets that follow from
// them.
type rrsetGenerator struct {
	*transaction
	ch           *changeState
	observations *observationTable
	rrsets       *rrsetStore
	signed       *signedZones

	reproducesOldBug bool // see checkSignaturesAsNameServers
}

// checkGenerated refuses an op that changes generated records, or others that a POOL or an ALIAS
// excludes.
func (rg *rrsetGenerator) checkGenerated(tg *target, op *record.Op) error {
	t := tg.t
	if t == record.TypeRRSIG && len(tg.data) > 0 {
		t = rg.coveredType(tg.data)
		if t == 0 {
			return nil
		}
	}

	// Ops that get past this switch are refused if the name has a POOL or an ALIAS.
	switch {
	case op.Kind == record.OpRemoveName:
		if !tg.update {
			return nil // the POOL or ALIAS is removed, too
		}
	case t == record.TypeNS && len(tg.data) > 0:
		if tg.t == record.TypeRRSIG {
			return rg.checkSignaturesAsNameServers(tg)
		}
		isRemoval := op.Kind == record.OpRemove && rg.level >= storedStatesLevel
		if isRemoval || rg.allowsSourceAnywhere(tg) {
			return nil
		}
		return rg.checkNameServers(tg)
	case !rg.rrsets.excludedBySource(t) || (t == record.TypeCNAME && len(tg.data) == 0):
		return nil
	}

	source, set := rg.rrsets.sourceAt(tg.z, tg.name)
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
func (rg *rrsetGenerator) checkNameServers(tg *target) error {
	for _, d := range tg.data {
		server := record.Name(d)
		if !server.In(tg.z.apex) {
			continue
		}
		if source, _ := rg.rrsets.sourceAt(tg.z, server.Key()); source != 0 {
			return refuse(record.ReasonGeneratedNS, server, source)
		}
	}
	return nil
}

// setSource stores a POOL or an ALIAS and generates its addresses.
func (rg *rrsetGenerator) setSource(tg target) error {
	if tg.update || tg.transferred {
		return refuse(record.ReasonLocalType, tg.t)
	}
	if rg.level < sourcesLevel {
		return refuse(record.ReasonNeedsLevel, tg.t, sourcesLevel)
	}

	if err := rg.checkSource(&tg); err != nil {
		return err
	}

	rg.sources = hasSources
	tg.lenient = true
	if err := rg.rrsets.write(tg, tg.data, nil, mergeIf(!tg.replace)); err != nil {
		return err
	}

	if tg.keepTTL && rg.level >= stableTTLLevel {
		_, set := rg.rrsets.sourceAt(tg.z, tg.name)
		tg.ttl = set.TTL()
	}
	isSlowPool := tg.t == record.TypePool && tg.ttl > PoolWarningTTL
	if isSlowPool && !tg.z.isLoad() && rg.ch.warning == nil {
		rg.ch.warning = record.NewReason(record.ReasonWarnPoolTTL, tg.owner, tg.ttl)
	}

	return rg.generateAddresses(tg.z, tg.owner, tg.name)
}

// PoolWarningTTL is the longest TTL of a POOL without a warning, in seconds.
const PoolWarningTTL = 300

// checkSource refuses a POOL or an ALIAS where generated addresses are invalid.
func (rg *rrsetGenerator) checkSource(tg *target) error {
	z := tg.z
	if len(tg.data) != 1 {
		return refuse(record.ReasonOneSource, tg.owner, len(tg.data), tg.t)
	}

	existing, set := rg.rrsets.sourceAt(z, tg.name)
	switch {
	case existing != 0 && existing != tg.t:
		return refuse(record.ReasonOtherSource, tg.owner, existing)
	case existing != 0 && !tg.replace && string(set.First()) != string(tg.data[0]):
		return refuse(record.ReasonSecondSource, tg.owner, existing, sourceText(existing, tg.data[0]))
	}

	candidate := *tg
	candidate.neighbors = rg.rrsets.findNeighbors(z, tg.name, tg.t)
	if candidate.neighbors.cname { // even in lenient mode
		return refuse(record.ReasonBesideCNAME, tg.owner)
	}
	if !tg.lenient {
		if err := rg.rrsets.checkNeighbors(&candidate); err != nil {
			return err
		}
	}

	if err := rg.checkNotDelegated(tg); err != nil {
		return err
	}

	// The NS records of a load may follow, so its commit checks them (checkLoadedNameServers).
	isDeferred := z.isLoad() && rg.level >= storedStatesLevel
	if !isDeferred && !rg.allowsSourceAnywhere(tg) && slices.ContainsFunc(rg.nameServers(z), tg.owner.Equal) {
		return refuse(record.ReasonSourceOfNS, tg.owner, z.apex)
	}

	if z.isLoad() {
		return nil
	}
	return rg.checkSourcesSigned(z, nameindex.SetIn(rg.tree.Root, z.id, z.apexKey, record.TypeSOA))
}

// allowsSourceAnywhere reports whether an op may leave a POOL or an ALIAS at a name server or below a
// delegation. Zones can have both, and a restore must be able to write their records. For an undo, a
// name that has become a name server remains a conflict.
func (rg *rrsetGenerator) allowsSourceAnywhere(tg *target) bool {
	return rg.level >= storedStatesLevel && tg.lenient && !rg.ch.restoring
}

// nameServers returns the targets of the NS records at the apex.
func (rg *rrsetGenerator) nameServers(z *zoneState) (servers []record.Name) {
	data, _ := rg.rrsets.recordsIn(z.id, rrsetRef{z, z.apexKey, record.TypeNS})
	for _, d := range data {
		servers = append(servers, record.Name(d))
	}
	return servers
}

// checkLoadedNameServers refuses a complete load in which a name server has a POOL or an ALIAS. Like
// a change, a load may keep such a name server of the current zone, which is nil if there is none.
func (rg *rrsetGenerator) checkLoadedNameServers(load, current *zoneState) error {
	isStored := func(server record.Name) bool {
		return current != nil && rg.rrsets.hasSource(current, server.Key()) && slices.ContainsFunc(rg.nameServers(current), server.Equal)
	}

	for _, server := range rg.nameServers(load) {
		if rg.rrsets.hasSource(load, server.Key()) && !isStored(server) {
			return refuse(record.ReasonSourceOfNS, server, load.apex)
		}
	}
	return nil
}

// checkNotDelegated refuses a POOL or an ALIAS at or below a delegation.
func (rg *rrsetGenerator) checkNotDelegated(tg *target) error {
	// A delegation can be added above an existing POOL or ALIAS. A dump of such a zone must load,
	// and an undo must be able to restore it.
	isLoaded := tg.z.isLoad() && rg.level >= record.CorrectedLevel
	isRestored := rg.ch.restoring && tg.lenient && rg.level >= record.UndoLevel
	if isLoaded || isRestored || rg.allowsSourceAnywhere(tg) {
		return nil
	}

	for cut := tg.name; len(cut) > len(tg.z.apexKey); cut = record.ParentKey(cut) {
		if nameindex.SetIn(rg.tree.Root, tg.z.id, cut, record.TypeNS) != nil {
			cutName, _ := record.NameFromKey(cut)
			return refuse(record.ReasonSourceDelegated, cutName, tg.owner, tg.t)
		}
	}
	return nil
}

// checkSourcesSigned refuses a POOL or an ALIAS in an externally signed zone, since generated
// addresses would have no signatures. If z is a load, it is only refused if it contains one.
func (rg *rrsetGenerator) checkSourcesSigned(z *zoneState, soa record.Set) error {
	if soa == nil || !rg.externallySigned(z.apexKey, soa) {
		return nil
	}
	if z.isLoad() && !scan.HasSets(rg.tree.Root, keyformat.Source, z.id) {
		return nil
	}
	return refuse(record.ReasonSourceUnsigned, z.apex)
}

// isGeneratedInLoad reports whether a load adds addresses to a name whose POOL or ALIAS has already
// generated them. They are skipped: a zone file written by Eider contains both. name is the key of
// the name of op.
func (rg *rrsetGenerator) isGeneratedInLoad(z *zoneState, op *record.Op, name []byte) (skip bool, err error) {
	if !rg.rrsets.excludedBySource(op.Type) {
		return false, nil
	}

	source, set := rg.rrsets.sourceAt(z, name)
	if source == 0 {
		return false, nil
	}

	if op.Type == record.TypeCNAME {
		return false, refuse(record.ReasonSourceAndCNAME, op.Name, source)
	}
	if op.Type == record.TypeNoAddress {
		return true, nil
	}

	// Until the target of an ALIAS is resolved, the name serves the addresses of the load.
	_, known := addresses.Generate(rg.source(z, "", source, set.First()), rg.observations.observed)
	if !known {
		rg.deleteGenerated(z, name, record.TypeNoAddress)
	}
	return known, nil
}

// source returns a POOL or an ALIAS of a zone with its audience: the clients of a view, or all
// clients if view is empty.
func (rg *rrsetGenerator) source(z *zoneState, view string, t record.Type, rdata []byte) addresses.Source {
	return addresses.Source{Audience: record.Audience{View: view, Zone: z.apex}, Type: t, RData: rdata, Level: rg.level}
}

// generateAddresses generates the addresses of a name with a POOL or an ALIAS from the current
// observations.
func (rg *rrsetGenerator) generateAddresses(z *zoneState, owner record.Name, name []byte) error {
	source, set := rg.rrsets.sourceAt(z, name)
	if source == 0 {
		return nil
	}

	ttl := set.TTL()
	m, known := addresses.Generate(rg.source(z, "", source, set.First()), rg.observations.observed)
	if !known {
		rg.restoreAddresses(z, name)
		if !z.isLoad() { // a load serves its own addresses as it lists them
			return rg.serveKept(z, owner, name, ttl)
		}
		return rg.ensureNameExists(z, owner, name, ttl)
	}

	rg.generateShares(z, owner, name, ttl, m.Shares)
	data := m.RData()
	for i, t := range addresses.Types {
		if len(data[i]) == 0 {
			rg.deleteGenerated(z, name, t)
			continue
		}
		tg := target{z: z, owner: owner, name: name, t: t, ttl: ttl, lenient: true}
		if err := rg.rrsets.write(tg, data[i], nil, replaceRecords); err != nil {
			return err
		}
	}

	return rg.ensureNameExists(z, owner, name, ttl)
}

// ensureNameExists makes a name with a POOL or an ALIAS exist while it has no address
// (record.TypeNoAddress).
func (rg *rrsetGenerator) ensureNameExists(z *zoneState, owner record.Name, name []byte, ttl uint32) error {
	if rg.level < noAddressLevel {
		return nil
	}

	for _, family := range addresses.Types {
		if nameindex.SetIn(rg.tree.Root, z.id, name, family) != nil {
			rg.deleteGenerated(z, name, record.TypeNoAddress)
			return nil
		}
	}

	return rg.rrsets.write(target{z: z, owner: owner, name: name, t: record.TypeNoAddress, ttl: ttl, lenient: true},
		[][]byte{record.NoAddressData}, nil, replaceRecords)
}

// restoreAddresses restores the addresses that a name had before this change, if it has none.
// Clients remove them in the change that adds an ALIAS, whose target has not been resolved yet.
func (rg *rrsetGenerator) restoreAddresses(z *zoneState, name []byte) {
	var keys [2][]byte
	for i, t := range addresses.Types {
		keys[i] = keyformat.AppendSet(nil, keyformat.RRset, z.id, name, t)
		if _, has := rg.tree.Get(keys[i]); has {
			return
		}
	}

	writes := rg.undo.current()
	for _, key := range keys {
		if i := slices.IndexFunc(writes, func(u undoEntry) bool { return u.had && bytes.Equal(u.key, key) }); i >= 0 {
			rg.put(key, writes[i].old)
		}
	}
}

func (rg *rrsetGenerator) deleteGenerated(z *zoneState, name []byte, t record.Type) {
	rg.delete(keyformat.AppendSet(nil, keyformat.RRset, z.id, name, t))
}

// removeGenerated removes the addresses of a POOL or an ALIAS that an op has removed.
func (rg *rrsetGenerator) removeGenerated(tg *target) {
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA, record.TypeNoAddress} {
		if t.Address() || rg.level >= noAddressLevel {
			rg.deleteGenerated(tg.z, tg.name, t)
		}
	}
	rg.generateShares(tg.z, tg.owner, tg.name, 0, nil)
}

// regenerate applies OpRemake.
func (rg *rrsetGenerator) regenerate(op *record.Op) error {
	if op.Type != 0 || !hasOnlyName(op) {
		return refuse(record.ReasonBadRemake, op.Kind)
	}

	rg.name = op.Name.AppendKey(rg.name[:0])
	z, err := rg.ch.zoneFor(op.Zone, op.Name, rg.name, record.TypeA)
	if err != nil {
		return err
	}

	inView := rg.hasSourceInView(z, rg.name)
	source, set := rg.rrsets.sourceAt(z, rg.name)
	if source == 0 && !inView {
		rg.ch.absentTargets++
		return nil
	}

	z.recordWrite(op.Flags)
	if inView {
		if rg.generateInViews(z, op.Name, rg.name) {
			rg.markViewsChanged(z, rg.name)
		}
		source, set = rg.rrsets.sourceAt(z, rg.name)
		if source == 0 {
			return nil
		}
	}

	return rg.generateAddresses(z, set.Name(op.Name.Lower()), rg.name)
}

// generateShares generates the shares of a weighted pool: one RRset for each address, among which a
// query chooses by weight. They are for clients that are in no view or whose view has no records of
// its own at the name.
func (rg *rrsetGenerator) generateShares(z *zoneState, owner record.Name, name []byte, ttl uint32, shares []addresses.Share) {
	prefix := keyformat.AppendShares(nil, z.id, name, "")
	generated := map[string]record.Set{}
	addresses.ShareSets(shares, "", func(view string, t record.Type, data [][]byte) {
		set := record.RRset{Name: owner.Lower(), Type: t, TTL: ttl, Data: data}
		generated[string(record.AppendTypeKey(append(keyformat.AppendInView(nil, z.id, name, ""), view...), t))] = set.Append(nil)
	})

	if rg.replaceViewRRsets(prefix, func([]byte) bool { return true }, generated) {
		rg.markViewsChanged(z, name)
	}
}

// coveredType returns the covered type that decides whether signatures may exist next to a POOL or
// an ALIAS. It returns 0 if they need no check.
func (rg *rrsetGenerator) coveredType(signatures [][]byte) record.Type {
	if rg.level < record.CorrectedLevel {
		return rg.firstCoveredType(signatures)
	}

	for _, s := range signatures {
		if covered := record.Covered(s); rg.rrsets.excludedBySource(covered) {
			return covered
		}
	}
	return 0
}

// refreshSources generates the addresses of a retained version from the current observations. It
// refuses a version with records of a view that was removed since.
func (rg *rrsetGenerator) refreshSources(apex record.Name, content uint32) error {
	for key, set := range scan.SetsIn(rg.tree.Freeze(), keyformat.Source, content) {
		_, name, t, _ := keyformat.SplitSet(key)
		for it := set.Data(); t == record.TypeView && it.Next(); {
			if v, _ := record.SplitInView(it.RData()); !rg.hasView(v.View) {
				return refuse(record.ReasonNoView, v.View)
			}
		}

		owner, _ := record.NameFromKey(name)
		remake := record.Remake(apex, owner)
		if err := rg.regenerate(&remake); err != nil {
			return err
		}
	}
	return nil
}
