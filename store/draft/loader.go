package draft

import (
	"context"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// queueZones and queueBytes limit the number and size of the small zones that are proposed
	// together.
	queueZones = 1024
	queueBytes = 512 << 10
	// minImportZones is the minimum number of queued zones for using record.OpZoneImport.
	minImportZones = 16
	// importSize is the size in bytes up to which a change with many zones is filled: one log
	// entry.
	importSize = record.MaxEntry - 2<<10
)

// Zone is a whole zone that atomically replaces the one at its apex.
type Zone struct {
	Apex  record.Name
	Flags uint8 // flags of the ops
	By    string
	Pre   []record.Precondition // preconditions of the final change
	More  []record.Op           // further ops of the final change
	ID    record.RequestID      // ID of the final change, so that a repeated load is applied once; zero: a new ID
	Steps bool                  // use several changes even for a small zone, since it needs too many signatures for one

	Pack // its records, if they fit in one change

	Result record.Result // result of the final change; Status is 0 if there is none
	Err    error         // the reason why there is no result
	Took   time.Duration // time from proposal to result

	// Done, if not nil, is called when the zone has a result or has failed. Zones are reported in
	// the order they were added. An error stops the Loader.
	Done func(z *Zone) error

	load     *zoneLoad
	original *record.Change // provides the attribution and the level of the final change; may be nil
}

// finish records the outcome of a zone that was proposed at start, and calls Done.
func (z *Zone) finish(start time.Time, err error) error {
	z.Took = time.Since(start)
	if z.Result.Status == 0 {
		z.Err = err
	}
	if z.Done == nil {
		return nil
	}
	return z.Done(z)
}

// Loader sends whole zones to the cluster. A small zone takes one change, or shares one with
// hundreds of others. A large zone takes many, and is invisible until the last. A refusal stops the
// load of a zone after the changes in flight. A Loader is not safe for concurrent use.
type Loader struct {
	Sender
	Sent func(records int) // called with the number of records sent after each part of large zones; may be nil

	queue     []*Zone // not proposed yet
	queueSize int     // approximate size of queue
	queued    map[record.Name]bool
}

// Add queues a zone whose records fit in one change. It flushes the queue first if that has a zone
// with the same apex, and afterwards if it is full, so it may call Done functions.
func (l *Loader) Add(ctx context.Context, z *Zone) error {
	if err := l.Settle(ctx, z.Apex); err != nil {
		return err
	}

	if l.queued == nil {
		l.queued = make(map[record.Name]bool)
	}
	l.queued[z.Apex.Lower()] = true
	l.queue = append(l.queue, z)
	l.queueSize += z.size

	if len(l.queue) >= queueZones || l.queueSize >= queueBytes {
		return l.Flush(ctx)
	}
	return nil
}

// Settle flushes the queue if it contains the zone apex, so that later changes can depend on it.
func (l *Loader) Settle(ctx context.Context, apex record.Name) error {
	if !l.queued[apex.Lower()] {
		return nil
	}
	return l.Flush(ctx)
}

// Flush loads the queued zones. It returns an error if the cluster does not accept changes or a
// Done function fails.
func (l *Loader) Flush(ctx context.Context) error {
	if len(l.queue) == 0 {
		return nil
	}

	start := time.Now()
	zones := l.queue
	l.queue = nil
	l.queueSize = 0
	clear(l.queued)

	err := l.importZones(ctx, zones)
	if err == nil {
		err = l.loadSeparately(ctx, zones)
	}

	for _, z := range zones {
		if doneErr := z.finish(start, err); doneErr != nil {
			return doneErr
		}
	}
	return err
}

// importZones proposes the new zones in as few changes as possible, and sets the results of those
// that were created. The others are proposed separately later, which yields the usual reason for a
// refusal.
func (l *Loader) importZones(ctx context.Context, zones []*Zone) error {
	if len(zones) < minImportZones {
		return nil
	}

	var changes []record.Change
	var zonesOf [][]*Zone // the zones of each change
	by := commonAuthor(zones)
	size := importSize // of the last change; full at first, so that the first op starts a change
	for _, z := range zones {
		op, ok := z.importOp(len(by))
		if !ok {
			continue
		}

		n := 0
		for _, d := range op.Data {
			n += 2 + len(d)
		}
		size += n + opOverhead + len(op.Name)
		if size > importSize {
			changes = append(changes, record.Change{ID: newID(), By: by, Independent: true})
			zonesOf = append(zonesOf, nil)
			size = n
		}

		last := len(changes) - 1
		changes[last].Ops = append(changes[last].Ops, op)
		zonesOf[last] = append(zonesOf[last], z)
	}
	if len(changes) == 0 {
		return nil
	}

	results, err := l.Propose(ctx, changes)
	for i := range results {
		for j, z := range zonesOf[i] {
			if res := results[i].ForOp(j, &changes[i].Ops[j]); res.Status == record.OK {
				res.Zones = []record.ZoneSerial{{Zone: z.Apex, Serial: z.serial()}}
				z.Result = res
			}
		}
	}

	if err != nil && !isRetryable(err) {
		return nil // loadSeparately proposes the remaining zones, and reports the error for those that it concerns
	}
	return err
}

