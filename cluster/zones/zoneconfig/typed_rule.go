package zoneconfig

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ParseRulePrefix parses a prefix of an access rule, or an address as a prefix of full length. It
// refuses a prefix with bits beyond its length.
func ParseRulePrefix(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		a = a.Unmap().WithZone("")
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return p, fmt.Errorf("invalid prefix %q; for example 192.0.2.0/24, 2001:db8::/32 or an address", text)
	}
	return p, checkTypedPrefix(p)
}

// ParseRuleOwner is like access.ParseOwner, but converts internationalized names.
func ParseRuleOwner(text string) (access.Match, record.Name, error) {
	start := strings.Index(text, ":") + 1
	name, problem := zonefile.ToASCII(text[start:])
	if problem != "" {
		return "", "", fmt.Errorf("owner %.255q: %s", text, problem)
	}
	return access.ParseOwner(text[:start] + name)
}
