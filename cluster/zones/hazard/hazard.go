// Package hazard compares who gets each zone before and after a change. It finds the clients that gain
// access without a grant ([operator.Exposure]), and the secondaries that lose a zone
// ([operator.Secondary]). It knows no command, and reads no records except those of views.
//
// A *grant* is an access rule, or an entry of a view, that the change itself writes. A *secondary* of a
// zone is a NOTIFY target or a connected server, of the zone or of one of its catalogs, whose address
// and key may transfer the whole zone. A zone is *private* if its rules do not admit all queries.
package hazard

import (
	"iter"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
)

// State is a state of the cluster, or one that a procedure plans.
type State interface {
	access.ZoneState
	Zones() iter.Seq[record.Zone]
	InViews() iter.Seq2[record.Name, []byte]
	ZoneOf(name record.Name) (record.Zone, bool)
	DeletedGeneration(apex record.Name) []byte
}

// Side is the state before or after a change. Use it from one goroutine.
type Side struct {
	State
	Rules *access.Snapshot // those of State

	// IsNode reports whether a NOTIFY target is a node of the cluster, and thus no secondary. It may be nil.
	IsNode func(netip.AddrPort) bool

	connections map[record.Name][]notify.Connection // by zone; nil until its first use
}

func (s *Side) hasZone(apex record.Name) bool {
	_, exists := s.FindZone(apex)
	return exists
}

func (s *Side) isCatalog(apex record.Name) bool {
	return s.ZoneSetting(apex, record.ZoneCatalog) != nil
}

// Step is the effect of a change.
type Step struct {
	Before, After *Side

	// Written are the settings for which [IsSetting] is true that the change itself writes. They omit the
	// rules that the state machine adapts to a deleted or new zone, which are no grants.
	Written []record.Setting
	// Zones are the zones that arrive, or get a setting for which [IsZoneSetting] is true, in lower case.
	Zones []record.Name
	// Returning are those of Zones that existed earlier, and return by an undelete or a restore.
	Returning []record.Name

	// RulesAtDeletion returns the values that the slots of rules had when a zone was deleted, for the slots that
	// were written since. If it is nil, the rules count as unchanged.
	RulesAtDeletion func(apex record.Name) map[record.Setting][]byte

	returning map[record.Name]bool // see isReturning
}

// isReturning reports whether a zone is among Returning, which a restore can fill with all zones.
func (s *Step) isReturning(apex record.Name) bool {
	if s.returning == nil {
		s.returning = make(map[record.Name]bool, len(s.Returning))
		for _, zone := range s.Returning {
			s.returning[zone] = true
		}
	}
	return s.returning[apex]
}

// IsSetting reports whether a setting of the cluster decides who gets a zone.
func IsSetting(id record.Setting) bool { return record.IsRuleSetting(id) || isView(id) || isHolder(id) }

// IsZoneSetting reports whether a setting of a zone decides who gets it.
func IsZoneSetting(n record.ZoneSetting) bool {
	switch n {
	case record.ZoneNotify, record.ZoneMember, record.ZoneOrigin, record.ZoneFeed, record.ZoneCatalog, record.ZoneGeneration:
		return true
	}
	return false
}

// ArrivingZone returns the apex of the zone that an op brings if it is missing, or "". It ignores
// [record.OpZoneImport], whose zone has never existed and gets no settings.
func ArrivingZone(op *record.Op) record.Name {
	switch op.Kind {
	case record.OpZoneCreate, record.OpLoadCommit, record.OpZoneUndelete:
		return op.Name
	case record.OpZoneEnsure:
		return op.Zone
	}
	return ""
}

// isSlot reports whether a setting is one of the slots of a list.
func isSlot(id, first record.Setting, slots int) bool { return id >= first && int(id-first) < slots }

// Harms returns all harms of the step. Zones that suffer the same harm share an entry.
func (s *Step) Harms() []operator.Harm {
	var found findings

	// Exposure has one case for each input of the decision on access: the rules, the views, the holders
	// of names, and the servers that answer without asking the cluster.
	s.findOpenedZones(&found)
	s.findLiftedLimits(&found)
	s.findOtherViews(&found)
	s.findNewHolders(&found)
	s.findEarlierGenerations(&found)

	s.compareSecondaries(&found)
	return found.harms
}

// writtenRulesIn returns the rules that one side has in the written slots.
func (s *Step) writtenRulesIn(side *Side) (rules []*access.Rule) {
	for _, id := range s.Written {
		if r := access.RuleAt(side, id); r != nil {
			rules = append(rules, r)
		}
	}
	return rules
}

// isGrant reports whether the change has written a rule.
func (s *Step) isGrant(r *access.Rule) bool {
	return slices.Contains(s.Written, record.SettingRules+record.Setting(r.ID-1))
}

// findings collects harms, and joins those with the same effect.
type findings struct {
	harms    []operator.Harm
	byEffect map[string]int // the index in harms
	isListed map[finding]bool
}

type finding struct {
	effect string
	apex   record.Name
}

// add records that zones suffer a harm, whose own Zones are empty.
func (f *findings) add(harm operator.Harm, zones ...record.Name) {
	if f.byEffect == nil {
		f.byEffect = map[string]int{}
		f.isListed = map[finding]bool{}
	}

	for _, apex := range zones {
		apex = apex.Lower()
		if f.isListed[finding{harm.Effect, apex}] {
			continue
		}
		f.isListed[finding{harm.Effect, apex}] = true

		i, isKnown := f.byEffect[harm.Effect]
		if !isKnown {
			i = len(f.harms)
			f.byEffect[harm.Effect] = i
			f.harms = append(f.harms, harm)
		}
		f.harms[i].Zones = append(f.harms[i].Zones, apex)
	}
}
