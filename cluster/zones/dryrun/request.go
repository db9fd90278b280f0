package dryrun

import "github.com/eider-dns/eider/store/record"

// rrsetID identifies an RRset. Its names are in lower case.
type rrsetID struct {
	zone, name record.Name // zone is empty for the closest one
	t          record.Type // 0 for all RRsets of the name
}

// intent is the set of the things that ops state about an RRset.
type intent uint8

const (
	addsRecords    intent = 1 << iota
	removesRecords        // some records, or all that are not listed
	setsAllRecords        // including their TTL
	setsComments
	setsOwnership

	setsContent = addsRecords | removesRecords | setsAllRecords
)

// Request collects what the changes of a dry run state. The zero value is empty.
type Request struct {
	intents    map[rrsetID]intent
	named      []rrsetID // in the order of the ops
	wholeZones map[record.Name]bool
}

// Add adds the ops of a change that was applied.
func (r *Request) Add(c *record.Change) {
	if r.intents == nil {
		r.intents = map[rrsetID]intent{}
		r.wholeZones = map[record.Name]bool{}
	}
	writer, _ := c.Writer()
	for i := range c.Ops {
		op := &c.Ops[i]
		id := rrsetID{op.Zone.Lower(), op.Name.Lower(), op.Type}
		stated := intent(0)
		switch op.Kind {
		case record.OpAdd:
			stated = addsRecords
		case record.OpRemove:
			stated = removesRecords
		case record.OpRemoveRRset, record.OpRemoveName, record.OpReplaceRRset:
			stated = setsContent
		case record.OpAnnotate:
			stated = setsComments
		case record.OpAttributes:
			stated = setsOwnership
		case record.OpLoadCommit, record.OpZoneReturn, record.OpZoneUndelete, record.OpZoneCreate, record.OpZoneImport:
			r.wholeZones[id.name] = true
			continue
		default:
			continue
		}
		if writer.Reassign {
			stated |= setsOwnership
		}
		if r.intents[id] == 0 && id.t != 0 {
			r.named = append(r.named, id)
		}
		r.intents[id] |= stated
	}
}

// of returns what the ops state about an RRset.
func (r *Request) of(id rrsetID) (stated intent) {
	if r.wholeZones[id.zone] {
		stated = setsContent
	}
	for _, key := range [...]rrsetID{id, {"", id.name, id.t}, {id.zone, id.name, 0}, {"", id.name, 0}} {
		stated |= r.intents[key]
	}
	return stated
}
