package access

import (
	"errors"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// ErrOpenedByRule means that a zone cannot be closed by adding a rule.
var ErrOpenedByRule = errors.New("an access rule lets all clients query it")

// CloseAgain returns the change that gives a zone a rule without clients if it was private, and is open
// now. Otherwise the change has no ops. The former rules stay removed, since their clients may have been
// locked out. overwritten has the values that the slots of rules had before they were last written.
func CloseAgain(view Reader, apex record.Name, overwritten map[record.Setting][]byte) (record.Change, error) {
	current := readRuleEntries(view)
	former := slices.DeleteFunc(slices.Clone(current), func(e *slotEntry) bool {
		_, isOverwritten := overwritten[e.slot]
		return isOverwritten
	})
	for slot, value := range overwritten {
		if len(value) > 0 {
			former = append(former, newRuleEntry(slot, value))
		}
	}

	if !slices.Contains(openedZones(former, current), apex.Lower()) {
		return record.Change{}, nil
	}
	if restrictedZones(current)[apex.Lower()] {
		return record.Change{}, ErrOpenedByRule
	}
	return Replace(view, func(*Rule) bool { return false }, []Rule{noClients.WithZones(apex)})
}
