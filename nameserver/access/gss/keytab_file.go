package gss

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/nameserver/access/gss/internal/kerberos"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// MaxKeytab is the maximum size of a keytab file in bytes.
const MaxKeytab = 256 << 10

// maxNamedPrincipals is the maximum number of principals in a message about skipped keys.
const maxNamedPrincipals = 3

// ErrKeytabSize is returned for a file that exceeds MaxKeytab.
var ErrKeytabSize = fmt.Errorf("the file is larger than %d KiB; export a keytab with only the DNS service", MaxKeytab>>10)

// InspectKeytab returns the entries that an import of a keytab file would store, or its error.
func InspectKeytab(file []byte) (entries []KeytabEntry, err error) {
	groups, _, err := selectKeys(file)
	for _, keys := range groups {
		entry := KeytabEntry{Principal: keys[0].Principal, Version: keys[0].Version}
		for _, k := range keys {
			entry.Types = append(entry.Types, kerberos.TypeName(k.Type))
		}
		entries = append(entries, entry)
	}
	return entries, err
}

// selectKeys returns the keys of a file that the cluster stores, grouped by principal and version.
// skipped describes the others.
func selectKeys(file []byte) (groups [][]kerberos.ServiceKey, skipped []string, err error) {
	if len(file) > MaxKeytab {
		return nil, nil, ErrKeytabSize
	}
	keys, err := kerberos.ParseKeytab(file)
	if err != nil {
		return nil, nil, err
	}
	slices.SortStableFunc(keys, func(a, b kerberos.ServiceKey) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Version, b.Version), cmp.Compare(a.Type, b.Type))
	})
	var otherServices, otherTypes []string
	for _, k := range slices.CompactFunc(keys, isSameKey) {
		last := len(groups) - 1
		switch {
		case !k.IsDNS():
			otherServices = append(otherServices, k.Principal)
		case !k.IsSupported():
			otherTypes = append(otherTypes, kerberos.TypeName(k.Type))
		case last >= 0 && groups[last][0].Principal == k.Principal && groups[last][0].Version == k.Version:
			groups[last] = append(groups[last], k)
		default:
			groups = append(groups, []kerberos.ServiceKey{k})
		}
	}
	switch {
	case len(groups) > record.MaxKeytabEntries:
		return nil, nil, fmt.Errorf("the keytab has %d key versions of DNS services; the limit is %d", len(groups), record.MaxKeytabEntries)
	case len(groups) > 0:
	case len(otherTypes) > 0:
		return nil, nil, fmt.Errorf("the keytab has no AES key of the DNS service, only %s; enable AES for its account "+
			"(msDS-SupportedEncryptionTypes 24 in Active Directory and Samba), and export the keytab again", listSome(otherTypes))
	case len(otherServices) > 0:
		return nil, nil, fmt.Errorf("the keytab has no key of a service DNS/HOST, only of %s; export that service", listSome(otherServices))
	default:
		return nil, nil, errors.New("the keytab is empty; export the service DNS/HOST")
	}
	skipped = []string{}
	if len(otherServices) > 0 {
		skipped = append(skipped, "keys of other services than DNS: "+listSome(otherServices))
	}
	if len(otherTypes) > 0 {
		skipped = append(skipped, "keys of other types than AES: "+listSome(otherTypes))
	}
	return groups, skipped, nil
}

func isSameKey(a, b kerberos.ServiceKey) bool {
	isSameEntry := a.Principal == b.Principal && a.Version == b.Version && a.Type == b.Type
	return isSameEntry && bytes.Equal(a.Secret, b.Secret)
}

// listSome joins the first of the distinct names.
func listSome(names []string) string {
	slices.Sort(names)
	return phrase.ListFirst(slices.Compact(names), maxNamedPrincipals, ", ")
}
