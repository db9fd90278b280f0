package apply

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"github.com/eider-dns/eider/store/record"
)

// A zone whose setting record.ZoneCatalog is producer lists its members (RFC 9432). The change that
// creates, deletes or moves a member also updates the records of the catalog, so no reader sees one
// without the other.
//
// For example, example.com is a member of the catalog cat. with the label L:
//
//	version.cat.        TXT  "2"
//	L.zones.cat.        PTR  example.com.
//	group.L.zones.cat.  TXT  "its group"  (if it has one)
//	coo.L.zones.cat.    PTR  other.       (change of ownership: while it moves to the catalog other.)

// catalogTTL is the TTL of all records in a catalog. Resolvers do not query them.
const catalogTTL = 0

// memberLabelBytes is the number of hash bytes in the label of a member. The label has twice as
// many characters.
const memberLabelBytes = 8

// catalogProducer keeps the records of catalogs in step with the settings of their members. Its
// methods look up zones, which invalidates pointers to a zoneState.
type catalogProducer struct {
	*transaction
	ch     *changeState
	rrsets *rrsetStore
}

// produced returns the catalog of that name if this cluster produces it, else nil.
func (cp *catalogProducer) produced(catalog record.Name) *zoneState {
	key := catalog.Key()
	z := cp.ch.zoneAt(key)
	if z == nil {
		return nil
	}

	isProducer := string(cp.zoneSettingValue(key, record.ZoneCatalog)) == record.CatalogProducer
	if !isProducer || cp.isSecondary(key) {
		return nil
	}
	return z
}

// setCatalog applies the zone setting ZoneCatalog. It adds and removes the version record.
func (cp *catalogProducer) setCatalog(apexKey []byte, value []byte) error {
	z := cp.ch.zoneAt(apexKey)
	version := z.apex.Lower().Below("version")
	produces := string(cp.zoneSettingValue(apexKey, record.ZoneCatalog)) == record.CatalogProducer

	if value != nil && cp.clusterSigns(apexKey) {
		return refuse(record.ReasonCatalogSigned, z.apex)
	}

	// A nil value removes the setting. Any other must name a role.
	if value != nil && string(value) == record.CatalogConsumer {
		if produces {
			return refuse(record.ReasonZoneIsProducer, z.apex)
		}
		return nil // its primaries provide the content
	}

	// The apex must leave room for the longest name of a member.
	isTooLong := func() bool {
		return version == "" || z.apex.Lower().Below("group", string(make([]byte, 2*memberLabelBytes)), "zones") == ""
	}

	switch {
	case value != nil && string(value) != record.CatalogProducer:
		return refuse(record.ReasonCatalogRole, string(value), record.CatalogProducer, record.CatalogConsumer)
	case value == nil && !produces:
		return nil
	case value != nil && cp.isSecondary(apexKey):
		return refuse(record.ReasonCatalogSecondary, z.apex)
	case isTooLong():
		return refuse(record.ReasonCatalogName, z.apex)
	case value == nil && cp.hasMembers(z):
		return refuse(record.ReasonCatalogMembers, z.apex)
	case value == nil:
		cp.dropName(z, version.Key())
		return nil
	case !produces && cp.hasMembers(z):
		return refuse(record.ReasonCatalogInUse, z.apex)
	}
	return cp.addRecord(z, version, record.TypeTXT, []byte{1, '2'}) // the text "2" (RFC 9432, section 4.2.1)
}

// catalogNames are the keys of the names in a catalog that only the cluster writes, relative to the
// apex.
var catalogNames = [2][]byte{record.Name("\x05zones\x00").Key(), record.Name("\x07version\x00").Key()}

// checkCatalog refuses direct changes to the members of a catalog. Consumers delete a zone that the
// catalog no longer lists.
func (cp *catalogProducer) checkCatalog(z *zoneState, name []byte) error {
	below := bytes.TrimPrefix(name, z.apexKey)
	isCatalogName := bytes.HasPrefix(below, catalogNames[0]) || bytes.HasPrefix(below, catalogNames[1])
	if !isCatalogName || z.isLoad() || cp.produced(z.apex) == nil {
		return nil
	}
	return refuse(record.ReasonCatalogRecords, z.apex)
}

