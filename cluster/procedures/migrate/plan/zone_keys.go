package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

// ReadZoneKey reads a DNSSEC key of the zone apex from BIND's K*.private and K*.key files, or from
// a .pem file of Knot DNS. A .pem file has no flags, so they come from the matching DNSKEY RDATA in
// published; without a match, the error is dnssec.ErrNoDNSKEY.
func ReadZoneKey(path string, apex record.Name, published [][]byte) (dnssec.Key, error) {
	private, err := readKeyFile(path)
	if err != nil || strings.HasSuffix(path, ".pem") {
		if err == nil {
			return dnssec.ParsePEM(private, published)
		}
		return dnssec.Key{}, err
	}
	stem, ok := strings.CutSuffix(path, ".private")
	if !ok {
		if stem, ok = strings.CutSuffix(path, ".key"); !ok {
			return dnssec.Key{}, errors.New("unknown type of key file; expected .private (BIND) or .pem (Knot DNS)")
		}
		if private, err = readKeyFile(stem + ".private"); err != nil {
			return dnssec.Key{}, err
		}
	}
	public, err := readKeyFile(stem + ".key")
	if err != nil {
		return dnssec.Key{}, fmt.Errorf("cannot read the public key: %w", err)
	}
	owner, k, err := dnssec.ParseBIND(public, private)
	if err == nil && !owner.Equal(apex) {
		err = fmt.Errorf("the key belongs to %v, not to %v", owner, apex)
	}
	return k, err
}

// IsPublished reports whether the RDATA of DNSKEY records includes a key with this algorithm and tag.
// Readers use it to skip other keys without parsing them.
func IsPublished(published [][]byte, algorithm uint8, tag uint16) bool {
	return slices.ContainsFunc(published, func(dnskey []byte) bool {
		return dnssec.KeyAlgorithm(dnskey) == algorithm && dnssec.KeyTag(dnskey) == tag
	})
}

func readKeyFile(path string) ([]byte, error) { return usertext.ReadFile(path, dnssec.MaxKeyFile) }

// HintKeytab is the remedy for a keytab that is not imported.
const HintKeytab = "`eider keytab import FILE`, with a keytab of the DNS service"

// Keytab is the keytab of the old server.
type Keytab struct {
	At      Location
	Entries []gss.KeytabEntry // those that the cluster can store
	File    []byte            // contains the keys; never displayed
}

// ReadKeytab sets Keytab. If the file is unreadable or unusable, it only adds a remark.
func (p *Plan) ReadKeytab(at Location, files *Files, path string) {
	var entries []gss.KeytabEntry
	file, err := files.ReadBinary(path, gss.MaxKeytab+1)
	if err == nil {
		entries, err = gss.InspectKeytab(file)
	}
	if err != nil {
		p.NotImported(at, HintKeytab, "keytab %q is skipped: %v", path, err)
		return
	}
	p.Keytab = &Keytab{At: at, Entries: entries, File: file}
}

// SpellRealm returns a realm in the case that the keytab uses, otherwise in upper case.
func (p *Plan) SpellRealm(realm string) string {
	if p.Keytab != nil {
		for _, entry := range p.Keytab.Entries {
			if known := access.Principal(entry.Principal).Realm(); strings.EqualFold(known, realm) {
				return known
			}
		}
	}
	return strings.ToUpper(realm)
}
