package mesh

// Deprecated: Use Conditions.
type Way = Conditions
