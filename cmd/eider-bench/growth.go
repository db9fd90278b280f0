package main

import "fmt"

// growthFactor is the size of the large zone as a multiple of -delegations.
const growthFactor = 10

// growthBench shows whether the costs of a signed zone grow faster than the zone.
func growthBench(s *session) error {
	if !s.hasSigningPrograms("growth") {
		return nil
	}
	var bySize [2][]comparison
	var rows []comparison
	size := s.scaled(s.delegations)
	for i, delegations := range []int{size, growthFactor * size} {
		var err error
		if bySize[i], err = s.compareSigning(delegations, []string{"transfer-in"}); err != nil {
			return fmt.Errorf("%d delegations: %w", delegations, err)
		}
		for _, r := range bySize[i] {
			rows = append(rows, comparison{fmt.Sprintf("%d delegations: %s", delegations, r.What), r.Eider, r.Knot})
		}
	}
	for i, small := range bySize[0] {
		large := bySize[1][i]
		if small.Eider > 0 && small.Knot > 0 { // a tiny zone takes less than a clockTick
			rows = append(rows, comparison{"large / small: " + small.What, large.Eider / small.Eider, large.Knot / small.Knot})
		}
	}
	s.reportRows("growth", rows)
	return nil
}
