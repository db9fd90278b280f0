package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeCluster is a cluster with one node that stores zones in maps. It implements the rules of the
// state machine on which this package depends.
type fakeCluster struct {
	mu      sync.Mutex
	index   uint64
	zones   map[record.Name]*fakeZone // by apex in lower case
	results map[record.RequestID]record.Result
	fail    func(call int) error // called before each proposal; an error makes it fail
	calls   int
}

type fakeZone struct {
	record.Zone
	sets     map[string]*record.RRset
	settings map[record.ZoneSetting][]byte
}

func newFakeCluster(zones ...string) *fakeCluster {
	f := &fakeCluster{zones: map[record.Name]*fakeZone{}, results: map[record.RequestID]record.Result{}}
	for _, z := range zones {
		f.create(record.MustName(z))
	}
	return f
}

func (f *fakeCluster) create(apex record.Name) *fakeZone {
	z := &fakeZone{Apex: apex, ID: uint32(len(f.zones) + 1), Serial: 1, sets: map[string]*record.RRset{}}
	f.zones[apex.Lower()] = z
	return z
}

func (f *fakeCluster) zoneOf(name record.Name) *fakeZone {
	for n := name.Lower(); ; n = n.Parent() {
		if z := f.zones[n]; z != nil {
			return z
		}
		if n == record.Root {
			return nil
		}
	}
}

func rrsetKey(owner record.Name, t record.Type) string {
	return rrsetKeyOf(owner.Key(), t)
}

func rrsetKeyOf[K string | []byte](owner K, t record.Type) string {
	return fmt.Sprintf("%s\x00%05d", owner, t)
}

func (f *fakeCluster) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.calls++
	if f.fail != nil {
		if err := f.fail(f.calls); err != nil {
			return nil, err
		}
	}

	f.index++
	var results []record.Result
	for _, c := range changes {
		c, _ = c.AtLevel(3)
		encoded, err := c.AppendBinary(nil)
		if err != nil {
			return results, err
		}
		if record.Level(encoded) >= 4 {
			return results, operator.ErrLevel
		}

		res, isRepeated := f.results[c.ID]
		if !isRepeated {
			res = f.change(c)
			f.results[c.ID] = res
		}
		results = append(results, res)
	}

	return results, ctx.Err()
}

func (f *fakeCluster) change(c record.Change) record.Result {
	res := record.Result{Status: record.NotFound, Index: f.index}
	touched := map[*fakeZone]bool{}
	for _, op := range c.Ops {
		status, z, reason := f.op(op)
		if status == record.Refused {
			return record.Result{Status: status, Index: f.index, Reason: reason}
		}
		if status != 0 && (res.Status == record.NotFound || status == record.OK) {
			res.Status = status
		}
		if z != nil && status == record.OK {
			touched[z] = true
		}
	}
	for z := range touched {
		z.Serial++
		res.Zones = append(res.Zones, record.ZoneSerial{Zone: z.Apex, Serial: z.Serial})
	}
	sort.Slice(res.Zones, func(i, j int) bool { return res.Zones[i].Zone < res.Zones[j].Zone })
	return res
}

func (f *fakeCluster) op(op record.Op) (record.Status, *fakeZone, string) {
	z := f.zoneOf(op.Name)
	switch op.Kind {
	case record.OpZoneEnsure:
		if z == nil {
			f.create(op.Zone)
		}
		return 0, nil, ""
	}
	if z == nil {
		return record.Refused, nil, "no zone of the cluster holds " + op.Name.String()
	}
	set := z.sets[rrsetKey(op.Name, op.Type)]
	switch op.Kind {
	case record.OpAdd:
		if set == nil {
			set = &record.RRset{Name: op.Name, Type: op.Type}
			z.sets[rrsetKey(op.Name, op.Type)] = set
		}
		if i := slices.IndexFunc(set.Data, func(d []byte) bool { return record.EqualRData(op.Type, d, op.Data[0]) }); i >= 0 {
			return record.Unchanged, z, ""
		}
		set.Data = append(set.Data, op.Data...)
		set.TTL = op.TTL
	case record.OpRemove:
		i := -1
		if set != nil {
			i = slices.IndexFunc(set.Data, func(d []byte) bool { return record.EqualRData(op.Type, d, op.Data[0]) })
		}
		if i < 0 {
			return record.NotFound, nil, ""
		}
		set.Data = slices.Delete(set.Data, i, i+1)
	case record.OpRemoveRRset:
		if set == nil {
			return record.NotFound, nil, ""
		}
		delete(z.sets, rrsetKey(op.Name, op.Type))
	case record.OpRemoveName:
		n := len(z.sets)
		for k, r := range z.sets {
			if r.Name.Equal(op.Name) {
				delete(z.sets, k)
			}
		}
		if n == len(z.sets) {
			return record.NotFound, nil, ""
		}
	case record.OpZoneSetting:
		if z == nil || !z.Apex.Equal(op.Name) {
			return record.Refused, nil, "no such zone"
		}
		if len(op.Data) == 0 {
			delete(z.settings, op.Type)
			return record.OK, nil, ""
		}
		if z.settings == nil {
			z.settings = map[record.ZoneSetting][]byte{}
		}
		z.settings[op.Type] = op.Data[0]
		return record.OK, nil, ""
	default:
		return record.Refused, nil, "unsupported op " + op.Kind.String()
	}
	return record.OK, z, ""
}

