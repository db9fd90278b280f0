package zonesync

import (
	"slices"

	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// completeTransfer returns a transfer with the managed POOL, ALIAS and view records of the zone. The others
// stay anyway, and a file that had them would adopt them.
func (c *comparison) completeTransfer(transfer *draft.Content) (*draft.Content, error) {
	if !c.zone.hasLocalRecords() {
		return transfer, nil
	}

	current, err := c.zone.content(c.plan.Apex)
	if err != nil {
		return nil, err
	}

	// The state lacks the addresses that an ALIAS serves, so those of the transfer are not reported as others.
	err = draft.EachRecord(transfer.RRsets(), func(r draft.Record) error {
		if !r.Type.Address() || !c.zone.names[r.Name.Lower()].has(record.TypeAlias) {
			return nil
		}
		return current.Add(r.Name, r.Type, r.TTL, r.Data)
	})
	if err != nil {
		return nil, err
	}

	generated := draft.Generated{Digest: c.zone.Digest, Signatures: c.zone.Signed}
	completed, err := zoneload.CompleteTransfer(current, transfer, generated, c.notef)
	if err != nil {
		return nil, err
	}

	wanted := draft.New(c.plan.Apex, draft.Bounds{})
	err = draft.EachRecord(completed.RRsets(), func(r draft.Record) error {
		if r.Type.IsAddressSource() && !c.manages(new(c.zone.names[r.Name.Lower()].find(r.Type)), r.Data) {
			return nil
		}
		return wanted.Add(r.Name, r.Type, r.TTL, r.Data)
	})
	return wanted, err
}

// hasLocalRecords reports whether the zone has POOL, ALIAS or view records.
func (z *zoneState) hasLocalRecords() bool {
	for _, sets := range z.names {
		if slices.ContainsFunc(sets, func(set ownedSet) bool { return zoneload.IsLocalType(set.Type) }) {
			return true
		}
	}
	return false
}

// content returns the served records of the zone.
func (z *zoneState) content(apex record.Name) (*draft.Content, error) {
	content := draft.New(apex, draft.Bounds{})
	for _, index := range [...]nameIndex{z.names, z.ignored} {
		for _, sets := range index {
			for _, set := range sets {
				for _, data := range set.Data {
					if err := content.Add(set.Name, set.Type, set.TTL, data); err != nil {
						return nil, err
					}
				}
			}
		}
	}
	return content, nil
}
