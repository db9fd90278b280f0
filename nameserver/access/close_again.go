package access

import (
	"errors"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// ErrOpenedByRule means that a zone cannot be closed by adding a rule.
var ErrOpenedByRule = errors.New("an access rule lets all clients query it")

// WasOpened reports whether a zone was private, and is open now. overwritten has the values that the slots of
// rules had before they were last written.
func WasOpened(view Reader, apex record.Name, overwritten map[record.Setting][]byte) bool {
	if len(overwritten) == 0 {
		return false
	}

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
	return slices.Contains(openedZones(former, current), apex.Lower())
}

// CloseAgain returns the change that gives a zone a rule without clients if WasOpened is true. Otherwise the
// change has no ops. The former rules stay removed, since their clients may have been locked out.
func CloseAgain(view Reader, apex record.Name, overwritten map[record.Setting][]byte) (record.Change, error) {
	if !WasOpened(view, apex, overwritten) {
		return record.Change{}, nil
	}
	if restrictedZones(readRuleEntries(view))[apex.Lower()] {
		return record.Change{}, ErrOpenedByRule
	}
	return Replace(view, func(*Rule) bool { return false }, []Rule{noClients.WithZones(apex)})
}
