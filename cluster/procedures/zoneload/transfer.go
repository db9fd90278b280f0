package zoneload

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// A zone transfer has the records that a secondary serves: addresses instead of a POOL or an ALIAS,
// and no views or attributes. CompleteTransfer completes it from the zone before it replaces that zone,
// so that nodes receive only ordinary operations.

// maxListedNames is the number of names that a warning about a replacement lists.
const maxListedNames = 5

// Warnf reports a warning.
type Warnf func(format string, a ...any)

// IsLocalType reports whether a transfer cannot have records of a type: POOL, ALIAS and those of views.
func IsLocalType(t record.Type) bool { return t.IsAddressSource() || t == record.TypeView }

// CompleteTransfer returns the content of a transfer with the POOL, ALIAS and view records of the current
// zone, and without the records that the cluster generates from them.
func CompleteTransfer(current, transfer *draft.Content, generated draft.Generated, warnf Warnf) (*draft.Content, error) {
	next, err := (&transferCompleter{warnf}).complete(current, transfer, generated)
	if err != nil {
		return nil, err
	}

	names := removedLocalNames(current, next)
	for _, t := range [...]record.Type{record.TypePool, record.TypeAlias} { // removeDisplaced has warned of views
		if len(names[t]) > 0 {
			warnf("the file removes the %s records at %s, since the transfer has a CNAME record there or a DNAME record above",
				zonefile.TypeString(t), joinNames(names[t]))
		}
	}
	return next, nil
}

// transferCompleter has the steps of CompleteTransfer.
type transferCompleter struct{ warnf Warnf }

// localRRsets are the POOL, ALIAS and VIEW RRsets of a zone, by their lower-case names.
type localRRsets map[record.Name][]record.RRset

// missingLocalRRsets returns the local RRsets of current that have no successor in next.
func missingLocalRRsets(current, next *draft.Content) localRRsets {
	missing := localRRsets{}
	for set := range current.RRsets() {
		if IsLocalType(set.Type) {
			missing[set.Name.Lower()] = append(missing[set.Name.Lower()], set)
		}
	}
	if len(missing) == 0 {
		return missing
	}

	for set := range next.RRsets() {
		if set.Type.IsAddressSource() {
			missing.removeSource(set.Name)
		} else if set.Type == record.TypeView {
			missing.remove(set.Name, func(r record.RRset) bool { return r.Type == record.TypeView })
		}
	}
	return missing
}

func isAddressSource(set record.RRset) bool { return set.Type.IsAddressSource() }

func (l localRRsets) remove(name record.Name, matches func(record.RRset) bool) {
	if sets, ok := l[name.Lower()]; ok {
		l[name.Lower()] = slices.DeleteFunc(sets, matches)
	}
}

func (l localRRsets) removeSource(name record.Name) { l.remove(name, isAddressSource) }

// source returns the POOL or ALIAS of a name.
func (l localRRsets) source(name record.Name) (record.RRset, bool) {
	sets := l[name.Lower()]
	if i := slices.IndexFunc(sets, isAddressSource); i >= 0 {
		return sets[i], true
	}
	return record.RRset{}, false
}

// removedLocalNames returns the names of the local RRsets that a replacement removes, by their type.
func removedLocalNames(current, next *draft.Content) map[record.Type][]string {
	names := map[record.Type][]string{}
	for _, sets := range missingLocalRRsets(current, next) {
		for _, set := range sets {
			names[set.Type] = append(names[set.Type], set.Name.String())
		}
	}
	return names
}

// WarnRemovedLocalRRsets warns for each kind of local RRset that a file removes. It is not meant for transfers.
func WarnRemovedLocalRRsets(current, next *draft.Content, warnf Warnf) {
	names := removedLocalNames(current, next)
	for _, kind := range []struct {
		t    record.Type
		what string
	}{{record.TypePool, "POOL records"}, {record.TypeAlias, "ALIAS records"}, {record.TypeView, "records of views"}} {
		if list := names[kind.t]; len(list) > 0 {
			slices.Sort(list)
			warnf("the file removes the %s at %s; if the file is a zone transfer, which cannot have them, --from-transfer keeps them",
				kind.what, phrase.ListFirst(list, maxListedNames, " "))
		}
	}
}

