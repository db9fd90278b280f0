package history

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// OpenTrial is a trial, a change that is undone unless it is confirmed in time, and the setting in
// which it is stored.
type OpenTrial struct {
	record.Trial
	setting record.Setting
	value   []byte
}

// OpenTrials returns all unconfirmed changes, sorted by the time when they are undone.
func OpenTrials(view View) (list []OpenTrial) {
	v, ok := view.(interface{ Setting(record.Setting) []byte })
	if !ok {
		return nil
	}
	for n := record.SettingTrials; n < record.SettingTrials+record.MaxTrials; n++ {
		if value := v.Setting(n); value != nil {
			if t, err := record.DecodeTrial(value); err == nil {
				list = append(list, OpenTrial{t, n, slices.Clone(value)})
			}
		}
	}
	slices.SortFunc(list, func(a, b OpenTrial) int { return cmp.Or(cmp.Compare(a.Until, b.Until), cmp.Compare(a.ID, b.ID)) })
	return list
}

// EndOp returns the operation that ends the trial, and the precondition that it is still open.
func (t *OpenTrial) EndOp() (record.Precondition, record.Op) {
	return record.Precondition{Kind: record.PreSettingIs, Type: t.setting, Data: [][]byte{t.value}}, record.Op{Kind: record.OpSetting, Type: t.setting}
}

// ErrLaterTrial is wrapped by the error of Undo if a later unconfirmed change has modified the same
// data. Undoing that one afterwards would restore unconfirmed data.
var ErrLaterTrial = errors.New("which is unconfirmed as well and must be confirmed or undone first")

// ErrZoneDeleted is wrapped by the error of Undo if the zone was deleted after the change.
// Undeleting the zone would restore the unconfirmed change, so the change stays on trial as long as
// the zone can be undeleted.
var ErrZoneDeleted = errors.New("the change is undone once the zone is undeleted")

// maxNotUndone is the maximum number of unreverted items that are listed.
const maxNotUndone = 20

// Undo returns the change that undoes an unconfirmed one, except for RRsets that others have
// changed since. These remain as they are and are listed in notUndone. settings returns the names
// of settings.
func Undo(view View, t *OpenTrial, settings func(record.ZoneSetting) string) (c record.Change, notUndone []string, err error) {
	if c, notUndone, err = t.undo(view, t.Zones, settings); err == nil {
		_, op := t.EndOp()
		c.Ops = append(c.Ops, op)
	}
	return c, notUndone, err
}

// UndoContent returns the part of Undo that restores the records of a single zone, for changes that
// are too large to be undone at once. If there is nothing to restore, the result has no operations.
// The trial remains open, and a later Undo skips the zone.
func UndoContent(view View, t *OpenTrial, zone record.TrialZone) (c record.Change, notUndone []string, err error) {
	if zone.Made || zone.Deleted || zone.From == zone.To {
		return c, nil, nil
	}
	zone.Settings, zone.Notes = nil, nil
	return t.undo(view, []record.TrialZone{zone}, nil)
}

// WithoutContent returns the part of t that remains to be undone after UndoContent for each zone.
func (t *OpenTrial) WithoutContent() *OpenTrial {
	rest := *t
	rest.Zones = slices.Clone(t.Zones)
	for i := range rest.Zones {
		if z := &rest.Zones[i]; !z.Made && !z.Deleted {
			z.From = z.To
		}
	}
	return &rest
}

// undo returns the change that reverts the effect of the trial on the given zones, provided that it
// is still open.
func (t *OpenTrial) undo(view View, zones []record.TrialZone, settings func(record.ZoneSetting) string) (c record.Change, notUndone []string, err error) {
	later := slices.DeleteFunc(OpenTrials(view), func(o OpenTrial) bool { return o.Index <= t.Index })
	for i := range zones {
		u := zoneUndo{view: view, trial: &zones[i], settingName: settings, id: t.ID, index: t.Index, laterTrials: later}
		if err := u.run(); err != nil {
			return c, nil, err
		}
		if u.blockedBy != "" {
			return c, nil, fmt.Errorf("%s was changed again by change %s, %w", u.notUndone[len(u.notUndone)-1], u.blockedBy, ErrLaterTrial)
		}
		c.Pre, c.Ops, notUndone = append(c.Pre, u.pre...), append(c.Ops, u.ops...), append(notUndone, u.notUndone...)
	}
	if more := len(notUndone) - maxNotUndone; more > 0 {
		notUndone = append(notUndone[:maxNotUndone], fmt.Sprintf("%d more", more))
	}
	pre, _ := t.EndOp()
	c.Pre = append(c.Pre, pre)
	details := "of " + t.By
	if len(notUndone) > 0 {
		details = "but for " + strings.Join(notUndone, ", ") + ", " + details
	}
	c.Undoes, c.Reason = t.ID, record.UndoReason(t.ID, details)
	return c, notUndone, nil
}

