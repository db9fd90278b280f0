package plan

import (
	"strings"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/gss"
	"github.com/eider-dns/eider/store/record"
)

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
	p.RequireLevel(record.KerberosLevel, "keytabs")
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
