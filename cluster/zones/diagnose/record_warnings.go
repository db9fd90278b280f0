package diagnose

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/interop"
)

// This file has the checks ofRecords. Their triggers are in record_triggers.go.

// addition is what an op adds to an RRset.
type addition struct {
	owner   record.Name
	t       record.Type
	records [][]byte // those that the RRset did not have

	countBefore, countAfter int // of the records of the RRset
}

// served iterates over the records, and returns those of a view with their own type.
func (a *addition) served(yield func(record.Type, []byte) bool) {
	for _, data := range a.records {
		if !yield(servedAs(a.t, data)) {
			return
		}
	}
}

func servedAs(t record.Type, data []byte) (record.Type, []byte) {
	if t != record.TypeView {
		return t, data
	}
	if inView, ok := record.SplitInView(data); ok {
		return inView.Type, inView.RData
	}
	return t, data
}

// RecordWarnings returns warnings about the names and records that an op adds, as if all were new. The view
// does not include the op. It omits the warnings about texts, which the parser of input lines has.
func RecordWarnings(op *record.Op, view store.Reader) (warnings []string) {
	if !op.WritesRecords() || view == nil {
		return nil
	}

	return examineAddition(view, op, byParser, func(e *examination) addition {
		return addition{owner: op.Name, t: op.Type, records: op.Data, countAfter: e.keptRecords(op) + len(op.Data)}
	})
}

// RRsetWarnings returns the warnings about the new records of an RRset, which had the records was. The
// view includes the change.
func RRsetWarnings(view store.Reader, is record.RRset, was [][]byte) (warnings []string) {
	added := addition{is.Name, is.Type, record.WithoutRDataFold(is.Type, is.Data, was), len(was), len(is.Data)}
	if len(added.records) == 0 {
		return nil
	}

	op := record.ReplaceOp("", is.Name, is.Type, 0, is.Data...)
	warnings = examineAddition(view, &op, beforeOp, func(*examination) addition { return added })

	check := mailCheck(allMailWarnings)
	known := check.appendMistakes(nil, is.Name, is.Type, was)
	mail := check.appendMistakes(known, is.Name, is.Type, is.Data)[len(known):]
	return append(mail, warnings...)
}

// examinations spares each input line the allocation of an examination and its buffers.
var examinations = sync.Pool{New: func() any { return new(examination) }}

// examineAddition returns the texts of the checks ofRecords that an op triggers, except those in omitted.
func examineAddition(view store.Reader, op *record.Op, omitted placeSet, describe func(*examination) addition) (texts []string) {
	e, _ := examinations.Get().(*examination)
	defer func() {
		*e = examination{key: e.key, buf: e.buf, lastZone: e.lastZone}
		examinations.Put(e)
	}()

	e.view = view
	e.locate(op)
	e.opZone = cmp.Or(e.opZone, record.Root) // auto_zone may create the zone later

	for i := range checks {
		c := &checks[i]
		if c.places&ofRecords == 0 || c.places&omitted != 0 {
			continue
		}
		if _, ok := c.trigger(e, op); !ok {
			continue
		}

		e.added = describe(e)
		e.start(e.opZone, op.Name)
		e.run(c)
		texts = append(texts, Texts(e.found)...)
	}
	return texts
}

// keptRecords returns the number of stored records to which an op adds its own.
func (e *examination) keptRecords(op *record.Op) int {
	if op.Kind != record.OpAdd {
		return 0
	}
	if set := e.storedAtOwner(op, op.Type); set != nil {
		return set.Count()
	}
	return 0
}

// reportAdded adds a finding about the addition, unless its text is empty or was reported.
func (e *examination) reportAdded(text string) {
	if text != "" && !slices.ContainsFunc(e.found, func(f Finding) bool { return f.Cause == text }) {
		e.report(e.added.owner, text, "")
	}
}

func findAddressAsName(e *examination) {
	owner := e.added.owner
	if reverse, isAddress := reverseNameOf(owner); isAddress {
		e.reportAdded(fmt.Sprintf("%s is a name, not an address; the name of this address is %s", owner, reverse))
	}
}