func (cp *catalogProducer) dropName(z *zoneState, name []byte) {
	for _, key := range cp.rrsets.keysAt(z, name) {
		cp.delete(key)
	}
}

// join applies the zone setting ZoneMember; nil removes the zone from its catalog. It
// returns the value to store. The label stays the same while the zone stays in its catalog. A zone
// that was deleted and created again gets another label.
func (cp *catalogProducer) join(apex record.Name, apexKey, value []byte) ([]byte, error) {
	old, errOld := record.DecodeMember(cp.zoneSettingValue(apexKey, record.ZoneMember))
	if value == nil {
		cp.leave(apexKey)
		return nil, nil
	}

	next, err := record.DecodeMember(value)
	if err != nil {
		return nil, refuseError(record.CauseRule, err)
	}
	if next.Catalog.Equal(apex) {
		return nil, refuse(record.ReasonCatalogOfItself, apex)
	}

	if cp.level < catalogMoveLevel {
		return cp.joinWithoutMove(apex, apexKey, old, next, errOld == nil)
	}
	return cp.joinOrMove(apex, apexKey, old, next)
}

// newLabel returns the label of a zone that joins a catalog in this log entry.
func (cp *catalogProducer) newLabel(apex record.Name) string {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64([]byte(apex.Lower()), cp.index))
	return hex.EncodeToString(sum[:memberLabelBytes])
}

// addMember adds a zone to its catalog.
func (cp *catalogProducer) addMember(apex record.Name, m record.Member) error {
	if err := cp.addProperty(m.Catalog, record.TypePTR, []byte(apex.Lower()), m.ID, "zones"); err != nil || m.Group == "" {
		return err
	}
	return cp.addProperty(m.Catalog, record.TypeTXT, append([]byte{byte(len(m.Group))}, m.Group...), "group", m.ID, "zones")
}

func refuseNoProducer(catalog record.Name) error {
	return refuse(record.ReasonNoCatalog, catalog)
}

// addProperty adds a record to a catalog. Its owner has the given labels below the apex.
func (cp *catalogProducer) addProperty(catalog record.Name, t record.Type, data []byte, labels ...string) error {
	z := cp.produced(catalog)
	if z == nil {
		return refuseNoProducer(catalog)
	}

	z.writes |= clientRecords
	return cp.addRecord(z, catalog.Below(labels...), t, data)
}

func (cp *catalogProducer) addRecord(z *zoneState, name record.Name, t record.Type, data []byte) error {
	return cp.rrsets.write(target{z: z, owner: name, name: name.Key(), t: t, ttl: catalogTTL}, [][]byte{data}, nil, mergeRecords)
}

// leave removes a zone from the catalogs that list it, if they still exist.
func (cp *catalogProducer) leave(apexKey []byte) {
	m, err := record.DecodeMember(bytes.Clone(cp.zoneSettingValue(apexKey, record.ZoneMember)))
	if err != nil || m.ID == "" {
		return
	}

	cp.removeMember(m.Catalog, m.ID)
	if m.From != "" {
		cp.removeMember(m.From, m.ID)
	}
}

// removeMember removes the member with the given label, and its properties, from a catalog.
func (cp *catalogProducer) removeMember(catalog record.Name, label string) {
	if z := cp.produced(catalog); z != nil {
		cp.dropName(z, catalog.Below("group", label, "zones").Key())
		cp.dropName(z, catalog.Below("coo", label, "zones").Key())
		cp.dropName(z, catalog.Below(label, "zones").Key())
	}
}

// A zone moves between two catalogs of the cluster in steps (record.Move). Otherwise consumers
// would delete it. A user starts the move by changing the setting record.ZoneMember.
// nameserver/transfer/catalog proposes each further step once the consumers have processed the previous one.

