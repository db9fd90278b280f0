package poolcheck

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// ErrForbidden means that the [TargetPolicy] does not allow connections to the address.
var ErrForbidden = errors.New("health checks are not allowed")

// TargetPolicy decides which addresses may be probed. Health checks make nodes connect to addresses that
// users enter. Therefore the policy is asked both when a pool is added and immediately before each
// connection: the configuration and the addresses of nodes can differ and change. The zero value
// allows no additional addresses and knows no nodes. It is safe for concurrent use.
type TargetPolicy struct {
	// Allow returns check_allow of the configuration; may be nil.
	Allow func() []config.CheckTarget
	// Own returns the addresses of the cluster's nodes and their ports; may be nil.
	Own func() NodeAddresses
}

// NodeAddresses contains the addresses and ports of all nodes of a cluster.
type NodeAddresses struct {
	Addresses []netip.Addr // without IPv4-mapped addresses
	Ports     []uint16     // listening ports of any node
}

// standardPorts are allowed without an entry in check_allow.
var standardPorts = []uint16{80, 443}

// addressRange is a prefix with a description.
type addressRange struct {
	prefix netip.Prefix
	kind   string
}

func newRanges(kind string, prefixes ...string) []addressRange {
	out := make([]addressRange, len(prefixes))
	for i, p := range prefixes {
		out[i] = addressRange{netip.MustParsePrefix(p), kind}
	}
	return out
}

// forbiddenRanges cannot be allowed by check_allow: link-local addresses, at which cloud instances
// get their credentials, other addresses of such services, and addresses that do not belong to a
// single host.
var forbiddenRanges = slices.Concat(
	newRanges("a link-local address", "169.254.0.0/16", "fe80::/10"),
	newRanges("an address at which clouds provide credentials", "100.100.100.200/32", "168.63.129.16/32",
		"192.0.0.192/32", "fd00:ec2::254/128", "fd20:ce::254/128"),
	newRanges("a multicast address", "224.0.0.0/4", "ff00::/8"),
	newRanges("not the address of a single host", "0.0.0.0/8", "::/128"),
	newRanges("a broadcast address", "255.255.255.255/32"),
	newRanges("a reserved address", "240.0.0.0/4"),
)

