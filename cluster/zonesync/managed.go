package zonesync

import (
	"context"
	"errors"
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Managed returns the records of a zone that a sync as Options.Owner manages. A file with these
// records does not differ from the zone. It omits the records of views, which have no owner.
func (s *Syncer) Managed(ctx context.Context, apex record.Name) (*draft.Content, error) {
	zones, caller, err := s.readZones(ctx, []record.Name{apex})
	if err != nil {
		return nil, err
	}
	if !zones[0].Exists {
		return nil, fmt.Errorf("the zone %s does not exist", apex)
	}
	owner, err := resolveOwner(s.Options.Owner, caller)
	if err != nil {
		return nil, err
	}
	c, content := newComparison(zones[0], &ZonePlan{Apex: apex}, owner), draft.New(apex, draft.Bounds{})
	for _, sets := range zones[0].names {
		for _, set := range sets {
			for _, data := range set.Data {
				if set.Type == record.TypeView || !c.manages(&set, data) {
					continue
				}
				if err := content.Add(set.Owner, set.Type, set.TTL, data); err != nil {
					return nil, err
				}
			}
		}
	}
	return content, nil
}

// resolveOwner returns owner, or the identity of the caller in place of operator.OwnerSelf.
func resolveOwner(owner, caller record.OwnerID) (record.OwnerID, error) {
	switch {
	case owner != operator.OwnerSelf:
		return owner, nil
	case caller == "":
		return "", errors.New(`cannot use the owner "self": the caller is neither a token nor a user; give a name instead`)
	}
	return caller, nil
}
