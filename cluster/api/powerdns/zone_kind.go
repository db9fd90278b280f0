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

// contentOps returns the ops that replace all RRsets of a zone. The SOA is only replaced if the
// request contains one. VIEW records stay.
func (b *zoneBody) contentOps(state operator.Reader, z record.Zone) ([]record.Op, error) {
	type key struct {
		owner string
		t     record.Type
	}
	annotations, sent := newAnnotationReader(state, z.Apex), map[key]bool{}
	for i := range b.RRsets {
		set := &b.RRsets[i]
		set.ChangeType = "REPLACE"
		if set.Comments == nil && annotations != nil {
			set.Comments = endpoint.BoundedList[comment]{}
		}
		op, _, err := parseTarget(z.Apex, set)
		if err != nil {
			return nil, err
		}
		sent[key{op.Owner.Lower().String(), op.Type}] = true
	}
	replacements, err := rrsetOps(z.Apex, b.RRsets, annotations)
	if err != nil {
		return nil, err
	}
	var ops []record.Op
	for set := range annotatedRRsets(state, z, "") {
		if set.Type == record.TypeSOA || set.Type == record.TypeView || sent[key{set.Owner.Lower().String(), set.Type}] {
			continue
		}
		if len(ops)+len(replacements) >= record.MaxOps {
			return nil, endpoint.Invalidf("the zone has too many RRsets to replace them in one change; "+
				"use `eider zone replace`, or POST the zone file to %s/%s/import",
				endpoint.EiderPath+"/zones", formatZoneID(z.Apex))
		}
		op := record.Op{Kind: record.OpRemoveRRset, Zone: z.Apex, Owner: set.Owner, Type: set.Type}
		if annotations != nil {
			op.Flags = record.OpNoted
		}
		ops = append(ops, op)
	}
	return keepNameServer(z.Apex, append(ops, replacements...), annotations)
}
