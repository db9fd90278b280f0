package powerdns

import (
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/dnssec"
)

// signingKey is a row of the cryptokeys table.
type signingKey struct {
	Zone    string
	Flags   uint16
	Active  int
	Content string // in the format of BIND's K*.private files

	Published *int // nil before PowerDNS 4.3, which publishes all keys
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
	rows := d.keys
	z.Keys = func(published [][]byte) ([]dnssec.Key, error) { return parseKeys(rows, published) }
}

// parseKeys implements plan.Zone.Keys.
func parseKeys(rows []signingKey, published [][]byte) ([]dnssec.Key, error) {
	var active, inactive []dnssec.Key
	for _, row := range rows {
		isHidden := row.Published != nil && *row.Published == 0
		if isHidden && len(published) == 0 {
			continue
		}

		key, err := dnssec.ParsePrivateFile([]byte(row.Content), row.Flags)
		switch {
		case err != nil && !isHidden && row.Active != 0:
			return nil, err
		case err != nil: // a retired key may have an algorithm that the cluster lacks
			continue
		case len(published) > 0 && !plan.IsPublished(published, key.Algorithm(), key.Tag()):
			continue
		}

		if row.Active != 0 {
			active = append(active, key)
			continue
		}
		key.Signs &^= dnssec.SignsZone
		inactive = append(inactive, key)
	}

	// PowerDNS uses an active key in both roles if no active one has the other role.
	dnssec.CompleteRoles(active)
	return append(active, inactive...), nil
}

// unpromotable returns the value of plan.Zone.Unpromotable for a primary zone.
func (d *domain) unpromotable() string {
	switch {
	case strings.EqualFold(d.soaEdit, "EPOCH"):
		return "with SOA-EDIT EPOCH, its serial changes every second; store the current serial in its SOA record, " +
			"and use INCEPTION-EPOCH instead"
	case d.signed() && d.meta.first("NSEC3PARAM") != "" && d.meta.first("NSEC3NARROW") == "1":
		return "PowerDNS does not transfer zones with NSEC3 narrow; repeat `pdnsutil set-nsec3` without narrow, and rectify the zone"
	}
	return ""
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
