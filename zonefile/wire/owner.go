package wire

import (
	"encoding/base32"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// CheckOwner is like Check, but ignores the rdata.
func CheckOwner(owner record.Name, t record.Type) error {
	if len(owner) < 2 {
		return nil
	}
	first := owner[1 : 1+int(owner[0])]
	switch {
	case t == record.TypeNS && first == "*":
		return &Error{Type: "NS", Wants: "an owner that is not a wildcard, got " + owner.String(), Rule: "RFC 4592 section 4.2"}
	case t == record.TypeNSEC3 && !isHashLabel(string(first)):
		return &Error{
			Type:  "NSEC3",
			Wants: "an owner that begins with a hash in base32hex, got " + owner.String(),
			Rule:  "RFC 5155 section 3",
		}
	}
	return nil
}

func isHashLabel(label string) bool {
	encoding := base32.HexEncoding.WithPadding(base32.NoPadding)
	decoded, err := encoding.DecodeString(strings.ToUpper(label))
	return err == nil && strings.EqualFold(encoding.EncodeToString(decoded), label)
}
