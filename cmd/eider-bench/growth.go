package main

import (
	"fmt"
	"maps"
	"slices"
)

// growthFactor is the size of the large zone as a multiple of -delegations.
const growthFactor = 10

// growthBench shows whether the costs of a signed zone grow faster than the zone.
func growthBench(s *session) error {
	if !s.hasSigningPrograms("growth") {
		return nil
	}

	var bySize []figures
	for _, delegations := range []int{s.delegations, growthFactor * s.delegations} {
		own := *s
		own.delegations = delegations
		own.rounds = 1 // the large zone takes minutes
		own.results = map[string]any{}
		if err := own.compareSigning([]string{"sign", "transfer-in"}); err != nil {
			return err
		}

		s.results[fmt.Sprintf("growth, %d delegations", s.scaled(delegations))] = own.results
		bySize = append(bySize, own.figures())
	}

	for _, small := range bySize[0] {
		large := bySize[1].find(small.Name)
		for _, server := range slices.Sorted(maps.Keys(small.Values)) {
			s.note("large / small: "+small.Name+", "+server, "%.1f", median(quotients(large.Values[server], small.Values[server])))
		}
	}
	return nil
}