// fakeView is a copy of the zones.
type fakeView struct {
	store.Reader // an empty store, for the other methods

	index uint64
	zones []fakeZone
}

func (f *fakeCluster) view() store.Reader {
	f.mu.Lock()
	defer f.mu.Unlock()
	v := &fakeView{Reader: store.ViewOfPreview(apply.NewEmptyPreviewAt(record.LatestLevel())), index: f.index}
	for _, z := range f.zones {
		one := fakeZone{Zone: z.Zone, sets: map[string]*record.RRset{}, settings: maps.Clone(z.settings)}
		for k, s := range z.sets {
			c := *s
			one.sets[k] = &c
		}
		v.zones = append(v.zones, one)
	}
	slices.SortFunc(v.zones, func(a, b fakeZone) int { return strings.Compare(string(a.Apex.Key()), string(b.Apex.Key())) })
	return v
}

func (v *fakeView) Index() uint64 { return v.index }
func (v *fakeView) Close()        {}

func (*fakeView) Totals() (store.Totals, bool) { return store.Totals{}, false }

func (v *fakeView) ZonesAfter(apex record.Name) iter.Seq[record.Zone] {
	isEarlier := func(z record.Zone) bool { return apex != "" && string(z.Apex.Key()) <= string(apex.Key()) }
	return slices.Values(slices.DeleteFunc(slices.Collect(v.Zones()), isEarlier))
}

func (v *fakeView) ZoneOf(name record.Name) (best record.Zone, ok bool) {
	for _, z := range v.zones {
		if name.In(z.Apex) && (!ok || len(z.Apex) > len(best.Apex)) {
			best = z.Zone
			ok = true
		}
	}
	return best, ok
}

func (v *fakeView) Zone(key []byte) (ref record.ZoneRef, ok bool) {
	name, _ := record.NameFromKey(key)
	z, ok := v.ZoneOf(name)
	return record.ZoneRef{ID: z.ID, KeyLen: len(z.Apex.Key())}, ok
}

func (v *fakeView) Get(zone uint32, key []byte, t record.Type) record.Set {
	for _, z := range v.zones {
		if set := z.sets[rrsetKeyOf(key, t)]; z.ID == zone && set != nil {
			return set.Append(nil)
		}
	}
	return nil
}

func (v *fakeView) Setting(record.Setting) []byte { return nil }
func (v *fakeView) AnnotationOf(record.Name, record.Name, record.Type) (n record.Annotation) {
	return n
}

func (v *fakeView) Annotations(record.Name, record.Name) iter.Seq[store.AnnotatedSet] {
	return func(func(store.AnnotatedSet) bool) {}
}

func (v *fakeView) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	for _, z := range v.zones {
		if z.Apex.Equal(apex) {
			return z.settings[n]
		}
	}
	return nil
}

func (v *fakeView) Zones() iter.Seq[record.Zone] {
	return func(yield func(record.Zone) bool) {
		for _, z := range v.zones {
			if !yield(z.Zone) {
				return
			}
		}
	}
}

func (v *fakeView) RRsets(zone uint32, from record.Name) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		for _, z := range v.zones {
			if z.ID != zone {
				continue
			}
			keys := make([]string, 0, len(z.sets))
			for k := range z.sets {
				keys = append(keys, k)
			}
			sort.Strings(keys)
			for _, k := range keys {
				if (from == "" || k >= string(from.Key())) && !yield(*z.sets[k]) {
					return
				}
			}
		}
	}
}

func (v *fakeView) Digest() [32]byte {
	h := sha256.New()
	for z := range v.Zones() {
		fmt.Fprintln(h, z.Apex, z.Serial)
		for set := range v.RRsets(z.ID, "") {
			fmt.Fprintln(h, set)
		}
	}
	return [32]byte(h.Sum(nil))
}

// newServer returns a Server on f that is closed after the test.
func newServer(t testing.TB, f *fakeCluster, change ...func(*Options)) *Server {
	t.Helper()
	o := Options{Proposer: f, Reader: f.view, Version: "test", Local: func() monitor.NodeStatus {
		f.mu.Lock()
		defer f.mu.Unlock()
		return monitor.NodeStatus{ID: "0", Role: "leader", Leader: "0", Term: 3, Applied: f.index, Commit: f.index, Checkpointed: f.index}
	}}
	for _, c := range change {
		c(&o)
	}
	s, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}
