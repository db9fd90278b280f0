package admin

import (
	"context"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/transfer/catalog"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// keyComparer is a Refresher that compares the keys of signed zones with those of their primaries.
type keyComparer interface {
	KeyDifferences(limit int) (first []secondary.KeyDifference, total int)
}

// Refresher transfers secondary zones, as *secondary.Refresher does.
type Refresher interface {
	Refresh(ctx context.Context, apex record.Name, force bool) error
	// RefreshIgnoringGuard transfers a zone, ignoring its guard.
	RefreshIgnoringGuard(ctx context.Context, apex record.Name) error
	Status(apex record.Name) (secondary.Status, bool)
	// Failing returns some of the zones that cannot be refreshed, and their total number.
	Failing(few int) (first []secondary.Failure, all int)
}

// Catalogs consumes catalog zones, as *catalog.Follower does.
type Catalogs interface {
	Status(apex record.Name) (catalog.Status, bool)
}

// ZoneLine is an entry of the zone list of the web interface.
type ZoneLine struct {
	Name      string    `json:"name"`
	Serial    uint32    `json:"serial"`
	Secondary bool      `json:"secondary,omitempty"` // transferred from primaries
	Expired   bool      `json:"expired,omitempty"`   // no primary was reached within the expiration time, or none ever
	Signed    bool      `json:"signed,omitempty"`    // this cluster signs it, or is about to
	Unsigning string    `json:"unsigning,omitempty"` // the setting dnssec, while signing is being disabled
	Catalog   bool      `json:"catalog,omitempty"`   // a catalog zone, as producer or consumer
	RRsets    int       `json:"rrsets"`              // 0 while the node is starting
	Changed   time.Time `json:"changed,omitzero"`    // time of the last change; zero if the journal does not contain it
	By        string    `json:"by,omitempty"`

	// The following fields are only set with the parameter states=1. Callers with the role "rules"
	// get only Records.
	Parent  string             `json:"parent,omitempty"`  // the zone setting parent
	Private bool               `json:"private,omitempty"` // some clients may not query it
	Records int                `json:"records,omitempty"` // number of records of users, without signatures and generated addresses
	States  monitor.ZoneStates `json:"states,omitzero"`
}

// zoneInfo returns the list entry of a zone.
func (o *zoneOps) zoneInfo(z record.Zone) client.ZoneInfo {
	info := client.ZoneInfo{Zone: z.Apex.String(), Serial: z.Serial}
	if o.transfers != nil {
		var st secondary.Status
		st, info.Secondary = o.transfers.Status(z.Apex)
		info.Expired = st.Expired
	}
	return info
}

// ZoneLine returns the list entry of a zone. Its cost does not depend on the size of the zone.
func (o *zoneOps) ZoneLine(view store.Reader, z record.Zone) ZoneLine {
	info := o.zoneInfo(z)
	line := ZoneLine{Name: info.Zone, Serial: info.Serial, Secondary: info.Secondary, Expired: info.Expired}
	policy, signed := zoneconfig.PolicyOf(view, z.Apex)
	line.Signed = signed && !policy.Off
	if policy.Off {
		line.Unsigning = policy.String()
	}
	line.Catalog = view.ZoneSetting(z.Apex, record.ZoneCatalog) != nil

	line.RRsets, _ = view.CountRRsets(z.ID)
	if entry, ok := view.LastDiff(z); ok {
		line.Changed = time.Unix(0, entry.Time).UTC()
		line.By = entry.Attribution.String()
	}
	return line
}