// joinOrMove adds a zone to the catalog of next, or moves it there, and returns the new value of
// ZoneMember. old is the previous value; its ID is empty if there is none.
func (cp *catalogProducer) joinOrMove(apex record.Name, apexKey []byte, old, next record.Member) ([]byte, error) {
	// In the first two steps of a move, the zone still belongs to the catalog that it leaves.
	owning := old.Catalog
	if old.Step == record.MoveAnnounced || old.Step == record.MoveListed {
		owning = old.From
	}
	if old.ID == "" || !cp.hasMember(owning, old.ID) { // the catalog may have been deleted and created again
		return cp.addToCatalog(apex, apexKey, next)
	}

	isSameMove := next.ID == old.ID && next.Catalog == old.Catalog && next.From == old.From
	if next.Step != 0 && isSameMove {
		return cp.continueMove(apex, old, next.Step)
	}

	next.ID = old.ID
	next.From = old.From
	next.Step = old.Step
	switch {
	case next.Catalog == old.Catalog: // at most the group changes
		if next.Group == old.Group || next.Step == record.MoveAnnounced {
			return next.Encode(), nil
		}
		cp.removeMember(next.Catalog, next.ID)
		return next.Encode(), cp.addMember(apex, next)
	case old.Step > record.MoveAnnounced:
		return nil, refuse(record.ReasonCatalogMove, apex, old.From, old.Catalog)
	case next.Catalog == old.From: // the move is cancelled; no consumer has followed yet
		next.From = ""
		next.Step = 0
		cp.removeMember(next.Catalog, next.ID)
		return next.Encode(), cp.addMember(apex, next)
	case cp.produced(next.Catalog) == nil:
		return nil, refuseNoProducer(next.Catalog)
	}

	// Announce the move, in place of any earlier announcement.
	next.From = owning
	next.Step = record.MoveAnnounced
	cp.dropName(cp.produced(owning), owning.Below("coo", next.ID, "zones").Key())
	return next.Encode(), cp.addProperty(owning, record.TypePTR, []byte(next.Catalog), "coo", next.ID, "zones")
}

// continueMove applies the next step of a move. Any other step changes nothing.
func (cp *catalogProducer) continueMove(apex record.Name, m record.Member, step record.Move) (value []byte, err error) {
	switch {
	case m.Step == record.MoveAnnounced && step == record.MoveListed:
		err = cp.addMember(apex, m)
	case m.Step == record.MoveListed && step == record.MoveDropped:
		cp.removeMember(m.From, m.ID)
	case m.Step == record.MoveDropped && step == record.MoveDone:
		m.From = ""
		step = 0
	case m.Step == record.MoveDropped && step == record.MoveRelisted:
		cp.removeMember(m.Catalog, m.ID)
		m.From = ""
		m.ID = cp.newLabel(apex)
		step = 0
		err = cp.addMember(apex, m)
	default:
		step = m.Step
	}

	m.Step = step
	return m.Encode(), err
}

// addToCatalog adds a zone that no catalog lists. It keeps the label of next, for example from a
// backup, unless another member has it: consumers keep their copy of a zone while its label is the
// same.
func (cp *catalogProducer) addToCatalog(apex record.Name, apexKey []byte, next record.Member) ([]byte, error) {
	cp.leave(apexKey)
	next.From = ""
	next.Step = 0
	if len(next.ID) != 2*memberLabelBytes || cp.hasMember(next.Catalog, next.ID) {
		next.ID = cp.newLabel(apex)
	}
	return next.Encode(), cp.addMember(apex, next)
}

// hasMembers reports whether z has names at or below "zones", where a catalog lists its members.
func (cp *catalogProducer) hasMembers(z *zoneState) bool {
	return cp.rrsets.hasRecordsAtOrBelow(z, z.apex.Lower().Below("zones").Key())
}

// hasMember reports whether a catalog has a member with the given label.
func (cp *catalogProducer) hasMember(catalog record.Name, label string) bool {
	z := cp.produced(catalog)
	return z != nil && cp.rrsets.hasRecordsAtOrBelow(z, catalog.Below(label, "zones").Key())
}