// zoneUndo collects the operations that undo a change in one zone.
type zoneUndo struct {
	view      View
	trial     *record.TrialZone
	pre       []record.Precondition
	ops       []record.Op
	notUndone []string

	settingName func(record.ZoneSetting) string
	id          string      // ID of the change
	index       uint64      // its log index
	laterTrials []OpenTrial // later unconfirmed changes
	blockedBy   string      // ID of the one that must end first

	authors  map[string]record.Attribution // last author of each changed RRset, by rrsetKey
	reported map[string]bool               // RRsets that are in notUndone
}

// skip records a property of the whole zone that is not undone, since it was changed again.
func (u *zoneUndo) skip(format string, args ...any) {
	if u.blockedBy != "" {
		return
	}
	u.notUndone = append(u.notUndone, fmt.Sprintf(format, args...))
	for i := range u.laterTrials {
		if slices.ContainsFunc(u.laterTrials[i].Zones, func(z record.TrialZone) bool { return z.Zone == u.trial.Zone }) {
			u.blockedBy = u.laterTrials[i].ID
		}
	}
}

func (u *zoneUndo) run() error {
	apex, err := record.ParseName(u.trial.Zone)
	if err != nil {
		return err
	}
	zone, exists := record.ZoneAt(u.view, apex)
	unchanged := record.Precondition{Kind: record.PreSerialIs, Owner: apex, Serial: zone.Serial}
	switch {
	case u.trial.Deleted && exists:
		u.skip("the zone %s, which was created again", u.trial.Zone)
	case u.trial.Deleted:
		u.pre = append(u.pre, record.Precondition{Kind: record.PreZoneAbsent, Owner: apex})
		u.ops = append(u.ops, record.Op{Kind: record.OpZoneUndelete, Owner: apex, TTL: u.trial.From})
	case !exists && len(u.view.KeptOf(apex)) > 0 && !u.hasLaterTrial(u.trial.Zone):
		return fmt.Errorf("%s was deleted: %w", u.trial.Zone, ErrZoneDeleted)
	case !exists:
		u.skip("the zone %s, which was deleted", u.trial.Zone)
	case u.trial.Made && u.changedByOthers(zone):
		u.skip("the zone %s", u.trial.Zone)
	case u.trial.Made:
		u.pre, u.ops = append(u.pre, unchanged), append(u.ops, record.Op{Kind: record.OpZoneDelete, Flags: record.OpLenient, Owner: apex})
	default:
		u.undoSettings(apex)
		u.undoAnnotations(apex)
		if err := u.undoContent(zone); err != nil {
			return err
		}
	}
	if exists && len(u.ops) == 0 && len(u.notUndone) > 0 && u.blockedBy == "" {
		u.ops = append(u.ops, record.Op{Kind: record.OpTouch, Owner: apex}) // record in the history what was not undone, and why
	}
	return nil
}

// hasLaterTrial reports whether a later change on trial affects the zone.
func (u *zoneUndo) hasLaterTrial(zone string) bool {
	return slices.ContainsFunc(u.laterTrials, func(t OpenTrial) bool {
		return slices.ContainsFunc(t.Zones, func(z record.TrialZone) bool { return z.Zone == zone })
	})
}

// changedByOthers reports whether a zone has changed since the trial started, except for records
// that are generated automatically, such as those of a POOL or ALIAS.
func (u *zoneUndo) changedByOthers(zone record.Zone) bool {
	if zone.Serial == u.trial.To {
		return false
	}
	since, err := between(u.view, zone, u.trial.To, zone.Serial)
	if err != nil {
		return true // unknown, so keep the zone
	}
	others := changedRRsets(zone.Apex, withoutGenerated(draft.GeneratedIn(u.view, zone.Apex), zone.Apex, &since))
	maps.DeleteFunc(others, func(_ string, set record.RRset) bool { return u.isGenerated(zone, &set) })
	return len(others) > 0
}

// undoSettings restores the settings that have not changed since.
func (u *zoneUndo) undoSettings(apex record.Name) {
	data := func(value []byte) [][]byte {
		if value == nil {
			return nil
		}
		return [][]byte{value}
	}
	for _, s := range u.trial.Settings {
		if string(u.view.ZoneSetting(apex, s.Number)) != string(s.Is) {
			u.skip("%s= of %s", u.settingName(s.Number), apex)
			continue
		}
		u.pre = append(u.pre, record.Precondition{Kind: record.PreZoneSettingIs, Owner: apex, Type: s.Number, Data: data(s.Is)})
		u.ops = append(u.ops, record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: s.Number, Data: data(s.Was)})
	}
}

