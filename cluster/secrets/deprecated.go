package secrets

// Deprecated: Use Refresh.
func (k *Keeper) Look() { k.Refresh() }
