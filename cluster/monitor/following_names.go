package monitor

import (
	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// HTTPSName returns the name of `eider https`, or "".
func HTTPSName(view store.Reader) record.Name {
	text := replicated.Read(view)[replicated.HTTPSPrefix+"name"]
	name, err := record.ParseName(text)
	if text == "" || err != nil {
		return ""
	}
	return name
}

// FollowsNodes reports whether the leader keeps the addresses of the working nodes at a name.
func FollowsNodes(view store.Reader, name record.Name) bool {
	zone, ok := view.ZoneOf(name)
	if !ok || view.ZoneSetting(zone.Apex, record.ZoneSecondary) != nil {
		return false
	}

	hasAddressOf := func(owner record.OwnerID) bool {
		return len(view.OwnershipsOf(zone.Apex, name, record.TypeA).OwnedBy(owner)) > 0 ||
			len(view.OwnershipsOf(zone.Apex, name, record.TypeAAAA).OwnedBy(owner)) > 0
	}
	return hasAddressOf(record.OwnerNodes) || (hasAddressOf(record.OwnerHTTPS) && name.Equal(HTTPSName(view)))
}