// undoContent restores the records. If no other user has changed the zone since, this is a
// rollback. Otherwise, it reverts only the RRsets of the change that have not been changed again.
func (u *zoneUndo) undoContent(zone record.Zone) error {
	if u.trial.From == u.trial.To || undoneSince(u.view, zone.Apex, u.id, u.index) {
		return nil
	}
	generated := draft.GeneratedIn(u.view, zone.Apex)
	since, err := between(u.view, zone, u.trial.To, zone.Serial)
	if err != nil {
		return err
	}
	others := changedRRsets(zone.Apex, withoutGenerated(generated, zone.Apex, &since))
	maps.DeleteFunc(others, func(_ string, set record.RRset) bool { return u.isGenerated(zone, &set) })
	if len(others) == 0 {
		revert, err := Rollback(u.view, zone, u.trial.From)
		u.pre, u.ops = append(u.pre, revert.Pre...), append(u.ops, revert.Ops...)
		return err
	}
	trialDiff, err := between(u.view, zone, u.trial.From, u.trial.To)
	if err != nil {
		return err
	}
	trialDiff = *withoutGenerated(generated, zone.Apex, &trialDiff)
	u.authors, u.reported = lastAuthors(u.view, zone.Apex, u.index), make(map[string]bool)
	own, otherChanges := newRRsetIndex(changedRRsets(zone.Apex, &trialDiff)), newRRsetIndex(others)
	trialDiff.Removed, trialDiff.Added = u.withoutConflicts(trialDiff.Removed, own, otherChanges), u.withoutConflicts(trialDiff.Added, own, otherChanges)
	for _, set := range changedRRsets(zone.Apex, &trialDiff) {
		if u.isGenerated(zone, &set) {
			continue
		}
		current := draft.RRsetIn(u.view, zone.ID, set.Owner, set.Type)
		pre := record.Precondition{Kind: record.PreRRsetEquals, Zone: zone.Apex, Owner: set.Owner, Type: set.Type, Data: current.Data}
		if len(current.Data) == 0 {
			pre.Kind = record.PreRRsetAbsent
		}
		u.pre = append(u.pre, pre)
	}
	revert := undoOps(u.view, zone, trialDiff)
	if len(revert) == 0 { // record in the history what was not undone, and why
		revert = []record.Op{{Kind: record.OpTouch, Owner: zone.Apex}}
	}
	u.ops = append(u.ops, revert...)
	return nil
}

// isGenerated reports whether an RRset contains addresses generated by a POOL or ALIAS. Users
// cannot change them, and they appear and disappear with the POOL or ALIAS.
func (u *zoneUndo) isGenerated(zone record.Zone, set *record.RRset) bool {
	return set.Type.IsGenerated() && slices.ContainsFunc(addressSourceTypes[:], func(t record.Type) bool {
		return len(draft.RRsetIn(u.view, zone.ID, set.Owner, t).Data) > 0
	})
}

// withoutConflicts returns the RRsets of the change that others have not changed since. A CNAME
// conflicts with all other types at its name.
func (u *zoneUndo) withoutConflicts(sets []record.RRset, own, others rrsetIndex) (out []record.RRset) {
	for _, set := range sets {
		if _, isOwn := own.sets[rrsetKey(set)]; !isOwn {
			continue
		}
		if conflicts(set, own, others) {
			u.skipRRset(set, others)
		} else {
			out = append(out, set)
		}
	}
	return out
}

// skipRRset records an RRset that is not undone because others have changed it since, and the
// author.
func (u *zoneUndo) skipRRset(set record.RRset, others rrsetIndex) {
	name := rrsetKey(set)
	if u.reported[name] || u.blockedBy != "" {
		return
	}
	u.reported[name] = true
	text := fmt.Sprintf("%s %s", strings.TrimSuffix(set.Owner.String(), "."), zonefile.TypeString(set.Type))
	if author := u.authors[name].String(); author != "" {
		text += " (" + record.Shorten(author, record.MaxBy) + ")"
	}
	u.notUndone = append(u.notUndone, text)
	for _, t := range others.types[string(set.Owner.Key())] {
		id := u.authors[rrsetKey(record.RRset{Owner: set.Owner, Type: t})].Trial
		if slices.ContainsFunc(u.laterTrials, func(o OpenTrial) bool { return o.ID == id }) {
			u.blockedBy = id
		}
	}
}
