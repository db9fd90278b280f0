package record

import "slices"

// ValidationLog is the value of ZoneValidation with which invalid versions are served.
const ValidationLog = "log"

// MaxValidatedChange replaces MaxChange for a change that requires a value of ZoneValidation. The
// parts of a signed version are not valid on their own, so it cannot be split. It also applies to an
// undo or a rollback, which may reverse a load. 64 such entries must fit into one append to the log.
const MaxValidatedChange = 3 << 20

// ValidatedWith returns the precondition with which a proposer declares that it has validated a
// change of a zone. policy is the value of ZoneValidation before the change, or empty.
func ValidatedWith(apex Name, policy []byte) Precondition {
	p := Precondition{Kind: PreZoneSettingIs, Owner: apex, Type: ZoneValidation}
	if len(policy) > 0 {
		p.Data = [][]byte{policy}
	}
	return p
}

// DeclaresValidation reports whether p is a result of ValidatedWith.
func (p *Precondition) DeclaresValidation() bool {
	return p.Kind == PreZoneSettingIs && p.Type == ZoneValidation
}

func (c *Change) requiresValidationPolicy() bool {
	return slices.ContainsFunc(c.Pre, func(p Precondition) bool { return p.DeclaresValidation() && len(p.Data) > 0 })
}

// maxSize returns the limit of Size.
func (c *Change) maxSize() int {
	if c.requiresValidationPolicy() || c.Marked(OpRestoring) {
		return MaxValidatedChange
	}
	return MaxChange
}
