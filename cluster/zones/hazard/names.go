package hazard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Rules refer to keys, tokens, users and zones by name, and a name can pass to another holder. This file
// finds the rules that would then apply to a holder for which they were not written.

// holder is a key, a token or a user. Only one of its names is set.
type holder struct {
	key         record.Name
	token, user string
}

// holderOf returns the holder that a rule names. It is zero for a rule for other clients.
func holderOf(r *access.Rule) holder { return holder{r.Key, r.Token, r.User} }

func (h holder) String() string {
	switch {
	case h.token != "":
		return "token " + h.token
	case h.user != "":
		return "user " + h.user
	}
	return "key " + h.key.String()
}

// isHolder reports whether a setting is the slot of a key, a token or a user.
func isHolder(id record.Setting) bool {
	isSlotOf := func(first record.Setting) bool { return isSlot(id, first, record.MaxCredentials) }
	return isSlotOf(record.SettingKeys) || isSlotOf(record.SettingToken) || isSlotOf(record.SettingUser)
}

// holderAt returns the holder in a setting, if rules can ever apply to it. The role of a user can
// change, but that of a token cannot.
func holderAt(state State, id record.Setting) (h holder, ok bool) {
	var stored struct {
		Name string
		Role callers.Role
	}
	if !isHolder(id) || json.Unmarshal(state.Setting(id), &stored) != nil || stored.Name == "" {
		return h, false
	}

	switch {
	case isSlot(id, record.SettingToken, record.MaxCredentials):
		return holder{token: stored.Name}, stored.Role == callers.Rules
	case isSlot(id, record.SettingUser, record.MaxCredentials):
		return holder{user: stored.Name}, true
	}

	key, err := record.ParseName(stored.Name)
	return holder{key: key.Lower()}, err == nil
}

// holdersOnlyIn returns the holders that one side has in the written slots, and the other one lacks there.
func (s *Step) holdersOnlyIn(side, other *Side) (holders []holder) {
	isInOther := map[holder]bool{}
	for _, id := range s.Written {
		if h, ok := holderAt(other, id); ok {
			isInOther[h] = true
		}
	}

	for _, id := range s.Written {
		if h, ok := holderAt(side, id); ok && !isInOther[h] {
			holders = append(holders, h)
		}
	}
	return holders
}

// findNewHolders finds the new keys, tokens and users whose names older rules have. Dormant rules count,
// since their zones can return.
func (s *Step) findNewHolders(found *findings) {
	added := s.holdersOnlyIn(s.After, s.Before)
	if len(added) == 0 {
		return
	}

	rulesOf := make(map[holder][]*access.Rule, len(added))
	for _, h := range added {
		rulesOf[h] = nil
	}
	for _, r := range slices.Concat(s.After.Rules.Rules(), s.After.Rules.DormantRules()) {
		if rules, isAdded := rulesOf[holderOf(r)]; isAdded {
			rulesOf[holderOf(r)] = append(rules, r)
		}
	}

	for _, h := range added {
		for _, r := range rulesOf[h] {
			if s.isGrant(r) {
				continue
			}

			found.add(operator.Harm{
				Hazard: operator.Exposure,
				Effect: fmt.Sprintf("the new %v gets rule %d, which an earlier holder of its name had for", h, r.ID),
				Remedy: "choose another name, or first remove such rules with `eider acl remove NUMBER`",
			}, r.Apexes()...)
		}
	}
}

// findEarlierGenerations finds the zones that return to a name whose rules for queries may be those of
// a later zone.
func (s *Step) findEarlierGenerations(found *findings) {
	for _, apex := range s.Returning {
		if !s.returnsToDeletedName(apex) || s.isLastDeleted(apex) {
			continue
		}

		for _, r := range s.After.Rules.RulesNaming(apex, access.Query) {
			if s.isGrant(&r) {
				continue
			}

			found.add(operator.Harm{
				Hazard: operator.Exposure,
				Effect: fmt.Sprintf("another zone has had the name in between, and rule %d lets its clients query the earlier", r.ID),
				Remedy: "check the rules for queries with `eider acl list`",
			}, apex)
		}
	}
}

// returnsToDeletedName reports whether a zone that existed earlier takes the place of a deleted one.
func (s *Step) returnsToDeletedName(apex record.Name) bool {
	_, wasDeleted := s.Before.Tombstone(apex)
	isBack := !s.Before.hasZone(apex) && s.After.hasZone(apex)
	return wasDeleted && isBack && s.isReturning(apex)
}

// isLastDeleted reports whether the zone that was deleted last returns to a name.
func (s *Step) isLastDeleted(apex record.Name) bool {
	return s.returnsToDeletedName(apex) && bytes.Equal(s.Before.DeletedGeneration(apex), s.After.ZoneSetting(apex, record.ZoneGeneration))
}
