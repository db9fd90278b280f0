package zonesync

import (
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// update converts the verified changes of a zone to changes of the state machine.
type update struct {
	plan    *ZonePlan
	zone    *zoneState    // the state against which changes were verified
	changes []RRsetChange // those of the plan that remain to be made
	options operator.ChangeOptions

	settings []record.Op // only apply if the zone is created

	tooManySignatures bool // for one change

	result record.Result // Status is 0 until the change is applied or refused
	err    error         // the error that prevented a result
}

func (u *update) author() string { return record.EscapeAuthor("sync " + u.plan.File) }

func (u *update) flags() uint8 {
	if u.plan.Lenient {
		return record.OpLenient
	}
	return 0
}

func (u *update) changesContent() bool {
	return slices.ContainsFunc(u.changes, func(c RRsetChange) bool { return c.changesContent() })
}

// markers returns the ops for the options of each change.
func (u *update) markers() []record.Op { return u.options.WithoutForce().Ops() }

func (u *update) serialPrecondition() record.Precondition {
	return record.Precondition{Kind: record.PreSerialIs, Name: u.plan.Apex, Serial: u.zone.Serial}
}

// needsFileSerial reports whether the changes include signatures or a digest of the file, which
// are only valid with its serial.
func (u *update) needsFileSerial() bool {
	return slices.ContainsFunc(u.changes, func(c RRsetChange) bool { return c.Type == record.TypeRRSIG || c.Type == record.TypeZONEMD })
}

// contentChange returns one change for all RRsets whose content changes. ok is false if the zone
// must be loaded instead. adoptions are the adoptions that the change or the load does not include.
func (u *update) contentChange() (change record.Change, ok bool, adoptions []RRsetChange) {
	var content []RRsetChange
	for _, c := range u.changes {
		if c.changesContent() {
			content = append(content, c)
		} else {
			adoptions = append(adoptions, c)
		}
	}
	if len(content) == 0 {
		return change, false, adoptions
	}
	// A load is the last resort, since any concurrent change of the zone makes it fail.
	if !u.plan.Create && !u.tooManySignatures && !u.needsFileSerial() {
		if change, ok = u.changeFor(u.changes); ok {
			return change, true, nil
		}
		if change, ok = u.changeFor(content); ok {
			return change, true, adoptions
		}
	}
	_, adoptions = u.adoptionsOfLoad()
	return record.Change{}, false, adoptions
}

// adoptionsOfLoad returns the ops with which the last change of a load adopts records, or else the
// adoptions that must follow it, since they do not fit.
func (u *update) adoptionsOfLoad() (ops []record.Op, following []RRsetChange) {
	adoptions := slices.DeleteFunc(slices.Clone(u.changes), func(c RRsetChange) bool { return len(c.Adopt) == 0 })
	if len(u.adoptionChanges(adoptions)) > 1 {
		return nil, adoptions
	}
	for i := range adoptions {
		ops = append(ops, u.adoptionOp(&adoptions[i]))
	}
	return ops, nil
}

// changeFor returns a change that is bound to the verified state of its RRsets. ok is false if it
// is too large.
func (u *update) changeFor(changes []RRsetChange) (change record.Change, ok bool) {
	change = record.Change{ID: operator.NewRequestID(), By: u.author()}
	var additions []record.Op // they follow the removals, so that a CNAME can replace other data
	for i := range changes {
		c := &changes[i]
		op := record.AddOp(u.plan.Apex, c.Name, c.Type, c.TTL, c.wanted().Data...).WithFlags(u.flags())
		if len(c.automatic) > 0 {
			change.Ops = append(change.Ops, record.RemoveOp(op.Zone, c.Name, record.TypePTR, c.automatic...))
		}

		isReplacedAsWhole := c.Type == record.TypeSOA || c.Type.Local()
		switch {
		case len(op.Data) > 0 && len(c.Adopt) == 0 && isReplacedAsWhole: // replacing would keep a lease
			op.Kind = record.OpReplaceRRset
			switch c.Type {
			case record.TypeSOA:
				op.Data = [][]byte{record.WithSerial(op.Data[0], u.zone.Serial)}
			case record.TypeView:
				op.Flags |= record.OpWhole
			}
		case len(c.Remove) > 0:
			change.Ops = append(change.Ops, record.RemoveOp(op.Zone, c.Name, c.Type, c.Remove...))
			fallthrough
		default:
			if c.OldTTL == c.TTL {
				op.Data = slices.Concat(c.Add, c.Adopt)
			}
			if c.OldTTL == c.TTL && len(recordsAfter(c)) > len(c.Add) { // otherwise it would keep the TTL of disabled records
				op.Flags |= record.OpKeepTTL
			}
		}
		if len(op.Data) > 0 {
			additions = append(additions, op)
		}

		// Other preconditions on RRsets ignore the TTL, and include the serial of an SOA.
		setsTTL := c.OldTTL != c.TTL || c.Type == record.TypeSOA
		current := u.zone.names[c.Name.Lower()]
		set := current.find(c.Type)
		pre := u.precondition(c, set.Data)
		switch {
		case c.Type.IsGenerated() && (current.has(record.TypePool) || current.has(record.TypeAlias)):
			// The leader may change generated addresses at any time, so they get no precondition.
		case setsTTL && len(set.Data) > 0:
			pre.Kind = record.PreRRsetAndTTL
			pre.Serial = set.TTL
			change.Pre = append(change.Pre, pre)
		case c.Type != record.TypeSOA:
			change.Pre = append(change.Pre, pre)
		}
	}

	change.Ops = slices.Concat(change.Ops, additions, u.markers())
	return change, !change.TooLarge(reservedBytes)
}

// reservedBytes is the room in a change for the author and the markers that are added later.
const reservedBytes = 1 << 10

func (u *update) precondition(c *RRsetChange, data [][]byte) record.Precondition {
	pre := record.Precondition{Kind: record.PreRRsetEquals, Zone: u.plan.Apex, Name: c.Name, Type: c.Type, Data: data}
	if len(data) == 0 {
		pre.Kind = record.PreRRsetAbsent
	}
	return pre
}

// recordsAfter returns all records of an RRset after its change.
func recordsAfter(c *RRsetChange) [][]byte {
	data := append(c.wanted().Data, c.generated...)
	for _, other := range c.Others {
		data = append(data, other.RData)
	}
	return record.SortRData(c.Type, data)
}

func (u *update) adoptionOp(c *RRsetChange) record.Op {
	return record.AddOp(u.plan.Apex, c.Name, c.Type, c.TTL, c.Adopt...).WithFlags(u.flags() | record.OpKeepTTL)
}

// adoptionChanges returns changes that only give existing records the owner. They follow the
// change of the content.
func (u *update) adoptionChanges(adoptions []RRsetChange) (changes []record.Change) {
	// The initial size makes the first adoption start a change.
	size := record.MaxEntry
	for i := range adoptions {
		c := &adoptions[i]
		part := record.Change{Pre: []record.Precondition{u.precondition(c, recordsAfter(c))}, Ops: []record.Op{u.adoptionOp(c)}}
		size += part.Size()
		if size > record.MaxEntry-reservedBytes {
			changes = append(changes, record.Change{ID: operator.NewRequestID(), By: u.author()})
			size = part.Size()
		}

		last := &changes[len(changes)-1]
		last.Pre = append(last.Pre, part.Pre...)
		last.Ops = append(last.Ops, part.Ops...)
	}

	for i := range changes {
		changes[i].Ops = append(changes[i].Ops, u.markers()...)
	}
	return changes
}

// wholeZone returns a draft of the zone after the changes. It is bound to the serial of the verified
// state, since it would discard any later change.
func (u *update) wholeZone() (*draft.Draft, error) {
	content, err := u.contentAfter()
	if err != nil {
		return nil, err
	}

	pre := u.serialPrecondition()
	if u.plan.Create {
		pre = record.Precondition{Kind: record.PreZoneAbsent, Name: u.plan.Apex}
	}
	adoptions, _ := u.adoptionsOfLoad()
	d := &draft.Draft{
		Whole:    content,
		Spelling: u.plan.Apex,
		Flags:    u.flags(),
		By:       u.author(),
		Steps:    u.tooManySignatures,
		Pre:      []record.Precondition{pre},
		More:     slices.Concat(adoptions, u.markers()),
	}
	if u.plan.Create {
		d.More = slices.Concat(u.settings, d.More)
	} else {
		d.IsStored = func(r draft.Record) bool {
			return record.HasRData(r.Type, u.zone.names[r.Name.Lower()].find(r.Type).Data, r.Data)
		}
		d.StoredName = func(r draft.Record) record.Name { return u.zone.names[r.Name.Lower()].find(r.Type).Name }
	}
	return d, nil
}

// contentAfter returns the records of the zone after the changes, including those of others.
func (u *update) contentAfter() (*draft.Content, error) {
	serial := u.zone.Serial
	if u.plan.Create || u.needsFileSerial() {
		serial = u.plan.Serial
	}

	names := maps.Clone(u.zone.names)
	for i := range u.changes {
		c := &u.changes[i]
		name := c.Name.Lower()
		after := ownedSet{Name: c.Name, Type: c.Type, TTL: c.TTL, Data: recordsAfter(c), generated: c.generated}
		others, _ := withoutReplacedPTRs(names[name], nameSets{{RRset: c.wanted()}})
		others = slices.DeleteFunc(slices.Clone(others), func(s ownedSet) bool { return s.Type == c.Type })
		names[name] = append(others, after)
	}

	content := draft.New(u.plan.Apex, draft.Bounds{})
	for _, sets := range names {
		for _, set := range sets {
			for _, data := range set.Data {
				if set.Type == record.TypePTR && set.isGenerated(data) {
					continue // the load would make it a manual record
				}
				if set.Type == record.TypeSOA {
					data = record.WithSerial(data, serial)
				}
				if err := content.Add(set.Name, set.Type, set.TTL, data); err != nil {
					return nil, err
				}
			}
		}
	}
	return content, nil
}
