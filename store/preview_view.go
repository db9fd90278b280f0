package store

import "github.com/eider-dns/eider/store/view"

// ViewOfPreview returns the state after the changes of a preview so far. See view.OfPreview.
func ViewOfPreview(p *Preview) *View { return view.OfPreview(p) }