func findLikelyMistakes(e *examination) {
	for t, data := range e.added.served {
		e.reportAdded(e.likelyMistake(t, data))
	}
}

// likelyMistake judges an added record. A restricted caller must not learn whether its target exists.
func (e *examination) likelyMistake(t record.Type, data []byte) string {
	if e.isRestricted {
		return zonefile.LikelyMistake(e.zone.Apex, e.added.owner, t, data, nil)
	}

	zone, ok := e.view.ZoneOf(e.added.owner)
	if !ok {
		zone.Apex = record.Root
	}
	return zonefile.LikelyMistake(zone.Apex, e.added.owner, t, data, func(name record.Name) bool { return nameExists(e.view, zone, name) })
}

func powerDNSWarning(owner record.Name, t record.Type, data []byte) string {
	if rejection := interop.CheckPowerDNS(owner, t, data); rejection != nil {
		return rejection.Error()
	}
	return ""
}

func findRejectedByPowerDNS(e *examination) {
	for t, data := range e.added.served {
		e.reportAdded(powerDNSWarning(e.added.owner, t, data))
	}
}

func textWarning(_ record.Name, t record.Type, data []byte) string {
	if !slices.ContainsFunc(data, func(c byte) bool { return c >= utf8.RuneSelf }) {
		return "" // TextWarning would allocate
	}
	return zonefile.TextWarning(t, data)
}

func findAlteredTexts(e *examination) {
	for t, data := range e.added.served {
		e.reportAdded(textWarning(e.added.owner, t, data))
	}
}

func findUnqualifiedTargets(e *examination) {
	for t, data := range e.added.served {
		if e.likelyMistake(t, data) != "" { // an IPv6 address is a single label, too
			continue
		}
		for _, target := range zonefile.Targets(t, data) {
			e.reportAdded(e.unqualifiedWarning(target))
		}
	}
}

// unqualifiedWarning accepts a top-level domain that the cluster serves, except from a restricted
// caller, who must not learn which zones exist.
func (e *examination) unqualifiedWarning(target record.Name) string {
	_, isLocal := e.view.ZoneOf(target)
	if !LooksUnqualified(target) || (isLocal && !e.isRestricted) {
		return ""
	}

	text := fmt.Sprintf("names are absolute, and %s is a top-level domain", target)
	if e.zone.Apex == record.Root {
		return text
	}
	if suggestion := Qualify(target, e.zone.Apex); suggestion != "" {
		text += fmt.Sprintf("; did you mean %s?", suggestion)
	}
	return text
}

// findRecordAtDHCPName warns of a record that outlasts those of a DHCP client. For a renewal, Kea removes
// its own records, and adds them again only if the name has no others (RFC 4703 section 5.3).
func findRecordAtDHCPName(e *examination) {
	name := e.added.owner
	isApplied := len(operator.ReadRRset(e.view, e.zone, name, e.added.t).Data) > 0
	if !isApplied { // the owner of an input line is not known yet
		return
	}

	ownerships := e.view.OwnershipsOf(e.zone.Apex, name, e.added.t)
	for _, dhcid := range e.view.OwnershipsOf(e.zone.Apex, name, record.TypeDHCID) {
		isForeign := func(data []byte) bool { return dhcid.Excludes(ownerships.Of(e.added.t, data).Owner) }
		if slices.ContainsFunc(e.added.records, isForeign) {
			e.reportAdded(fmt.Sprintf("%s belongs to a DHCP client, which can lose its address at the next renewal, and not get it back "+
				"while this record exists; put the record at another name, or give the client a fixed address and add that yourself", name))
		}
	}
}

func findTooManyRecords(e *examination) {
	passesLimit := e.added.countBefore <= zonefile.MaxRecordsPerType && e.added.countAfter > zonefile.MaxRecordsPerType
	if passesLimit && !e.isRestricted { // the count includes the records of others
		e.reportAdded(zonefile.TooManyRecords(e.added.owner, e.added.t))
	}
}

func findReplacedAddresses(e *examination) {
	if e.isRestricted { // the texts reveal other records, also of other zones
		return
	}

	op := record.Op{Name: e.added.owner, Type: e.added.t, Data: e.added.records}
	for _, text := range replacedAddressWarnings(&op, e.view) {
		e.reportAdded(text)
	}
}

