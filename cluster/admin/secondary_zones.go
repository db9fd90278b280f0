package admin

import (
	"context"
	"net/url"

	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store/record"
)

// Puller transfers secondary zones, as *secondary.Puller does.
type Puller interface {
	Refresh(ctx context.Context, apex record.Name, force bool) error
	Status(apex record.Name) (secondary.Status, bool)
	Failing(few int) (first []secondary.Failure, all int)
}

// primariesSetting makes a zone a secondary zone.
var primariesSetting = zoneSetting{
	key: "primaries", number: record.ZoneSecondary, defaultText: "none",
	help:  "makes the zone secondary: ADDR[@PORT][%KEY],... are its primaries in order of preference, with the TSIG key KEY of the cluster; tls://ADDR[@PORT][%KEY][#NAME] uses TLS and verifies the name NAME (or the key: #pin-sha256=PIN); without it the primary is not authenticated",
	parse: parseWith(secondary.ParsePrimaries, secondary.EncodePrimaries), format: formatWith(secondary.DecodePrimaries, secondary.FormatPrimaries),
}

// CreateZone returns the ops that create a zone with settings. op is the OpZoneCreate for a primary
// zone.
func CreateZone(op record.Op, settings []record.Op) []record.Op {
	ops := []record.Op{op}
	for _, s := range settings {
		if s.Type == record.ZoneSecondary && len(s.Data) == 1 {
			create := secondary.Create(op.Owner, s.Data[0])
			create[0].Flags = op.Flags
			ops = append(create, ops[1:]...)
			continue
		}
		ops = append(ops, s)
	}
	return ops
}

// Refresh makes the leader check the primaries of a secondary zone. If force is set, it transfers
// the whole zone.
func (c *Client) Refresh(ctx context.Context, apex record.Name, force bool) error {
	q := url.Values{"zone": {apex.String()}}
	if force {
		q.Set("force", "1")
	}
	_, err := v1Refresh.call(ctx, c, q, noBody{})
	return err
}