func (c *transferCompleter) complete(current, transfer *draft.Content, generated draft.Generated) (*draft.Content, error) {
	kept := missingLocalRRsets(current, transfer)
	for set := range transfer.RRsets() {
		if set.Type == record.TypeCNAME && len(set.Data) > 0 { // it has replaced the addresses
			kept.removeSource(set.Name)
		}
	}
	c.removeDisplaced(kept, current, transfer, generated.Signatures)

	var served draft.RecordSet
	for set := range current.RRsets() {
		if _, ok := kept.source(set.Name); ok && set.Type.Address() {
			for _, data := range set.Data {
				served.Add(set.Name, set.Type, data)
			}
		}
	}

	next := draft.New(transfer.Apex(), draft.Bounds{})
	for set := range generated.WithoutAutomaticPTRs(transfer.RRsets()) {
		if source, ok := kept.source(set.Name); ok && set.Type.Address() {
			c.warnOtherAddresses(source, set, &served)
		} else if err := addRRset(next, set); err != nil {
			return nil, err
		}
	}

	for _, sets := range kept {
		for _, set := range sets {
			if err := addRRset(next, set); err != nil {
				return nil, err
			}
		}
	}
	return c.adaptSignatures(current, next, generated)
}

// removeDisplaced removes the local records that the lost version of the zone cannot have had: those
// below a new DNAME and, in a signed zone, those of views whose default records are gone.
func (c *transferCompleter) removeDisplaced(l localRRsets, current, transfer *draft.Content, signed bool) {
	newDNAMEs := map[record.Name]bool{}
	types := map[record.Name][]record.Type{}
	for set := range transfer.RRsets() {
		name := set.Name.Lower()
		if _, ok := l[name]; ok {
			types[name] = append(types[name], set.Type)
		}
		if set.Type == record.TypeDNAME {
			newDNAMEs[name] = true
		}
	}
	for set := range current.RRsets() {
		if set.Type == record.TypeDNAME {
			delete(newDNAMEs, set.Name.Lower())
		}
	}

	var changed []string
	for name := range l {
		hidden := hasAncestorIn(newDNAMEs, name)
		if hidden {
			l.removeSource(name)
		}
		_, hasSource := l.source(name)

		displaced := func(data []byte) bool {
			v, _ := record.SplitInView(data)
			return hidden || (signed && !hasDefaultFor(v.Type, types[name], hasSource))
		}
		for i, set := range l[name] {
			if set.Type == record.TypeView && slices.ContainsFunc(set.Data, displaced) {
				l[name][i].Data = slices.DeleteFunc(slices.Clone(set.Data), displaced)
				changed = append(changed, name.String())
			}
		}
	}

	if len(changed) > 0 {
		c.warnf("the file removes records of views at %s, "+
			"since the transfer lacks their default records or has a DNAME record above",
			joinNames(changed))
	}
}

func hasAncestorIn(names map[record.Name]bool, name record.Name) bool {
	return name != record.Root && (names[name.Parent()] || hasAncestorIn(names, name.Parent()))
}

// hasDefaultFor reports whether a name has default records that those of type t in a view can
// replace. The transfer has the given types there, and hasSource is true if its POOL or ALIAS stays.
func hasDefaultFor(t record.Type, types []record.Type, hasSource bool) bool {
	if t.IsAddressSource() {
		return hasSource || slices.ContainsFunc(types, record.Type.Address)
	}
	return slices.Contains(types, t) || (t.Address() && hasSource)
}

// joinNames sorts names, and returns all of them for a warning, since the user cannot find them in a transfer.
func joinNames(names []string) string {
	slices.Sort(names)
	return strings.Join(names, " ")
}

func addRRset(to *draft.Content, set record.RRset) (err error) {
	for _, data := range set.Data {
		err = cmp.Or(err, to.Add(set.Name, set.Type, set.TTL, data))
	}
	for _, data := range set.Sigs {
		err = cmp.Or(err, to.Add(set.Name, record.TypeRRSIG, set.TTL, data))
	}
	return err
}

// warnOtherAddresses warns if a transfer has addresses that the POOL of their name does
// not list, or that its ALIAS does not serve, since that record may have been changed.
func (c *transferCompleter) warnOtherAddresses(source, addresses record.RRset, served *draft.RecordSet) {
	var listed []netip.Addr
	if source.Type == record.TypePool {
		pool, _ := record.ParsePool(string(source.Data[0])) // the node has accepted it
		listed = slices.Concat(pool.Groups...)
	}
	var others []string
	for _, data := range addresses.Data {
		if address, _ := netip.AddrFromSlice(data); !slices.Contains(listed, address) && !served.Has(source.Name, addresses.Type, data) {
			others = append(others, address.String())
		}
	}
	if len(others) > 0 {
		c.warnf("%s keeps its %s record, which lacks these addresses of the transfer: %s; `%s` shows it",
			source.Name, zonefile.TypeString(source.Type), strings.Join(others, ", "),
			suggest.Command("eider record show %v", source.Name))
	}
}

