package record

import (
	"fmt"
	"net/netip"
	"strings"
)

// KeyWord precedes a ViewKey in commands: key=outside.
const KeyWord = "key="

// ViewKey selects the view of the queries that are signed with a TSIG key.
type ViewKey struct {
	Name Name         // in lower case
	From netip.Prefix // source addresses of these queries; zero: all
}

// ParseViewKey parses KEY or KEY@PREFIX.
func ParseViewKey(text string) (k ViewKey, err error) {
	name := text
	if at := strings.LastIndexByte(text, '@'); at >= 0 && !strings.HasSuffix(text[:at], `\`) {
		name = text[:at]
		k.From, err = netip.ParsePrefix(text[at+1:])
		if err != nil || k.From.Addr().Is4In6() {
			return k, fmt.Errorf("invalid prefix in %.80q; for example office@10.0.0.0/8", text)
		}
		k.From = k.From.Masked()
	}

	if k.Name, err = ParseName(name); err != nil {
		return k, fmt.Errorf("invalid key name in %.80q: %w", text, err)
	}
	k.Name = k.Name.Lower()
	return k, nil
}

// String returns the text that ParseViewKey parses.
func (k ViewKey) String() string {
	if !k.From.IsValid() {
		return k.Name.String()
	}
	return k.Name.String() + "@" + k.From.String()
}
