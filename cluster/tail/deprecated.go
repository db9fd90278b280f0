package tail

// Deprecated: Use TopEntry.
type TopOne = TopEntry