// IsSigned reports whether the SOA record of a zone has signatures.
func IsSigned(zone *draft.Content) bool { return len(zone.AtApex(record.TypeSOA).Sigs) > 0 }

// adaptSignatures returns a completed transfer without its DNSSEC records if they would be invalid in a
// zone that is unsigned so far. It warns whenever the zone and the transfer are signed differently.
func (c *transferCompleter) adaptSignatures(current, next *draft.Content, generated draft.Generated) (*draft.Content, error) {
	apex := current.Apex()
	advice := "remove its DS record from the parent zone, or sign it with `" +
		suggest.Command("eider zone set %v dnssec=on", apex) + "` and replace the DS record"
	switch {
	case generated.Signatures:
		c.warnDroppedKeys(current, next)
		return next, nil
	case IsSigned(current) == IsSigned(next):
		return next, nil
	case IsSigned(current):
		c.warnf("%s becomes unsigned, since the transfer has no signatures; %s", apex, advice)
		return next, nil
	}
	obstacle := signatureObstacle(current, next, generated)
	if obstacle == "" {
		WarnForeignSignatures(c.warnf, next)
		return next, nil
	}
	c.warnf("%s stays unsigned: the keys, signatures and NSEC or NSEC3 records of the transfer are dropped, since %s; %s",
		apex, obstacle, advice)
	unsigned := draft.New(apex, draft.Bounds{})
	for set := range (draft.Generated{Signatures: true, Digest: true}).Without(apex, next.RRsets()) {
		if err := addRRset(unsigned, set); err != nil {
			return nil, err
		}
	}
	if !generated.Digest && len(next.AtApex(record.TypeZONEMD).Data) > 0 {
		c.warnf("the ZONEMD record of the transfer is dropped, since it covers the signatures")
	}
	return unsigned, nil
}

// WarnForeignSignatures warns that a zone is stored with the signatures of a transfer.
func WarnForeignSignatures(warnf Warnf, zone *draft.Content) {
	warnf("%s gets the signatures of the transfer, which the cluster does not renew, since it has no keys for them; "+
		"the first expires %s. Validating resolvers reject the zone then, and the cluster refuses changes to it. "+
		"Import its keys (`eider dnssec import`), or load each new version from its signer; if the keys are lost, see dnssec.md#lost-keys",
		zone.Apex(), firstExpiration(zone, time.Now()).UTC().Format(time.RFC3339))
}

// firstExpiration returns the time at which the first RRset of a signed zone loses its last signature.
func firstExpiration(zone *draft.Content, now time.Time) time.Time {
	first := int32(math.MaxInt32) // in seconds from now, since the field wraps around (RFC 1982)
	for set := range zone.RRsets() {
		var remaining []int32
		for _, signature := range set.Sigs {
			if sig, ok := record.ParseRRSIG(signature); ok {
				remaining = append(remaining, int32(sig.Expiration-uint32(now.Unix())))
			}
		}

		if len(remaining) > 0 {
			first = min(first, slices.Max(remaining))
		}
	}
	return time.Unix(now.Unix()+int64(first), 0)
}

// signatureObstacle returns the reason why the signatures of next would be invalid, or "".
func signatureObstacle(current, next *draft.Content, generated draft.Generated) string {
	for set := range next.RRsets() {
		if IsLocalType(set.Type) {
			return "they do not cover the POOL, ALIAS or view records at " + set.Name.String()
		}
	}
	switch {
	case generated.Reverse:
		return "they would not cover automatic PTR records"
	case !record.SerialLess(current.Serial(), next.Serial()):
		return "the zone needs a later serial than the signed one"
	}
	return ""
}

// warnDroppedKeys names the keys of a transfer that a zone which the cluster signs does not have.
func (c *transferCompleter) warnDroppedKeys(current, transfer *draft.Content) {
	const t = record.TypeDNSKEY
	var tags []string
	for _, key := range record.WithoutRData(t, transfer.AtApex(t).Data, current.AtApex(t).Data) {
		tags = append(tags, strconv.Itoa(int(dnssec.KeyTag(key))))
	}
	if len(tags) > 0 {
		c.warnf("the cluster signs %s with its own keys, and drops these DNSKEY records of the transfer: %s; "+
			"compare the DS record in the parent zone with `%s`",
			current.Apex(), joinNames(tags), suggest.Command("eider dnssec ds %v", current.Apex()))
	}
}
