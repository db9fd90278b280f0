package admin

import (
	"bytes"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/wire"
)

// Owner names in lines are absolute, with or without the final dot. Users who know zone files often
// leave out the zone. The messages here suggest the name they meant.

// maxZonesSearched is the maximum number of zones that IntendedZone examines.
const maxZonesSearched = 1000

// privateTLDs are top-level domains that are not in the public DNS but used for private zones (RFC
// 6761, RFC 6762 appendix G).
var privateTLDs = []string{"alt", "corp", "example", "home", "internal", "intranet", "invalid", "lan", "local", "localhost", "onion", "private", "test"}

// lacksKnownTLD reports whether a name looks relative: its last label is not a known top-level
// domain, or is its only label.
func lacksKnownTLD(name record.Name) bool {
	text := strings.TrimSuffix(name.Lower().String(), ".")
	last := text[strings.LastIndexByte(text, '.')+1:]
	_, known := publicsuffix.PublicSuffix(last)
	if known || last == "localhost" {
		return false
	}
	return name.Labels() == 1 || !slices.Contains(privateTLDs, last)
}

// explainNoZone extends the refusal of a name outside all zones with the probable cause and a
// suggestion.
func explainNoZone(reader func() Reader, res record.Result, ops []record.Op) record.Result {
	if res.Status != record.Refused || res.Cause != record.CauseNoZone {
		return res
	}
	view := reader()
	if view == nil {
		return res
	}
	defer view.Close()
	for i := range ops {
		owner := ops[i].Owner
		if _, ok := view.ZoneOf(owner); ok || owner == record.Root {
			continue
		}
		if past, deleted := history.DeletedAncestor(view, owner); deleted {
			res.Reason = history.ZoneDeletedError(&past).Error()
			return res
		}
		if reverse, isAddress := reverseNameOf(owner); isAddress {
			res.Reason = fmt.Sprintf("no zone of the cluster holds %s; the name of this address is %s", owner, reverse)
			return res
		}
		if owner.Labels() > 1 && !lacksKnownTLD(owner) {
			return res // the reason already suggests creating the zone
		}
		res.Reason = fmt.Sprintf("no zone of the cluster holds %s; names are absolute", owner)
		if suggestion := Qualify(owner, IntendedZone(owner, zoneApexes(view))); suggestion != "" {
			res.Reason += fmt.Sprintf("; did you mean %s?", suggestion)
		} else {
			res.Reason += ", for example www.example.org"
		}
		if owner.Labels() > 1 {
			res.Reason += fmt.Sprintf(" If not, create its zone first: eider zone create %s", owner)
		}
		return res
	}
	return res
}

// IntendedZone returns the zone that a relative name probably belongs to: the first one that
// overlaps with the end of the name, otherwise the first zone. It returns "" if there is no zone.
func IntendedZone(name record.Name, zones iter.Seq[record.Name]) (zone record.Name) {
	searched := 0
	for apex := range zones {
		if searched++; searched > maxZonesSearched {
			break
		}
		if apex == record.Root || apex.In(arpa) {
			continue
		}
		if zone == "" {
			zone = apex
		}
		if overlap(name, apex) > 0 {
			return apex
		}
	}
	return zone
}

var arpa = record.MustName("arpa.")

// reverseNameOf returns the reverse name of an address that was entered as an owner name.
func reverseNameOf(name record.Name) (reverse string, ok bool) {
	addr, err := netip.ParseAddr(strings.TrimSuffix(name.String(), "."))
	if err != nil {
		return "", false
	}
	return Reverse(netip.PrefixFrom(addr, addr.BitLen())), true
}

// Reverse returns the reverse zone of a prefix, or the reverse name of a single address (RFC 1035
// section 3.5, RFC 3596 section 2.5), without the final dot.
func Reverse(prefix netip.Prefix) string {
	step, format, suffix := 8, "%d.", "in-addr.arpa"
	if prefix.Addr().Is6() {
		step, format, suffix = 4, "%x.", "ip6.arpa"
	}
	octets := prefix.Masked().Addr().AsSlice()
	for bit := 0; bit+step <= prefix.Bits(); bit += step {
		value := octets[bit/8] >> (8 - step - bit%8) & (1<<step - 1)
		suffix = fmt.Sprintf(format, value) + suffix
	}
	return suffix
}

