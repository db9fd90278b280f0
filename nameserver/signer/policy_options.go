package signer

import "github.com/eider-dns/eider/store/record"

// options returns the policy without the fields Off, Force and Others.
func (p Policy) options() Policy {
	p.Off, p.Force, p.Others = false, false, ""
	return p
}

// MergePolicy returns the value that the setting ZoneDNSSEC gets when a user sets it to next. `off`
// without options keeps the options of the zone, since secondaries need as much time as before when
// signing stops, and a later `on` without options restores them. setting returns the current
// settings of the zone.
func MergePolicy(next []byte, setting func(record.ZoneSetting) []byte) []byte {
	p, err := DecodePolicy(next)
	if err != nil {
		return next
	}
	var previous Policy
	if value := setting(record.ZoneDNSSEC); value != nil {
		previous, err = DecodePolicy(value)
	} else if state, _ := decodeState(setting(record.ZoneSigning)); state.Words != nil {
		previous = *state.Words
		previous.Off = true
	}
	noOptions := Policy{Needs: p.Needs}
	if err != nil || previous == (Policy{}) || !p.Off && !previous.Off {
		return next
	}
	merged := previous.options()
	merged.Needs = p.Needs
	if p.Off {
		merged.Off, merged.Force = true, p.Force
		noOptions.Propagation = p.Propagation // the only option that can be combined with off
		if p.Propagation != 0 {
			merged.Propagation = p.Propagation
		}
	}
	if p.options() != noOptions {
		return next
	}
	value, err := merged.Encode()
	if err != nil {
		return next
	}
	return value
}
