package view

import (
	"sync/atomic"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// State is the data of a View that reads from memory.
type State struct {
	Index    uint64 // of the last visible entry
	Root     *btree.Node
	Entries  int // number of keys in Root
	Names    nameindex.Index
	Settings apply.SettingsVersion
	Level    uint16 // feature level
}

// StateOf returns the data of a View. Root is nil if it reads from the file.
func StateOf(v *View) State {
	return State{Index: v.index, Root: v.data.Root, Entries: v.entries, Names: v.names, Settings: v.settings, Level: v.level}
}

// lastVersion is the Version of the newest view.
var lastVersion atomic.Uint64

func (s *State) newView() *View {
	return &View{
		index: s.Index, version: lastVersion.Add(1), data: scan.Reader{Root: s.Root},
		entries: s.Entries, names: s.Names, settings: s.Settings, level: s.Level,
	}
}

// Publisher holds the current View of a store. Any goroutine may call Acquire. The other methods
// must not be called concurrently.
type Publisher struct {
	// Attach returns the value of Attached for a new View before it is published. It may be nil.
	Attach func(v *View) any

	current atomic.Pointer[View]
	// served equals current, except after Withhold.
	served     atomic.Pointer[View]
	isWithheld bool
}

// Acquire returns the current View, or an empty one after Withhold. It costs one atomic load and never
// blocks.
func (p *Publisher) Acquire() *View { return acquireFrom(&p.served) }

// Latest is like Acquire, but ignores Withhold. Any goroutine may call it.
func (p *Publisher) Latest() *View { return acquireFrom(&p.current) }

// EmptyState returns a state without data.
func EmptyState(index uint64) *State {
	return &State{Index: index, Root: btree.New().Root, Names: nameindex.New().Freeze()}
}

// Withhold makes Acquire return an empty View until Release is called.
func (p *Publisher) Withhold() {
	empty := EmptyState(0).newView()
	p.attach(empty)
	p.isWithheld = true
	p.served.Store(empty)
}

// Release reverts Withhold.
func (p *Publisher) Release() {
	p.isWithheld = false
	p.served.Store(p.current.Load())
}

// replace makes v the current View, and returns the previous one.
func (p *Publisher) replace(v *View) *View {
	old := p.current.Swap(v)
	if !p.isWithheld {
		p.served.Store(v)
	}
	return old
}

func acquireFrom(newest *atomic.Pointer[View]) *View {
	for {
		if v := newest.Load(); v.acquire() {
			return v
		}
	}
}

// acquire adds a reference to the view. It returns false if the view is closed.
func (v *View) acquire() bool {
	if v.data.File == nil {
		return true
	}
	for {
		n := v.refs.Load()
		if n == 0 {
			return false // closed; the store has a newer one
		}
		if v.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// PublishFile publishes the first View, which reads from a file at that log index.
func (p *Publisher) PublishFile(index uint64, from *dbfile.View) {
	v := &View{index: index, data: scan.Reader{File: from}}
	v.refs.Store(1)
	for range v.data.Prefix([]byte{keyformat.InView}) {
		v.hasWeightedPools = true
		break
	}
	p.attach(v)
	p.replace(v)
}

// Publish publishes a new state. replaced means that it does not derive from the current one. A
// previous View that reads from the file is closed by its last user.
func (p *Publisher) Publish(s State, replaced bool) {
	before := p.current.Load()
	if replaced {
		before = nil
	}

	v := s.newView()
	v.deletedZones = countDeletedZones(v, before)
	v.hasWeightedPools = v.names.AnyShares()
	p.attach(v)
	if old := p.replace(v); old != nil {
		old.Close()
	}
}

// Republish publishes a state with the same keys and values as the current one, which is in memory.
func (p *Publisher) Republish(s State) {
	v := s.newView()
	old := p.current.Load()
	v.deletedZones = old.deletedZones
	v.attached = old.attached
	v.hasWeightedPools = old.hasWeightedPools
	p.replace(v)
}

func (p *Publisher) attach(v *View) {
	if p.Attach != nil {
		v.attached = p.Attach(v)
	}
}

// ZoneWatcher finds the zones that differ between successive views of one store, at a cost that
// depends on their number. It keeps the last view in memory, so call it regularly. The zero value
// has seen no view. It is not safe for concurrent use.
type ZoneWatcher struct {
	Serials bool // also report new, changed and deleted zones, not only changed settings
	last    *View
}

// Changed calls fn with the apex, in lower case, of each zone that differs from the previous view,
// possibly several times. It returns false if the difference is unknown: at the first call, and
// unless both are a View that reads from memory. The caller must then read all zones.
func (w *ZoneWatcher) Changed(current any, fn func(apex record.Name)) bool {
	before := w.last
	v, _ := current.(*View)
	if v == nil || !v.Resident() {
		v = nil
	}
	w.last = v
	if v == nil || before == nil {
		return false
	}
	var previous record.Name
	if v.Settings() != before.Settings() {
		v.diffPrefix(before, []byte{keyformat.ZoneSetting}, func(key, _, _ []byte) bool {
			apexKey, _, _ := codec.SplitZoneSettingKey(key)
			if apex, err := record.NameFromKey(apexKey); err == nil && apex != previous {
				previous = apex
				fn(apex)
			}
			return true
		})
	}
	if w.Serials {
		v.EachZoneSince(before, func(z record.Zone, _ bool) { fn(z.Apex.Lower()) })
	}
	return true
}
