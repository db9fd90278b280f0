package apply

import "github.com/eider-dns/eider/store/record"

// target is the RRset that an op changes.
type target struct {
	z           *zoneState
	owner       record.Name
	name        []byte // key of owner
	t           record.Type
	data        [][]byte // checked
	ttl         uint32
	keepTTL     bool
	lenient     bool
	update      bool // according to the rules of RFC 2136, section 3.4.2
	transferred bool // from the primary of a secondary zone
	replace     bool // the records replace the existing ones, including their case
	replaceAll  bool // the VIEW records replace all others of the name

	neighbors *neighbors // result of findNeighbors, if nothing was written since
}

// rrsetRef identifies an RRset in a zone.
type rrsetRef struct {
	z    *zoneState
	name []byte // key
	t    record.Type
}

func (s rrsetRef) ownerName() record.Name {
	name, _ := record.NameFromKey(s.name)
	return name
}
