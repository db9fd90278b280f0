package hazard

import (
	"maps"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A deleted zone has no secondaries, so nothing keeps its rules from changing. When it returns, it is
// therefore compared with itself at its deletion.

// baseline returns the side with whose secondaries of a zone those after the step are compared.
func (s *Step) baseline(apex record.Name) *Side {
	if !s.isLastDeleted(apex) {
		return s.Before
	}
	if s.RulesAtDeletion == nil {
		return s.After
	}

	earlier := withEarlierRules{State: s.After.State, values: s.RulesAtDeletion(apex)}
	rules := s.After.Rules.With(s.After, earlier, slices.Sorted(maps.Keys(earlier.values)))
	return &Side{State: earlier, Rules: rules, IsNode: s.After.IsNode}
}

// withEarlierRules is a state in which some slots of rules have other values.
type withEarlierRules struct {
	State
	values map[record.Setting][]byte
}

func (s withEarlierRules) Setting(id record.Setting) []byte {
	if value, isEarlier := s.values[id]; isEarlier {
		return value
	}
	return s.State.Setting(id)
}
