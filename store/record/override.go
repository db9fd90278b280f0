package record

// Override is a set of the protections that a change overrides.
type Override uint8

// The protections. Overriding only one of them requires feature level 7.
const (
	OverrideOwners Override = 1 << iota
	OverrideGuards

	OverrideAll = OverrideOwners | OverrideGuards
)

// Op returns the marker that overrides these protections.
func (o Override) Op() Op {
	op := Overrule()
	if o != OverrideAll {
		op.TTL = uint32(o)
	}
	return op
}

// isPartialOverride reports whether o is a marker that overrides only owners or only guards.
func (o *Op) isPartialOverride() bool {
	return o.Kind == OpOverrule && (o.TTL == uint32(OverrideOwners) || o.TTL == uint32(OverrideGuards))
}

// Overrides returns the protections that c overrides.
func (c *Change) Overrides() Override {
	switch op := c.marker(OpOverrule); {
	case op == nil:
		return 0
	case op.isPartialOverride():
		return Override(op.TTL)
	}
	return OverrideAll
}
