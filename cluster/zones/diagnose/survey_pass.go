package diagnose

import (
	"bytes"
	"hash/maphash"
	"iter"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// This file has the pass that fills a survey. The leader runs it after each load, so it neither
// allocates nor looks up anything for an ordinary RRset.
//
// RRsets arrive in canonical order: a cut precedes the names that it hides, and they follow it without
// a gap. Two things are known only later:
//   - Whether a name is delegated, when its A RRset arrives. That is the only type before NS, so the
//     pass holds it back for one step.
//   - Whether an address behind a cut is glue. Any delegation may use it (RFC 9471 section 2.2), so
//     addresses that their own delegation does not name wait until the end.

// surveyPass is the state of one pass.
type surveyPass struct {
	e *examination
	*survey

	isSignedElsewhere bool
	mayHaveChildZones bool

	name record.Name  // of the last RRset
	held record.RRset // the A RRset of name; without an owner if there is none

	cut          record.Name // that name is at or below, or ""
	cutsOwnName  bool        // false for a DNAME record
	servers      serverSet   // within the zone, of all delegations so far
	serversOfCut int         // index of the first of servers that belongs to cut
	addresses    []hiddenSet // behind cuts, and not known to be glue
}

// serverSet contains hashes of the names of name servers, which take less memory than the names.
type serverSet []uint64

var nameSeed = maphash.MakeSeed()

// hashName ignores case.
func hashName[T record.Name | []byte](name T) uint64 {
	var buf [record.MaxName]byte
	lower := append(buf[:0], name...)
	record.LowerASCII(lower)
	return maphash.Bytes(nameSeed, lower)
}

// withoutGlue removes the addresses of servers from a list. The set must be sorted.
func (s serverSet) withoutGlue(addresses []hiddenSet) []hiddenSet {
	return slices.DeleteFunc(addresses, func(address hiddenSet) bool {
		_, isGlue := slices.BinarySearch(s, hashName(address.name))
		return isGlue
	})
}

// runSurvey reads the zone or its focus. It also passes each RRset to visit, unless that is nil.
func (e *examination) runSurvey(visit func(*record.RRset)) *surveyPass {
	p := &surveyPass{e: e, survey: &survey{}, mayHaveChildZones: true}
	p.isSignedElsewhere = e.atApex(record.TypeDNSKEY) != nil && !e.hasSetting(record.ZoneDNSSEC)

	sets := e.focusedRRsets()
	if view, ok := e.view.(*store.View); ok && e.focus == "" {
		sets = storedRRsets(view, e.zone.ID)
		p.mayHaveChildZones = hasChildZones(view, e.zone.Apex)
	}

	for set := range sets {
		if e.focus != "" && p.rrsets == maxFocusedRRsets {
			p.isPartial = true
			break
		}

		p.add(set)
		if visit != nil {
			visit(set)
		}
	}

	p.finish()
	return p
}

// focusedRRsets iterates over the RRsets at the focus and, except at the apex, below it. Without a
// focus, it returns all.
func (e *examination) focusedRRsets() iter.Seq[*record.RRset] {
	isInFocus := func(owner record.Name) bool {
		if len(e.focus) == len(e.zone.Apex) {
			return len(owner) == len(e.focus)
		}
		return e.focus == "" || owner.In(e.focus)
	}

	return func(yield func(*record.RRset) bool) {
		var set record.RRset
		for set = range e.view.RRsets(e.zone.ID, e.focus) {
			if !isInFocus(set.Name) || !yield(&set) {
				return
			}
		}
	}
}

// storedRRsets iterates over all RRsets of a zone. Each step overwrites the RRset and its lists; the
// owner remains valid.
func storedRRsets(view *store.View, zone uint32) iter.Seq[*record.RRset] {
	return func(yield func(*record.RRset) bool) {
		var set record.RRset
		var names nameDecoder

		view.EachStoredSet(zone, func(key []byte, t record.Type, stored record.Set) bool {
			set.Name = stored.Name(names.decode(key))
			set.Type = t
			set.TTL = stored.TTL()
			set.Data = appendRecords(set.Data[:0], stored.Data())
			set.Sigs = set.Sigs[:0]
			if stored.SigCount() > 0 {
				set.Sigs = appendRecords(set.Sigs, stored.Sigs())
			}
			return yield(&set)
		})
	}
}

func appendRecords(list [][]byte, records record.RDatas) [][]byte {
	for records.Next() {
		list = append(list, records.RData())
	}
	return list
}

// nameDecoder converts keys to names, which share blocks of memory.
type nameDecoder struct {
	key   []byte // of name
	name  record.Name
	wire  [record.MaxName]byte
	block strings.Builder
}

func (d *nameDecoder) decode(key []byte) record.Name {
	// A finding keeps the block of its name in memory.
	const maxBlockSize = 4 << 10

	if d.name != "" && bytes.Equal(key, d.key) {
		return d.name
	}
	d.key = append(d.key[:0], key...)

	wire, _ := record.AppendKeyName(d.wire[:0], key) // it was checked when it was stored
	if size := d.block.Cap(); size-d.block.Len() < len(wire) {
		d.block.Reset()
		d.block.Grow(min(2*size+len(wire), maxBlockSize))
	}

	start := d.block.Len()
	d.block.Write(wire)
	d.name = record.Name(d.block.String()[start:])
	return d.name
}

func hasChildZones(view *store.View, apex record.Name) bool {
	for zone := range view.ZonesAfter(apex) {
		return zone.Apex.In(apex)
	}
	return false
}

// add processes the next RRset.
func (p *surveyPass) add(set *record.RRset) {
	p.rrsets++
	if !set.Name.Equal(p.name) {
		p.releaseHeld()
		p.enterName(set.Name)
	}

	if set.Type == record.TypeA {
		p.held.Name = set.Name
		p.held.Type = set.Type
		p.held.Data = append(p.held.Data[:0], set.Data...)
		p.held.Sigs = append(p.held.Sigs[:0], set.Sigs...)
		return
	}

	isDelegation := set.Type == record.TypeNS && len(set.Data) > 0 && !p.isAtApex()
	if isDelegation && p.cut == "" {
		p.enterCut(set.Name, true)
	}

	p.releaseHeld()
	p.classify(set)
	p.noteMailPolicy(set)
}

func (p *surveyPass) isAtApex() bool { return len(p.name) == len(p.e.zone.Apex) }

func (p *surveyPass) releaseHeld() {
	if p.held.Name != "" {
		p.classify(&p.held)
		p.held.Name = ""
	}
}

func (p *surveyPass) enterName(name record.Name) {
	p.name = name
	if p.cut != "" && name.In(p.cut) {
		return
	}

	p.cut = ""
	if p.mayHaveChildZones && !p.isAtApex() {
		p.enterCut(p.e.childZoneOf(name), true)
	}
}

func (p *surveyPass) enterCut(cut record.Name, cutsOwnName bool) {
	p.cut = cut
	p.cutsOwnName = cutsOwnName
	p.serversOfCut = len(p.servers)
}

// classify decides whether the current cut hides an RRset, and checks the signatures of the others.
func (p *surveyPass) classify(set *record.RRset) {
	isBelowCut := p.cut != "" && len(set.Name) > len(p.cut)
	isBehindCut := isBelowCut || (p.cut != "" && p.cutsOwnName)

	switch t := set.Type; {
	case t == record.TypeNSEC, t == record.TypeNSEC3, t == record.TypeRRSIG: // they only accompany other records
	case isBelowCut && (t == record.TypeNS || t == record.TypeDS):
		p.addHidden(hiddenSet{p.cut, set.Name, t})
	case t == record.TypeNS:
		p.addServers(set)
	case t == record.TypeDS:
	case p.cut == "" && t == record.TypeDNAME:
		p.enterCut(set.Name, false)
	case !isBehindCut:
	case t == record.TypeView:
		for _, t := range typesInViews(set, p.viewsReplacingCut()) {
			isDelegation := !isBelowCut && (t == record.TypeNS || t == record.TypeDS)
			if !isDelegation {
				p.addBehindCut(set.Name, t)
			}
		}
		return
	default:
		p.addBehindCut(set.Name, t)
		return
	}

	if !isBelowCut && (len(set.Sigs) > 0 || set.Type == record.TypeDS) {
		p.surveyDNSSEC(set)
	}
}

// viewsReplacingCut returns the views in which the current cut does not exist, or has other name servers.
func (p *surveyPass) viewsReplacingCut() (views []string) {
	for _, data := range draft.RRsetIn(p.e.view, p.e.zone.ID, p.cut, record.TypeView).Data {
		if r, _ := record.SplitInView(data); slices.Contains([]record.Type{record.Nothing, record.TypeCNAME, record.TypeNS}, r.Type) {
			views = append(views, r.View)
		}
	}
	return views
}

func (p *surveyPass) addServers(set *record.RRset) {
	if p.isAtApex() {
		return // finish adds them, since a focus may exclude the apex
	}

	for _, name := range set.Data {
		if mayEndWith(name, p.e.zone.Apex) {
			p.servers = append(p.servers, hashName(name))
		}
	}
}

func (p *surveyPass) addBehindCut(name record.Name, t record.Type) {
	set := hiddenSet{p.cut, name, t}
	if !isAddress(t) {
		p.addHidden(set)
		return
	}

	if !slices.Contains(p.servers[p.serversOfCut:], hashName(name)) {
		p.addresses = append(p.addresses, set)
	}
}

// noteMailPolicy lists the name if the RRset may have a mail policy, up to maxMailNames names.
func (p *surveyPass) noteMailPolicy(set *record.RRset) {
	if !mayHaveMailPolicy(set) || len(p.mailNames) == maxMailNames {
		return
	}

	isListed := len(p.mailNames) > 0 && p.mailNames[len(p.mailNames)-1].Equal(set.Name)
	if !isListed {
		p.mailNames = append(p.mailNames, record.Name(strings.Clone(string(set.Name.Lower()))))
	}
}

// finish adds the addresses that are no glue to the hidden RRsets.
func (p *surveyPass) finish() {
	p.releaseHeld()
	if len(p.addresses) == 0 {
		return
	}

	for _, name := range p.e.servers(p.e.zone.Apex) {
		p.servers = append(p.servers, hashName(name))
	}
	slices.Sort(p.servers)
	addresses := p.servers.withoutGlue(p.addresses)

	if len(addresses) > 0 && p.e.focus != "" {
		others, isKnown := p.e.serversOfAllDelegations()
		addresses = others.withoutGlue(addresses)
		p.mayListGlue = !isKnown
	}

	for _, address := range addresses {
		p.addHidden(address)
	}
}

// serversOfAllDelegations reads the zone, at most once for all probes of a view. It does so only for a
// change, and only if the zone is small.
func (e *examination) serversOfAllDelegations() (servers serverSet, isKnown bool) {
	if servers, ok := e.zoneServers[e.zone.ID]; ok {
		return servers, true
	}
	if e.stored == nil || e.stored.CountDataRRsets(e.zone.ID) > maxFocusedRRsets {
		return nil, false
	}

	whole := examination{view: e.view, now: e.now}
	whole.start(e.zone.Apex, "")
	servers = whole.runSurvey(nil).servers
	slices.Sort(servers)

	if e.zoneServers == nil {
		e.zoneServers = map[uint32]serverSet{}
	}
	e.zoneServers[e.zone.ID] = servers
	return servers, true
}
