package apply

import "github.com/eider-dns/eider/store/record"

// Plan is the former name of PreviewEntry.
//
// Deprecated: Use PreviewEntry.
func (pv *Preview) Plan(c record.Change) (*PreviewedEntry, error) { return pv.PreviewEntry(c) }
