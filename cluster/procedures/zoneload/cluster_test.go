package zoneload

import (
	"context"
	"fmt"
	"testing"

	"go.uber.org/goleak"

	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// versionsIn returns a function that reads the version of a zone from the store.
func versionsIn(p *zonetest.Proposer) func(context.Context, record.Name) (ZoneVersion, error) {
	return func(_ context.Context, apex record.Name) (ZoneVersion, error) {
		v := p.View()
		defer v.Close()
		z, ok := v.FindZone(apex)
		return ZoneVersion{ok, z.Serial}, nil
	}
}

// fakeCluster is a cluster that applies only the ops of loads, and can fail.
type fakeCluster struct {
	index   uint64
	zones   map[record.Name]*fakeLoad // the committed load, by apex in lower case
	loads   map[record.LoadID]*fakeLoad
	results map[record.RequestID]record.Result
	fail    func(call int) error // called before each proposal; an error makes it fail
	after   func(call int) error // called after each proposal was applied; an error replaces the response
	calls   int
	largest int // size of the largest change in bytes
	open    int // maximum number of open loads
}

type fakeLoad struct {
	apex    record.Name
	records int
	byOwner map[string]int // number of records
}

func newFakeCluster(zones ...string) *fakeCluster {
	f := &fakeCluster{
		zones:   map[record.Name]*fakeLoad{},
		loads:   map[record.LoadID]*fakeLoad{},
		results: map[record.RequestID]record.Result{},
	}
	for _, z := range zones {
		f.zones[record.MustName(z)] = &fakeLoad{}
	}
	return f
}

func (f *fakeCluster) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	f.calls++
	if f.fail != nil {
		if err := f.fail(f.calls); err != nil {
			return nil, err
		}
	}

	f.index++
	var results []record.Result
	for _, c := range changes {
		encoded, err := c.AppendBinary(nil)
		if err != nil {
			return results, err
		}
		f.largest = max(f.largest, len(encoded))

		res, isRepeated := f.results[c.ID]
		if !isRepeated {
			res = f.change(c)
			f.results[c.ID] = res
		}

		results = append(results, res)
	}

	if f.after != nil {
		if err := f.after(f.calls); err != nil {
			return nil, err
		}
	}
	return results, ctx.Err()
}

// unpackLoadSets replaces each OpLoadSets by an OpLoadAdd for each of its RRsets.
func unpackLoadSets(ops []record.Op) (unpacked []record.Op) {
	for _, op := range ops {
		if op.Kind != record.OpLoadSets {
			unpacked = append(unpacked, op)
			continue
		}

		for _, encoded := range op.Data {
			relative, t, stored, _ := record.ImportedSet(encoded).Split()
			set := stored.RRset(record.Name(relative)+op.Name, t)
			unpacked = append(unpacked, record.LoadAddOp(op.Load, set.Name, t, set.TTL, set.Data...))
		}
	}
	return unpacked
}

func (f *fakeCluster) change(c record.Change) record.Result {
	res := record.Result{Status: record.OK, Index: f.index}
	for _, op := range unpackLoadSets(c.Ops) {
		l := f.loads[op.Load]
		switch {
		case op.Kind == record.OpLoadBegin && op.Flags&record.OpIfAbsent != 0 && f.zones[op.Name.Lower()] != nil:
			return record.Result{Status: record.Unchanged, Index: f.index, Reason: "the zone exists"}
		case op.Kind == record.OpLoadBegin:
			f.loads[op.Load] = &fakeLoad{apex: op.Name, byOwner: map[string]int{}}
			f.open = max(f.open, len(f.loads))
		case op.Kind == record.OpLoadAbort:
			delete(f.loads, op.Load)
		case l == nil:
			return record.Result{Status: record.Refused, Index: f.index, Reason: "no such load"}
		case op.Kind == record.OpLoadCommit:
			delete(f.loads, op.Load)
			if int(op.TTL) != l.records {
				return record.Result{
					Status: record.Refused,
					Index:  f.index,
					Reason: fmt.Sprintf("%d records arrived of %d", l.records, op.TTL),
				}
			}
			f.zones[l.apex.Lower()] = l
			res.Zones = append(res.Zones, record.ZoneSerial{Zone: l.apex, Serial: 2})
		default:
			l.byOwner[op.Name.String()] += len(op.Data)
			l.records += len(op.Data)
		}
	}
	return res
}
