package apply

import (
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// classifier returns the classifier for the records of a zone. Its results must only have an effect
// from level 7 on.
func (ar *automaticRecords) classifier(z *zoneState) record.Classifier {
	c := record.NewClassifier(currentZones{ar.transaction}, z.apex)
	c.IsSignedElsewhere = ar.level >= foreignParentLevel && ar.isExternallySigned(z)
	content := &zoneState{id: z.id} // looking up a zone may move z
	c.HasAddressSource = func(name record.Name) bool { return ar.rrsets.hasSource(content, name.Key()) }
	return c
}

// currentZones implements record.ZoneSettings for the state within a change.
type currentZones struct{ tx *transaction }

func (z currentZones) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	return z.tx.zoneSettingValue(apex.Key(), n)
}

func (z currentZones) ZoneOf(name record.Name) (record.Zone, bool) {
	key := name.Key()
	ref, ok := nameindex.ZoneIn(z.tx.tree.Root, key)
	if !ok {
		return record.Zone{}, false
	}
	apex, _ := record.NameFromKey(key[:ref.KeyLen])
	return record.Zone{ID: ref.ID, Apex: apex}, true
}
