package draft

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// MaxTogether is the maximum number of zones for InParts. The store allows 64 open loads, which
	// other clients also use.
	MaxTogether = 16
	// loadGroup is the number of changes that are proposed together. The next group is collected at
	// the same time, so a load holds two groups in memory.
	loadGroup = 16
	// abortTimeout is the timeout for aborting a failed load.
	abortTimeout = 5 * time.Second
)

// Adder adds a record to a zone that is loaded in parts. It retains r.Data.
type Adder func(z *Zone, r Record) error

// multiLoad is a set of zones that are loaded concurrently. begin opens a load for each, add packs
// their records into changes, finish commits the loads, and abort discards the others.
//
// The changes are proposed in groups. One group is in flight while the next one is filled.
type multiLoad struct {
	l     *Loader
	zones []*zoneLoad

	groupRecords int // records in group
	sent         int // records in the groups proposed so far
	group        []record.Change
	owners       []*zoneLoad          // the zone of each change in group
	reply        chan proposalOutcome // outcome of the group in flight; nil if there is none
	inFlight     []*zoneLoad          // owners of the group in flight
	cancel       context.CancelFunc   // cancels the proposal of that group
}

// zoneLoad is the state of one zone in a multiLoad.
type zoneLoad struct {
	*Zone
	pack      Pack // collects the records for the next change
	flushed   int  // records that were moved into changes
	opened    bool // the cluster has accepted the op that opens the load
	committed bool // the final change was applied
	finished  bool // committed or refused; further records are dropped
}

// errAllFinished stops reading records once all zones have a result.
var errAllFinished = errors.New("all zones are finished")

type proposalOutcome struct {
	results []record.Result
	err     error
}

// InParts loads up to MaxTogether zones in as many changes as needed. records must pass their
// records to add, in any order. If records fails, its error becomes the Err of the unfinished
// zones. InParts returns an error if the cluster does not accept changes or a Done function fails.
func (l *Loader) InParts(ctx context.Context, zones []*Zone, records func(add Adder) error) error {
	if err := l.Flush(ctx); err != nil { // keep the order
		return err
	}

	start := time.Now()
	err := l.loadParts(ctx, zones, records)
	for _, z := range zones {
		if doneErr := z.finish(start, err); doneErr != nil {
			return doneErr
		}
	}

	if err != nil && isRetryable(err) {
		return err // the next zone would also fail
	}
	return nil
}

// loadParts is InParts without the calls of Done.
func (l *Loader) loadParts(ctx context.Context, zones []*Zone, records func(add Adder) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	load := &multiLoad{l: l, zones: make([]*zoneLoad, len(zones))}
	for i, z := range zones {
		load.zones[i] = &zoneLoad{Zone: z, pack: Pack{flags: z.recordFlags(), load: newID()}}
		z.load = load.zones[i]
	}

	err := load.begin(ctx)
	if err == nil && load.anyActive() {
		err = records(func(z *Zone, r Record) error { return load.add(ctx, z.load, r) })
		if err == nil {
			err = load.finish(ctx)
		} else if errors.Is(err, errAllFinished) {
			err = nil
		}
	}

	load.drain()
	load.abort(ctx)
	return err
}

// begin opens all loads.
func (l *multiLoad) begin(ctx context.Context) error {
	begins := make([]record.Change, len(l.zones))
	for i, z := range l.zones {
		begins[i] = record.Change{ID: z.pack.load, Ops: []record.Op{z.beginOp(z.pack.load)}}
	}

	results, err := l.l.Propose(ctx, begins)
	for i, res := range results {
		z := l.zones[i]
		if res.Status == record.OK {
			z.opened = true
		} else {
			z.finished = true
			z.Result = res
		}
	}
	return err
}

// anyActive reports whether any zone is still being loaded.
func (l *multiLoad) anyActive() bool {
	return slices.ContainsFunc(l.zones, func(z *zoneLoad) bool { return !z.finished })
}

