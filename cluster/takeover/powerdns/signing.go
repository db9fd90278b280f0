package powerdns

import (
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/store/dnssec"
)

// signingKey is a row of the cryptokeys table.
type signingKey struct {
	Zone    string
	Flags   uint16
	Active  int
	Content string // in the format of BIND's K*.private files
}

// setSigning makes a zone that PowerDNS signs keep its keys. The database has no signatures.
func (r *reader) setSigning(z *plan.Zone, d *domain) {
	if !d.signed() {
		return
	}
	if r.Unsigned {
		z.Unsigned = true
		return
	}
	z.DNSSEC = "on" + nsec3Option(d.meta.first("NSEC3PARAM"))
	active := slices.DeleteFunc(slices.Clone(d.keys), func(k signingKey) bool { return k.Active == 0 })
	z.Keys = func([][]byte) (keys []dnssec.Key, err error) {
		for _, k := range active {
			key, err := dnssec.ParsePrivateFile([]byte(k.Content), k.Flags)
			if err != nil {
				return nil, err
			}
			keys = append(keys, key)
		}
		return keys, nil
	}
}

// nsec3Option converts NSEC3PARAM metadata to a suffix for the dnssec setting.
func nsec3Option(param string) string {
	fields := strings.Fields(param) // algorithm, flags, iterations, salt
	if len(fields) < 2 {
		return ""
	}
	if flags, err := strconv.Atoi(fields[1]); err == nil && flags&1 != 0 {
		return ",nsec3-optout"
	}
	return ",nsec3"
}