// nameExists reports whether a zone has data at or below a name, or delegates it.
func nameExists(view store.Reader, zone record.Zone, name record.Name) bool {
	if other, _ := view.ZoneOf(name); !other.Apex.Equal(zone.Apex) {
		return true
	}
	if hasDataBelow(view, zone, name) {
		return true
	}
	for n := name; !n.Equal(zone.Apex) && n != record.Root; n = n.Parent() {
		if view.Get(zone.ID, n.Key(), record.TypeNS) != nil || (n != name && hasDataBelow(view, zone, "\x01*"+n)) {
			return true
		}
	}
	return false
}

// RepeatedOrigin returns a name of a record that ends with the same domain twice, such as
// www.example.org.example.org. This happens if the final dot is missing in a zone file.
func RepeatedOrigin(owner record.Name, t record.Type, data []byte) (name record.Name, ok bool) {
	for _, name := range append([]record.Name{owner}, zonefile.Targets(t, data)...) {
		for end := name.Lower(); end.Labels() > 3; end = end.Parent() { // at least two labels, twice
			half := end
			for range end.Labels() / 2 {
				half = half.Parent()
			}
			if end.Labels()%2 == 0 && end == half[:len(half)-1]+half {
				return name, true
			}
		}
	}
	return "", false
}

// replacedAddressWarnings returns notes about the addresses that a name loses when it gets a POOL
// or an ALIAS, which generates all addresses of the name. Users may overlook one address family.
func replacedAddressWarnings(op *record.Op, view store.Reader) (warnings []string) {
	if !op.Type.IsAddressSource() || len(op.Data) != 1 {
		return nil
	}
	var pool record.Pool
	if op.Type == record.TypePool {
		var err error
		if pool, err = record.ParsePool(string(op.Data[0])); err != nil {
			return nil // applying the op reports the error
		}
	}
	addresses := slices.Concat(pool.Groups...)
	generated := hasAddressSource(view, op.Name)
	for _, t := range []record.Type{record.TypeA, record.TypeAAAA} {
		previous := addressesAt(view, op.Name, t)
		switch {
		case len(previous) == 0:
		case op.Type == record.TypeAlias:
			target := record.Name(op.Data[0])
			if _, isLocal := view.ZoneOf(target); !isLocal {
				if !generated {
					warnings = append(warnings,
						fmt.Sprintf("the %s records of %s are replaced by those of %s, if it has any", t, op.Name, target))
				}
			} else if len(addressesAt(view, target, t)) == 0 {
				warnings = append(warnings,
					fmt.Sprintf("%s loses its %s records unless %s has some: an ALIAS provides all addresses of its name",
						op.Name, t, target))
			}
		case !slices.ContainsFunc(addresses, func(a netip.Addr) bool { return a.Is4() == (t == record.TypeA) }):
			warnings = append(warnings, fmt.Sprintf("%s loses its %s records: a POOL provides all addresses of its name", op.Name, t))
		case !generated:
			removed := slices.DeleteFunc(previous, func(a netip.Addr) bool { return slices.Contains(addresses, a) })
			if len(removed) > 0 {
				warnings = append(warnings, fmt.Sprintf("%s loses %s: a POOL provides all addresses of its name",
					op.Name, strings.Trim(fmt.Sprint(removed), "[]")))
			}
		}
	}
	return warnings
}

// hasAddressSource reports whether a POOL or an ALIAS already generates the addresses of a name.
func hasAddressSource(view store.Reader, owner record.Name) bool {
	zone, inZone := view.ZoneOf(owner)
	if !inZone {
		return false
	}
	for source := range view.AddressSourcesAt(zone, owner) {
		if source.View == "" {
			return true
		}
	}
	return false
}

// addressesAt returns the addresses in the A or AAAA records of a name.
func addressesAt(view store.Reader, owner record.Name, t record.Type) (list []netip.Addr) {
	set, _, _ := operator.LookupRRset(view, owner, t)
	for _, data := range set.Data {
		if a, ok := netip.AddrFromSlice(data); ok {
			list = append(list, a)
		}
	}
	return list
}