// privateRanges reach the Internet only through address translation.
var privateRanges = slices.Concat(
	newRanges("a private address", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7", "fec0::/10"),
	newRanges("a shared address of a provider (RFC 6598)", "100.64.0.0/10"),
)

// restrictedRanges require an entry in check_allow, since their servers may not be public. Most are
// not globally reachable according to the IANA special-purpose address registries (RFC 6890).
var restrictedRanges = slices.Concat(
	newRanges("a loopback address", "127.0.0.0/8", "::1/128"),
	privateRanges,
	newRanges("a special-purpose address", "192.0.0.0/24", "198.18.0.0/15", "192.88.99.0/24", "100::/64",
		"2001:2::/48", "5f00::/16", "64:ff9b:1::/48"),
)

// documentationRanges are for examples (RFC 5737, 3849, 9637). No server uses them, so they are
// considered healthy.
var documentationRanges = newRanges("a documentation address", "192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24",
	"2001:db8::/32", "3fff::/20")

// findRange returns the first range that contains a, or nil.
func findRange(list []addressRange, a netip.Addr) *addressRange {
	for i := range list {
		if list[i].prefix.Contains(a) {
			return &list[i]
		}
	}
	return nil
}

// IsPublic reports whether an address, and any that it embeds, may belong to a host on the Internet.
func IsPublic(addr netip.Addr) bool {
	return !slices.ContainsFunc(embeddedAddresses(addr), func(a netip.Addr) bool {
		return findRange(forbiddenRanges, a) != nil || findRange(restrictedRanges, a) != nil || findRange(documentationRanges, a) != nil
	})
}

// ShouldProbe reports whether an address must be probed. Documentation addresses are healthy
// without a probe. The error, an ErrForbidden, contains the reason and how to allow the address.
func (tp *TargetPolicy) ShouldProbe(target netip.AddrPort) (shouldProbe bool, err error) {
	if !target.Addr().IsValid() || target.Port() == 0 {
		return false, fmt.Errorf("%v: %w: invalid address or port", target, ErrForbidden)
	}
	if target.Addr().Zone() != "" {
		return false, fmt.Errorf("%v: %w: the address is only valid on one link", target.Addr(), ErrForbidden)
	}

	targets := embeddedAddresses(target.Addr())
	for _, a := range targets {
		if b := findRange(forbiddenRanges, a); b != nil {
			return false, fmt.Errorf("%s: %w: %s", describeAddress(target.Addr(), a), ErrForbidden, b.kind)
		}
	}
	for _, a := range targets {
		if findRange(documentationRanges, a) != nil {
			return false, nil
		}
	}

	var own NodeAddresses
	if tp.Own != nil {
		own = tp.Own()
	}
	for _, a := range targets {
		if err := tp.checkAddress(target, a, own); err != nil {
			return false, err
		}
	}
	return true, nil
}

// checkAddress returns an error if a must not be probed at the port of target. a is one of the
// addresses to which a connection to target may lead.
func (tp *TargetPolicy) checkAddress(target netip.AddrPort, a netip.Addr, own NodeAddresses) error {
	isOwn := slices.Contains(own.Addresses, a)
	if (isOwn || a.IsLoopback()) && slices.Contains(own.Ports, target.Port()) {
		return fmt.Errorf("%s port %d: %w: a node of this cluster uses this port",
			describeAddress(target.Addr(), a), target.Port(), ErrForbidden)
	}
	if tp.isAllowed(a, target.Port()) {
		return nil
	}

	description := ""
	special := findRange(restrictedRanges, a)
	switch {
	case special != nil:
		description = special.kind
	case isOwn:
		description = "an address of a node of this cluster"
	case !slices.Contains(standardPorts, target.Port()) && !tp.isAllowed(netip.Addr{}, target.Port()):
		return fmt.Errorf("%s port %d: %w unless check_allow contains the port: only 80 and 443 need no entry; %s",
			target.Addr(), target.Port(), ErrForbidden, tp.advice(config.CheckTarget{Port: target.Port()}))
	default:
		return nil
	}
	return fmt.Errorf("%s: %w unless check_allow contains it: it is %s; %s",
		describeAddress(target.Addr(), a), ErrForbidden, description,
		tp.advice(config.CheckTarget{Prefix: netip.PrefixFrom(a, a.BitLen())}))
}

// advice returns the command that allows a further target. It repeats the current list, which it replaces.
func (tp *TargetPolicy) advice(missing config.CheckTarget) string {
	const maxList = 150 // bytes; the reason of a refusal is limited
	list := ""
	if tp.Allow != nil {
		for _, t := range tp.Allow() {
			list += t.String() + ","
			if len(list) > maxList {
				list = "CURRENT_LIST,"
				break
			}
		}
	}
	return "to allow it: " + suggest.Command("eider config set check_allow=%v", list+missing.String())
}

// isAllowed reports whether check_allow contains an address and port. If a is invalid, it reports
// whether the port is allowed for all unrestricted addresses.
func (tp *TargetPolicy) isAllowed(a netip.Addr, port uint16) bool {
	if tp.Allow == nil {
		return false
	}
	return slices.ContainsFunc(tp.Allow(), func(t config.CheckTarget) bool {
		if t.Port != 0 && t.Port != port {
			return false
		}
		if !t.Prefix.IsValid() {
			return !a.IsValid()
		}
		return a.IsValid() && t.Prefix.Contains(a)
	})
}

// describeAddress returns the entered address, and the one to which it leads.
func describeAddress(entered, target netip.Addr) string {
	if entered == target {
		return entered.String()
	}
	return fmt.Sprintf("%v, which leads to %v", entered, target)
}

// CheckPool returns an error if a pool contains an address that nodes must not probe.
func (tp *TargetPolicy) CheckPool(p *record.Pool) error {
	if p.Check.Kind == "" {
		return nil
	}
	for _, group := range p.Groups {
		for _, a := range group {
			if _, err := tp.ShouldProbe(netip.AddrPortFrom(a, p.Check.Port)); err != nil {
				return err
			}
		}
	}
	return nil
}

// Prefixes of IPv6 addresses that contain an IPv4 address.
var (
	ipv4Compatible = netip.MustParsePrefix("::/96")           // RFC 4291 section 2.5.5.1
	ipv4Translated = netip.MustParsePrefix("::ffff:0:0:0/96") // RFC 2765, SIIT
	nat64          = netip.MustParsePrefix("64:ff9b::/96")    // RFC 6052
	localNAT64     = netip.MustParsePrefix("64:ff9b:1::/48")  // RFC 8215
	sixToFour      = netip.MustParsePrefix("2002::/16")       // RFC 3056
	teredo         = netip.MustParsePrefix("2001::/32")       // RFC 4380

	thisNetwork = netip.MustParsePrefix("0.0.0.0/8")
)

// embeddedAddresses returns all addresses to which a connection to a may lead: a itself and the
// IPv4 addresses that it may contain. Like the kernel, it treats an IPv4-mapped address as an IPv4
// address.
func embeddedAddresses(a netip.Addr) []netip.Addr {
	a = a.Unmap()
	out := []netip.Addr{a}
	if a.Is4() || a.IsLoopback() || a.IsUnspecified() {
		return out
	}

	// add appends the IPv4 address whose four bytes are at these positions of a.
	b := a.As16()
	add := func(positions ...int) {
		var v4 [4]byte
		for i, o := range positions {
			v4[i] = b[o]
		}
		if f := netip.AddrFrom4(v4); !slices.Contains(out, f) {
			out = append(out, f)
		}
	}

	switch {
	case ipv4Compatible.Contains(a), ipv4Translated.Contains(a), nat64.Contains(a):
		add(12, 13, 14, 15)
	case localNAT64.Contains(a): // operators choose the position (RFC 6052 section 2.2)
		// The positions for prefixes of 48, 56, 64 and 96 bits. Byte 8 is reserved.
		add(6, 7, 9, 10)
		add(7, 9, 10, 11)
		add(9, 10, 11, 12)
		add(12, 13, 14, 15)
		out = slices.DeleteFunc(out, thisNetwork.Contains) // not the chosen position
	case sixToFour.Contains(a):
		add(2, 3, 4, 5)
	case teredo.Contains(a):
		add(4, 5, 6, 7) // the Teredo server
		// The last four bytes are the address of the client, with all bits inverted.
		client := binary.BigEndian.AppendUint32(nil, ^binary.BigEndian.Uint32(b[12:]))
		out = append(out, netip.AddrFrom4([4]byte(client)))
	}

	// An ISATAP interface identifier is 0000:5efe, followed by the IPv4 address (RFC 5214 section 6.1).
	const isatapMarker = 0x5efe
	const universalBit = 1 << 25 // set if the IPv4 address is globally unique
	if binary.BigEndian.Uint32(b[8:])&^universalBit == isatapMarker {
		add(12, 13, 14, 15)
	}
	return out
}