// Qualify appends to name the labels of zone that it lacks. The result has no final dot. It is
// empty if zone is empty or the name would be too long.
func Qualify(name, zone record.Name) string {
	if zone == "" {
		return ""
	}
	full := name[:len(name)-1-overlap(name, zone)] + zone
	if !full.Valid() {
		return ""
	}
	return strings.TrimSuffix(full.String(), ".")
}

// overlap returns the length in bytes of the longest end of name, without the root label, that zone
// starts with. For www.example and example.org it is the length of example.
func overlap(name, zone record.Name) int {
	labels, apex := []byte(name.Lower()[:len(name)-1]), []byte(zone.Lower())
	for suffix := labels; len(suffix) > 0; suffix = suffix[1+int(suffix[0]):] {
		if bytes.HasPrefix(apex, suffix) {
			return len(suffix)
		}
	}
	return 0
}

// lineNotes returns warnings about the names and records of a line.
func lineNotes(op *record.Op, view Reader) (notes []string) {
	if op.Kind != record.OpAdd && op.Kind != record.OpReplaceRRset || view == nil {
		return nil
	}
	for _, data := range op.Data {
		if mistake := LikelyMistake(view, op.Owner, op.Type, data); mistake != "" {
			notes = append(notes, mistake)
			continue
		}
		if f := wire.CheckPowerDNS(op.Owner, op.Type, data); f != nil {
			notes = append(notes, f.Error())
		}
		for _, target := range zonefile.Targets(op.Type, data) {
			if _, ours := view.ZoneOf(target); !LooksUnqualified(target) || ours {
				continue
			}
			note := fmt.Sprintf("names are absolute, and %s is a top-level domain", target)
			zone, ok := view.ZoneOf(op.Owner)
			if ok && zone.Apex != record.Root {
				if suggestion := Qualify(target, zone.Apex); suggestion != "" {
					note += fmt.Sprintf("; did you mean %s?", suggestion)
				}
			}
			notes = append(notes, note)
		}
	}
	if op.Kind == record.OpAdd && recordCount(op, view)+len(op.Data) > zonefile.MaxRecordsPerType {
		notes = append(notes, zonefile.TooManyRecords(op.Owner, op.Type))
	}
	return append(notes, replacedAddresses(op, view)...)
}

// LikelyMistake calls zonefile.LikelyMistake for a record of a zone in view.
func LikelyMistake(view Reader, owner record.Name, t record.Type, data []byte) string {
	zone, ok := view.ZoneOf(owner)
	if !ok {
		zone.Apex = record.Root
	}
	return zonefile.LikelyMistake(zone.Apex, owner, t, data, func(name record.Name) bool { return nameExists(view, zone, name) })
}

// nameExists reports whether a zone has data at or below a name, or delegates it.
func nameExists(view Reader, zone record.Zone, name record.Name) bool {
	if other, _ := view.ZoneOf(name); !other.Apex.Equal(zone.Apex) {
		return true
	}
	hasDataBelow := func(name record.Name) bool {
		for set := range view.RRsets(zone.ID, name) {
			return set.Owner.In(name)
		}
		return false
	}
	if hasDataBelow(name) {
		return true
	}
	for n := name; !n.Equal(zone.Apex) && n != record.Root; n = n.Parent() {
		if view.Get(zone.ID, n.Key(), record.TypeNS) != nil || n != name && hasDataBelow("\x01*"+n) {
			return true
		}
	}
	return false
}

// recordCount returns the number of stored records with the owner and type of op.
func recordCount(op *record.Op, view Reader) int {
	key := op.Owner.Key()
	if zone, ok := view.Zone(key); ok {
		if set := view.Get(zone.ID, key, op.Type); set != nil {
			return set.Count()
		}
	}
	return 0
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
