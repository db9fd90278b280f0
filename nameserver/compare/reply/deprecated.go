package reply

// One is the former name of Key.
//
// Deprecated: Use Key.
func (rr Record) One() string { return rr.Key() }

// Sound is the former name of Validate.
//
// Deprecated: Use Validate.
func Sound(qname string, qtype uint16, r *Reply) string { return Validate(qname, qtype, r) }

// Unsound is the former name of Invalid.
//
// Deprecated: Use Invalid.
const Unsound = Invalid

// Echo is the former name of InQuestion.
//
// Deprecated: Use InQuestion.
const Echo = InQuestion

// Under is the former name of IsSubdomain.
//
// Deprecated: Use IsSubdomain.
func Under(name, ancestor string) bool { return IsSubdomain(name, ancestor) }

// Parts is the former name of DifferingParts.
//
// Deprecated: Use DifferingParts.
func Parts(a, b *Reply) (parts []Part) { return DifferingParts(a, b) }
