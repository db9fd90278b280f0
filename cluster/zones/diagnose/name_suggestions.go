package diagnose

import (
	"bytes"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// Owner names in lines are absolute, with or without the final dot. Users who know zone files often
// leave out the zone. The messages here suggest the name they meant.

// maxZonesSearched is the maximum number of zones that IntendedZone examines.
const maxZonesSearched = 1000

// privateTLDs are top-level domains that are not in the public DNS but used for private zones (RFC
// 6761, RFC 6762 appendix G).
var privateTLDs = []string{
	"alt", "corp", "example", "home", "internal", "intranet", "invalid", "lan", "local", "localhost", "onion", "private", "test",
}

// LacksKnownTLD reports whether a name looks relative: its last label is not a known top-level
// domain, or is its only label.
func LacksKnownTLD(name record.Name) bool {
	text := strings.TrimSuffix(name.Lower().String(), ".")
	last := text[strings.LastIndexByte(text, '.')+1:]
	_, known := publicsuffix.PublicSuffix(last)
	if known || last == "localhost" {
		return false
	}
	return name.Labels() == 1 || !slices.Contains(privateTLDs, last)
}

// ExplainNoZone extends the refusal of a name outside all zones with the probable cause and a
// suggestion.
func ExplainNoZone(reader func() store.Reader, res record.Result, ops []record.Op) record.Result {
	if res.Status != record.Refused || res.Cause != record.CauseNoZone {
		return res
	}

	view := reader()
	if view == nil {
		return res
	}
	defer view.Close()

	for i := range ops {
		owner := ops[i].Name
		if _, ok := view.ZoneOf(owner); ok || owner == record.Root {
			continue
		}

		if version, deleted := history.DeletedAncestor(view, owner); deleted {
			res.Reason = history.ZoneDeletedError(&version).Error()
			return res
		}
		if reverse, isAddress := reverseNameOf(owner); isAddress {
			res.Reason = fmt.Sprintf("no zone of the cluster holds %s; the name of this address is %s", owner, reverse)
			return res
		}
		if mistake := zonefile.NameMistake(owner.WithoutDot()); mistake != "" {
			res.Reason = fmt.Sprintf("no zone of the cluster holds %s; the name %s", owner, mistake)
			return res
		}
		if owner.Labels() > 1 && !LacksKnownTLD(owner) {
			return res // the reason already suggests creating the zone
		}

		res.Reason = explainRelativeName(view, owner, ViewSuffix(ops[i].Type, ops[i].Data...))
		return res
	}
	return res
}

// explainRelativeName returns the reason for refusing a name that was probably meant to be
// relative to a zone.
func explainRelativeName(view store.Reader, name record.Name, viewSuffix string) string {
	reason := fmt.Sprintf("no zone of the cluster holds %s; names are absolute", name)
	otherwise := "; if this name is intended"
	if suggestion := Qualify(name, IntendedZone(name, zoneApexes(view))); suggestion != "" {
		reason += fmt.Sprintf("; did you mean %s?", suggestion+viewSuffix)
		otherwise = " If not"
	} else {
		reason += ", for example www.example.org" + viewSuffix
	}

	if name.Labels() > 1 {
		reason += otherwise + ", create its zone first: " + suggest.Command("eider zone create %v", name)
	}
	return reason
}

// ViewSuffix returns "@VIEW" for records of a view, and otherwise "". Without it, a suggested name
// would publish the records to all clients.
func ViewSuffix(t record.Type, rdata ...[]byte) string {
	if t != record.TypeView || len(rdata) == 0 {
		return ""
	}
	v, _ := record.SplitInView(rdata[0])
	return "@" + v.View
}

// IntendedZone returns the zone that a relative name probably belongs to: the only one that overlaps
// with the end of the name, otherwise the only forward zone. It returns "" if there is no such zone.
func IntendedZone(name record.Name, zones iter.Seq[record.Name]) (zone record.Name) {
	var forward, overlapping []record.Name
	searched := 0
	for apex := range zones {
		searched++
		if searched > maxZonesSearched {
			return ""
		}
		if apex == record.Root || zonefile.IsReverse(apex) {
			continue
		}

		forward = append(forward, apex)
		if overlap(name, apex) > 0 {
			overlapping = append(overlapping, apex)
		}
	}

	switch {
	case len(overlapping) == 1:
		return overlapping[0]
	case len(forward) == 1:
		return forward[0]
	}
	return ""
}

// reverseNameOf returns the reverse name of an address that was entered as an owner name.
func reverseNameOf(name record.Name) (reverse string, ok bool) {
	if network, err := netip.ParsePrefix(name.WithoutDot()); err == nil {
		return ReverseName(network), true
	}

	addr, err := netip.ParseAddr(name.WithoutDot())
	if err != nil {
		return "", false
	}
	return ReverseName(netip.PrefixFrom(addr, addr.BitLen())), true
}

// ReverseName returns the reverse zone of a prefix, or the reverse name of a single address (RFC
// 1035 section 3.5, RFC 3596 section 2.5), without the final dot.
func ReverseName(prefix netip.Prefix) string {
	step := 8
	format := "%d."
	suffix := "in-addr.arpa"
	if prefix.Addr().Is6() {
		step = 4
		format = "%x."
		suffix = "ip6.arpa"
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
	labels := []byte(name.Lower()[:len(name)-1])
	apex := []byte(zone.Lower())
	for suffix := labels; len(suffix) > 0; suffix = suffix[1+int(suffix[0]):] {
		if bytes.HasPrefix(apex, suffix) {
			return len(suffix)
		}
	}
	return 0
}

// probeOrigin is an origin used to detect names without a final dot.
var probeOrigin = record.MustName("probe.invalid.")

// UnqualifiedNames returns the names of a record that lack the final dot, as absolute names. text
// is the record as entered; the rdata may be missing.
func UnqualifiedNames(text string) (names []record.Name) {
	absolute, err := zonefile.ParseTarget(text)
	if err != nil {
		return nil
	}
	relative, err := zonefile.LineOptions{Origin: probeOrigin}.ParseTarget(text)
	if err != nil { // a name close to the maximum length is not relative
		return nil
	}
	relativeNames := append([]record.Name{relative.Name}, zonefile.Targets(relative.Type, relative.Data)...)
	for i, name := range append([]record.Name{absolute.Name}, zonefile.Targets(absolute.Type, absolute.Data)...) {
		if i < len(relativeNames) && name != relativeNames[i] {
			names = append(names, name)
		}
	}
	return names
}

// LooksUnqualified reports whether a name without a final dot could be relative: it has one label,
// and is not a name with a special meaning (RFC 6761; "invalid" is used by catalogs, RFC 9432
// section 4.1).
func LooksUnqualified(name record.Name) bool {
	return name.Labels() == 1 && !name.Equal(localhostName) && !name.Equal(invalidName)
}

var localhostName, invalidName = record.MustName("localhost."), record.MustName("invalid.")

// zoneApexes iterates over the apexes of a view.
func zoneApexes(view store.Reader) iter.Seq[record.Name] {
	return func(yield func(record.Name) bool) {
		for z := range view.Zones() {
			if !yield(z.Apex) {
				return
			}
		}
	}
}