// add collects a record, and drops it if its zone is finished. It returns errAllFinished if all are.
func (l *multiLoad) add(ctx context.Context, z *zoneLoad, r Record) error {
	if z.finished {
		if !l.anyActive() {
			return errAllFinished
		}
		return nil
	}

	if z.pack.isFull(r.Name) {
		if err := l.push(ctx, z); err != nil {
			return err
		}
	}
	z.pack.Add(r)
	return nil
}

// push queues the collected records of a zone, and proposes the group when it is full.
func (l *multiLoad) push(ctx context.Context, z *zoneLoad) error {
	if len(z.pack.ops) == 0 {
		return nil
	}

	l.group = append(l.group, z.pack.flush(z.Apex))
	l.owners = append(l.owners, z)
	l.groupRecords += z.pack.records - z.flushed
	z.flushed = z.pack.records

	if len(l.group) < loadGroup {
		return nil
	}
	return l.send(ctx)
}

// send waits for the previous group and proposes the current one in the background.
func (l *multiLoad) send(ctx context.Context) error {
	if err := l.collect(); err != nil {
		return err
	}
	if len(l.group) == 0 {
		return nil
	}

	group := l.group
	l.inFlight = l.owners
	l.group = nil
	l.owners = nil
	l.reply = make(chan proposalOutcome, 1)
	ctx, l.cancel = context.WithCancel(ctx)
	go func(reply chan<- proposalOutcome) {
		results, err := l.l.Propose(ctx, group)
		reply <- proposalOutcome{results, err}
	}(l.reply)

	l.sent += l.groupRecords
	l.groupRecords = 0
	return nil
}

// collect waits for the results of the group in flight, calls Loader.Sent, and finishes the zones
// with a refused change.
func (l *multiLoad) collect() error {
	if l.reply == nil {
		return nil
	}

	got := <-l.reply
	l.cancel()
	l.reply = nil
	if l.l.Sent != nil {
		l.l.Sent(l.sent)
	}

	for i, res := range got.results {
		if z := l.inFlight[i]; res.Status == record.Refused && !z.finished {
			z.finished = true
			z.Result = res
		}
	}
	return got.err
}

// drain cancels the group in flight and waits for it.
func (l *multiLoad) drain() {
	if l.reply != nil {
		l.cancel()
		<-l.reply
		l.reply = nil
	}
}

// finish sends the remaining records and commits the loads.
func (l *multiLoad) finish(ctx context.Context) error {
	for _, z := range l.zones {
		if !z.finished {
			if err := l.push(ctx, z); err != nil {
				return err
			}
		}
	}
	if err := l.send(ctx); err != nil {
		return err
	}
	if err := l.collect(); err != nil {
		return err
	}

	var commits []record.Change
	var pending []*zoneLoad
	for _, z := range l.zones {
		if !z.finished {
			commits = append(commits, z.commitChange(z.pack.load, z.pack.records))
			pending = append(pending, z)
		}
	}
	if len(commits) == 0 {
		return nil
	}

	results, err := l.l.Propose(ctx, commits)
	for i, res := range results {
		z := pending[i]
		z.finished = true
		z.committed = res.Status != record.Refused
		z.Result = res
		z.records = z.pack.records
	}
	return err
}

// abort discards the uncommitted loads, if the cluster is available. It also aborts committed loads
// with an ID: their result may be that of an earlier attempt, which leaves this one open.
func (l *multiLoad) abort(ctx context.Context) {
	var aborts []record.Change
	for _, z := range l.zones {
		if z.opened && (!z.committed || z.ID != (record.RequestID{})) {
			aborts = append(aborts,
				record.Change{ID: newID(), By: z.By, Ops: []record.Op{record.AbortLoadOp(z.pack.load, z.Apex)}})
		}
	}
	if len(aborts) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	l.l.Proposer.Propose(ctx, aborts) //nolint:errcheck // an unfinished load is invisible, and the store purges it
}
