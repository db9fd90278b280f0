package zoneconfig

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// checkTypedPrefix refuses a prefix with bits beyond its length. Its length may lack a digit, as in
// 203.0.113.0/2, and would then admit far more clients than the user means.
func checkTypedPrefix(p netip.Prefix) error {
	// A rule stores an IPv4-mapped prefix in its IPv4 form. One that is too short to have that form is
	// invalid for another reason, which the checks of rules and views name.
	stored := access.UnmapPrefix(p)
	if !stored.IsValid() || stored.Addr().Is4In6() || stored == stored.Masked() {
		return nil
	}
	return fmt.Errorf("%v has bits beyond its length, and would be the network %v; check the length, or enter that network",
		p, stored.Masked())
}

// CheckTypedClientView refuses a view in which a prefix, also that of a key, has bits beyond its length.
func CheckTypedClientView(v *record.ClientView) error {
	for _, p := range v.Prefixes {
		if err := checkTypedPrefix(p); err != nil {
			return operator.InField("prefixes", err)
		}
	}

	for _, text := range v.Keys {
		key, err := record.ParseViewKey(text)
		if err != nil || !key.From.IsValid() { // normalizeKeys reports the error
			continue
		}

		typed, _ := netip.ParsePrefix(text[strings.LastIndexByte(text, '@')+1:]) // key.From is masked
		if err := checkTypedPrefix(typed); err != nil {
			return operator.InField("keys", err)
		}
	}
	return nil
}