// importOp returns the op that creates z, omitting the first prefixLen bytes of the author. ok is
// false if z needs a separate load.
func (z *Zone) importOp(prefixLen int) (op record.Op, ok bool) {
	if len(z.More) > 0 || z.ID != (record.RequestID{}) || z.Flags&^(record.OpIfAbsent|record.OpLenient) != 0 {
		return op, false
	}
	for _, pre := range z.Pre {
		if pre.Kind != record.PreZoneAbsent || !pre.Name.Equal(z.Apex) { // OpZoneImport implies this precondition
			return op, false
		}
	}
	op, ok = record.ImportZone(z.Apex, z.By[prefixLen:], z.ops)
	op.Flags = z.Flags & record.OpIfAbsent
	return op, ok
}

// commonAuthor returns the common prefix of the authors of all zones.
func commonAuthor(zones []*Zone) string {
	common := zones[0].By
	for _, z := range zones[1:] {
		n := 0
		for n < min(len(common), len(z.By)) && common[n] == z.By[n] {
			n++
		}
		common = common[:n]
	}
	return common
}

// serial returns the SOA serial, or 0 if the zone has no SOA.
func (z *Zone) serial() uint32 {
	for i := range z.ops {
		if z.ops[i].Type == record.TypeSOA {
			soa, _ := record.ParseSOA(z.ops[i].Data[0])
			return soa.Serial
		}
	}
	return 0
}

// loadSeparately proposes one change for each zone without a result. A zone that needs too many
// signatures is loaded in parts.
func (l *Loader) loadSeparately(ctx context.Context, zones []*Zone) error {
	var changes []record.Change
	var pending []*Zone
	for _, z := range zones {
		if z.Result.Status == 0 {
			changes = append(changes, z.change())
			pending = append(pending, z)
		}
	}

	if len(changes) == 0 {
		return nil
	}

	results, err := l.Propose(ctx, changes)
	for i, res := range results {
		pending[i].Result = res
	}

	for i := range results {
		if err == nil && results[i].TooLarge() {
			z := pending[i]
			z.Result = record.Result{}
			err = l.loadParts(ctx, pending[i:i+1], func(add Adder) error {
				return z.Each(func(r Record) error { return add(z, r) })
			})
		}
	}
	return err
}

// change returns the change that loads the whole zone.
func (z *Zone) change() record.Change {
	last := z.commitChange(newID(), z.records)
	ops := make([]record.Op, 0, len(z.ops)+len(last.Ops)+1)
	ops = append(ops, z.beginOp(last.Ops[0].Load))
	ops = append(ops, z.ops...)
	for i := 1; i < len(ops); i++ {
		ops[i].Load = ops[0].Load
		ops[i].Flags = z.recordFlags()
	}
	last.Ops = append(ops, last.Ops...)
	return last
}

// beginOp returns the op that opens a load.
func (z *Zone) beginOp(load record.LoadID) record.Op {
	return record.BeginLoadOp(load, z.Apex).WithFlags(z.Flags)
}

// recordFlags returns the flags of the ops that add records.
func (z *Zone) recordFlags() uint8 { return z.Flags&^record.OpIfAbsent | record.OpKeepTTL }

// commitChange returns the final change of a load.
func (z *Zone) commitChange(load record.LoadID, records int) record.Change {
	var c record.Change
	if z.original != nil {
		c = *z.original
	}
	c.ID = z.ID
	c.By = z.By
	c.Pre = z.Pre
	c.Independent = false // a load is atomic

	if c.ID == (record.RequestID{}) {
		c.ID = newID()
	}
	commit := record.CommitLoadOp(load, z.Apex, uint32(records)).WithFlags(z.Flags)
	c.Ops = append([]record.Op{commit}, z.More...)
	return c
}
