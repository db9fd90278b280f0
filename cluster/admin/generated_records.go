package admin

import (
	"context"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Made returns which records of a zone the cluster generates.
func (c *Client) Made(ctx context.Context, apex record.Name) (m draft.Made, err error) {
	z, err := c.Zone(ctx, apex)
	for _, s := range z.Settings {
		m.Digest = m.Digest || s.Set && s.Key == "zonemd"
		m.Signatures = m.Signatures || s.Set && s.Key == "dnssec"
	}
	return m, err
}
