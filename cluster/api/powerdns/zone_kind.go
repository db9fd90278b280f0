package powerdns

import (
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// catalogKinds maps the zone setting `catalog` to the kinds of PowerDNS.
var catalogKinds = map[string]string{record.CatalogProducer: "Producer", record.CatalogConsumer: "Consumer"}

// setKind sets the kind of a zone and returns the required zone settings. current is the catalog
// role of the zone. A client that does not know catalogs cannot remove it.
func (data *apiClientData) setKind(kind, current string) (settings []string, err error) {
	role := ""
	switch strings.ToLower(kind) {
	case "", "native":
		data.Kind = ""
	case "master", "primary":
		data.Kind = "Master"
	case "slave", "secondary":
	case "producer":
		data.Kind, role = "", record.CatalogProducer
	case "consumer":
		data.Kind, role = "", record.CatalogConsumer
	default:
		return nil, endpoint.Invalidf("invalid kind %.40q; valid kinds: Native, Master, Slave, Producer, Consumer", kind)
	}
	switch role {
	case current:
		return nil, nil
	case "":
		return nil, endpoint.Invalidf("the zone is a catalog of kind %s; to change that, run `eider zone set ZONE catalog=`",
			catalogKinds[current])
	}
	return []string{"catalog=" + role}, nil
}

// checkMasters returns an error if the masters do not match the kind. A zone that is no longer of
// kind Slave loses its masters.
func (b *zoneBody) checkMasters(state operator.Reader, apex record.Name) error {
	isSecondary := slices.Contains([]string{"slave", "secondary", "consumer"}, strings.ToLower(*b.Kind))
	hasMasters := len(primariesOf(state, apex)) > 0
	if b.Masters != nil {
		hasMasters = len(*b.Masters) > 0
	}
	switch {
	case isSecondary && !hasMasters:
		return endpoint.Invalidf("kind %s requires masters: the addresses of the primaries", *b.Kind)
	case !isSecondary && hasMasters && b.Masters != nil:
		return endpoint.Invalidf("masters: a zone of kind %s has no primaries; use kind Slave", *b.Kind)
	case !isSecondary && hasMasters:
		b.Masters = &[]string{}
	}
	return nil
}

// firstSerial returns the serial of a new zone: that in the request, or the first one of its serial
// policy.
func (b *zoneBody) firstSerial() uint32 {
	serial := uint32(b.Serial.n)
	switch policy := soaEditPolicies[strings.ToUpper(*b.SOAEditAPI)]; policy {
	case record.SerialDate, record.SerialUnixTime:
		return policy.Next(serial, time.Now().UnixNano())
	}
	return max(serial, 1)
}
