package record

import (
	"iter"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// An address source generates the A and AAAA records of its name. It is either a POOL of addresses
// with an optional health check, or an ALIAS of another name. It is written like a record but never
// sent. Its type is in the range of meta-types (RFC 6895 section 3.1), so no external record can
// have it.

// IsAddressSource reports whether t is POOL or ALIAS.
func (t Type) IsAddressSource() bool { return t == TypePool || t == TypeAlias }

// IsGenerated reports whether a POOL or an ALIAS at the same name generates the records of type t.
func (t Type) IsGenerated() bool { return t.Address() || t == TypeNoAddress }

// Address reports whether records of type t hold an address.
func (t Type) Address() bool { return t == TypeA || t == TypeAAAA }

// TypeNoAddress is the type of the placeholder record at a name whose POOL or ALIAS currently has
// no address. Without it the name would not exist, and a wildcard would match it, on this server
// and on secondaries. The type is from the private use range (RFC 6895 section 3.1), which all
// servers store and transfer (RFC 3597).
const TypeNoAddress Type = 65300

// NoAddressData is the rdata of a TypeNoAddress record. It has one byte, since some servers reject
// empty rdata.
var NoAddressData = []byte{0}

const (
	// MaxPoolAddresses is the maximum number of addresses in a Pool.
	MaxPoolAddresses = 64
	// MaxPoolGroups is the maximum number of groups in a Pool, including the first.
	MaxPoolGroups = 4
	// MaxWeight is the maximum weight of an address. TTLs and resolver caches make shares below one
	// in a thousand indistinguishable from zero.
	MaxWeight = 1000
)

// Pool is the rdata of a POOL record: a set of addresses, of which the healthy ones are served.
type Pool struct {
	Groups  [][]netip.Addr     // the first group with a healthy address is served
	Weights map[netip.Addr]int // each client gets one address, by weight (Client.Lot); nil: all healthy ones
	Nothing bool               // serve no address if none is healthy, instead of a fallback
	Check   Check              // no health check if Kind is empty
}

const (
	poolElse    = "else"
	poolNothing = "nothing"
	poolExample = "for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health"
)

// ParsePool parses the rdata of a POOL record: addresses with an optional *WEIGHT, fallback groups
// after "else", optionally "else nothing", and a Check after check=.
func ParsePool(text string) (p Pool, err error) {
	words := strings.Fields(text)
	if at := slices.IndexFunc(words, func(w string) bool { return strings.Contains(w, "=") }); at >= 0 {
		check, ok := strings.CutPrefix(strings.Join(words[at:], " "), "check=")
		if !ok {
			return p, NewReason(ReasonPoolOption, words[at])
		}
		if p.Check, err = ParseCheck(check); err != nil {
			return p, err
		}
		words = words[:at]
	}

	err = p.parseGroups(words)
	return p, err
}

// parseGroups parses the words before check=, and sets Groups, Weights and Nothing.
func (p *Pool) parseGroups(words []string) error {
	p.Groups = make([][]netip.Addr, 1)
	var addresses []netip.Addr // of all groups
	var weights []int          // parallel to addresses
	isWeighted := false

	for i, word := range words {
		last := len(p.Groups) - 1
		if strings.EqualFold(word, poolElse) {
			if len(p.Groups[last]) == 0 {
				return NewReason(ReasonPoolElseFirst)
			}
			p.Groups = append(p.Groups, nil)
			continue
		}

		followsElse := last > 0 && len(p.Groups[last]) == 0
		if followsElse && i == len(words)-1 && strings.EqualFold(word, poolNothing) {
			p.Nothing = true
			p.Groups = p.Groups[:last]
			continue
		}

		addressText, weightText, hasWeight := strings.Cut(word, "*")
		addr, err := parsePoolAddress(addressText)
		if err != nil {
			return err
		}
		weight := 1
		if hasWeight {
			if weight, err = parseWeight(addr, weightText); err != nil {
				return err
			}
			isWeighted = true
		}
		if slices.Contains(addresses, addr) {
			return NewReason(ReasonPoolTwice, addr)
		}

		addresses = append(addresses, addr)
		weights = append(weights, weight)
		p.Groups[last] = append(p.Groups[last], addr)
	}

	switch {
	case len(addresses) == 0:
		return NewReason(ReasonPoolEmpty)
	case len(p.Groups[len(p.Groups)-1]) == 0:
		return NewReason(ReasonPoolElseLast)
	case len(addresses) > MaxPoolAddresses:
		return NewReason(ReasonPoolAddresses, len(addresses), MaxPoolAddresses)
	case len(p.Groups) > MaxPoolGroups:
		return NewReason(ReasonPoolGroups, len(p.Groups), MaxPoolGroups)
	}

	if isWeighted {
		p.Weights = make(map[netip.Addr]int, len(addresses))
		for i, addr := range addresses {
			p.Weights[addr] = weights[i]
		}
	}
	return nil
}

// parseWeight parses the text after the * of an address.
func parseWeight(a netip.Addr, text string) (int, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil || n > MaxWeight || strconv.FormatUint(n, 10) != text {
		return 0, NewReason(ReasonPoolWeight, text, a, MaxWeight)
	}
	return int(n), nil
}

// parsePoolAddress parses an address that can be served to clients. Addresses that could mean
// different hosts to a node and a client are refused, regardless of the configuration.
func parsePoolAddress(w string) (a netip.Addr, err error) {
	a, err = netip.ParseAddr(w)
	switch {
	case err != nil:
		return a, NewReason(ReasonPoolAddress, w)
	case a.Is4In6():
		return a, NewReason(ReasonPoolMapped, w, a.Unmap())
	case a.Zone() != "" || a.IsLinkLocalUnicast():
		return a, NewReason(ReasonPoolLinkLocal, w)
	case a.IsMulticast() || a.IsUnspecified() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		return a, NewReason(ReasonPoolMulticast, w)
	}
	return a, nil
}

// String returns the canonical text of the pool, which is its rdata.
func (p *Pool) String() string {
	var b strings.Builder
	for i, group := range p.Groups {
		if i > 0 {
			b.WriteString(" " + poolElse)
		}
		for j, a := range group {
			if i+j > 0 {
				b.WriteByte(' ')
			}
			b.WriteString(a.String())
			if p.Weights != nil {
				b.WriteByte('*')
				b.WriteString(strconv.Itoa(p.Weights[a]))
			}
		}
	}

	if p.Nothing {
		b.WriteString(" " + poolElse + " " + poolNothing)
	}
	if p.Check.Kind != "" {
		b.WriteString(" check=" + p.Check.String())
	}
	return b.String()
}

// checkAddressSource verifies the rdata of a POOL or an ALIAS. A POOL must be in canonical form.
func checkAddressSource(t Type, rdata []byte) error {
	if t == TypeAlias {
		if _, n, err := NameFromWire(rdata); err != nil || n != len(rdata) {
			return NewReason(ReasonAliasRData)
		}
		return nil
	}

	p, err := ParsePool(string(rdata))
	if err != nil {
		return NewReason(ReasonBadRData, err)
	}
	if s := p.String(); s != string(rdata) {
		return NewReason(ReasonPoolText, string(rdata), s)
	}
	return nil
}

// AddressSources iterates over the type and rdata of the POOL and ALIAS records that an op writes,
// including those of views. Imported RRsets (ImportedSet) and disabled records cannot have these
// types.
func (o *Op) AddressSources() iter.Seq2[Type, []byte] {
	return func(yield func(Type, []byte) bool) {
		addsRecords := o.Kind == OpAdd || o.Kind == OpReplaceRRset || o.Kind == OpLoadAdd
		if !addsRecords || !o.Type.Local() {
			return
		}

		for _, data := range o.Data {
			t := o.Type
			if t == TypeView {
				v, _ := SplitInView(data) // the state machine reports invalid rdata
				t = v.Type
				data = v.RData
			}
			if t.IsAddressSource() && len(data) > 0 && !yield(t, data) {
				return
			}
		}
	}
}
