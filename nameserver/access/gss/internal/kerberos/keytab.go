package kerberos

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jcmturner/gokrb5/v8/keytab"

	"github.com/eider-dns/eider/nameserver/access"
)

// ServiceKey is an entry of a keytab.
type ServiceKey struct {
	Principal string // with its realm
	Version   uint32
	Type      int32
	Secret    []byte
}

// IsDNS reports whether the key belongs to a service DNS/HOST.
func (k *ServiceKey) IsDNS() bool { return isDNSService(k.Principal) }

// IsSupported reports whether tickets with the encryption type of the key are accepted.
func (k *ServiceKey) IsSupported() bool { return isAES(k.Type) }

// isDNSService ignores the case, since `net ads` requests tickets for dns/HOST.
func isDNSService(principal string) bool {
	service, rest, ok := strings.Cut(principal, "/")
	return ok && strings.EqualFold(service, "DNS") && !strings.Contains(rest, "/")
}

func realmOf(principal string) string { return principal[strings.LastIndexByte(principal, '@')+1:] }

// formatPrincipal returns the text of a principal. ok is false if the text would be ambiguous, too
// long or not printable.
func formatPrincipal(components []string, realm string) (text string, ok bool) {
	isSpecial := func(c rune) bool { return strings.ContainsRune(`/@\*`, c) || !unicode.IsPrint(c) }
	text = strings.Join(components, "/") + "@" + realm
	for _, part := range append([]string{realm}, components...) {
		if part == "" || strings.ContainsFunc(part, isSpecial) {
			return text, false
		}
	}
	return text, len(components) > 0 && len(text) <= access.MaxPrincipal && utf8.ValidString(text)
}

var (
	errNoKeytab = errors.New("the file is not a keytab; use the binary file from ktadd, ipa-getkeytab, ktpass or " +
		"samba-tool domain exportkeytab, and decode it if it is in base64")
	errDamagedKeytab = errors.New("the keytab is truncated or damaged; copy it again as a binary file, and check it with klist -k")
)

// ParseKeytab returns the keys in a keytab file. It omits those of principals that no ticket can name.
func ParseKeytab(file []byte) (keys []ServiceKey, err error) {
	defer func() {
		if recover() != nil {
			keys = nil
			err = errDamagedKeytab
		}
	}()
	const version1, version2 = "\x05\x01", "\x05\x02"
	var parsed keytab.Keytab
	switch {
	case len(file) == 0, string(file) == version2:
		return nil, nil
	case !bytes.HasPrefix(file, []byte(version1)) && !bytes.HasPrefix(file, []byte(version2)):
		return nil, errNoKeytab
	case parsed.Unmarshal(file) != nil: // its errors contain the file, and so the keys
		return nil, errDamagedKeytab
	}
	for _, e := range parsed.Entries {
		principal, ok := formatPrincipal(e.Principal.Components, e.Principal.Realm)
		k := ServiceKey{principal, e.KVNO, e.Key.KeyType, e.Key.KeyValue}
		if k.IsSupported() && len(k.Secret) != encryptionTypes[k.Type].keySize {
			return nil, fmt.Errorf("the %s key of %.80q has %d bytes; export the keytab again", TypeName(k.Type), principal, len(k.Secret))
		}
		if ok {
			keys = append(keys, k)
		}
	}
	return keys, nil
}
