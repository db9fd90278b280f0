package draft

import "github.com/eider-dns/eider/store/record"

const (
	// loadChunk is the size in bytes up to which a change of a load is filled. Two fill a log entry
	// (record.MaxEntry).
	loadChunk = 30 << 10
	// opOverhead is the approximate size of a load op without its names and rdata: kind, flags,
	// lengths, type, TTL, load ID and count.
	opOverhead = 30
)

// Pack collects records as ops of a load. Consecutive records of one RRset share an op.
type Pack struct {
	ops     []record.Op
	size    int // approximate size in bytes
	records int

	flags uint8
	load  record.LoadID
}

// Record is a resource record to load.
type Record struct {
	Name record.Name
	Type record.Type
	TTL  uint32
	Data []byte
}

// Add adds a record and retains r.Data.
func (p *Pack) Add(r Record) {
	p.records++
	if n := len(p.ops); n > 0 {
		last := &p.ops[n-1]
		if last.Type == r.Type && last.TTL == r.TTL && last.Name == r.Name {
			last.Data = append(last.Data, r.Data)
			p.size += len(r.Data) + 2
			return
		}
	}
	p.ops = append(p.ops, record.LoadAddOp(p.load, r.Name, r.Type, r.TTL, r.Data).WithFlags(p.flags|record.OpKeepTTL))
	p.size += len(r.Name) + len(r.Data) + opOverhead
}

// Fits reports whether all records fit in one change.
func (p *Pack) Fits() bool { return p.size <= loadChunk }

// Records returns the number of records added.
func (p *Pack) Records() int { return p.records }

// Each calls fn with the records in the order they were added.
func (p *Pack) Each(fn func(Record) error) error {
	for i := range p.ops {
		op := &p.ops[i]
		for _, data := range op.Data {
			if err := fn(Record{op.Name, op.Type, op.TTL, data}); err != nil {
				return err
			}
		}
	}
	return nil
}

// isFull reports whether the change should end before a record of the owner next. The RRsets of a
// name stay together unless they are large.
func (p *Pack) isFull(next record.Name) bool {
	if len(p.ops) > 0 && p.ops[0].Flags != p.flags|record.OpKeepTTL {
		return true // flush merges ops regardless of their flags
	}
	return p.size >= loadChunk && (p.size >= 2*loadChunk || p.ops[len(p.ops)-1].Name != next)
}

// flush returns a change with the collected ops, merged into OpLoadSets, and empties p.
func (p *Pack) flush(apex record.Name) record.Change {
	c := record.Change{ID: newID(), Ops: record.LoadSets(apex, p.ops)}
	clear(p.ops)
	p.ops = p.ops[:0]
	p.size = 0
	return c
}
