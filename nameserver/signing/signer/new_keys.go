package signer

import "slices"

// AlgorithmForNewKeys returns the option for the algorithm that suits the next keys of a zone: that of its
// policy, or else that of its keys, if the cluster can generate such keys, or else the default.
func (s *Status) AlgorithmForNewKeys() string {
	if policy, err := ParsePolicy(s.Policy); err == nil && policy.Algorithm != 0 {
		return algorithmOptionOf(policy.Algorithm)
	}

	isModel := func(k Key) bool { return !k.Leaves && !k.Other && CanGenerate(k.Algorithm) }
	if i := slices.IndexFunc(s.Keys, isModel); i >= 0 {
		return algorithmOptionOf(s.Keys[i].Algorithm)
	}
	return algorithmOptionOf(defaultAlgorithm)
}
