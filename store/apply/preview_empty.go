package apply

import (
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// NewEmptyPreview returns a preview on a state without zones and settings, at the latest feature
// level.
func NewEmptyPreview() *Preview { return NewPreview(tree.New().Root, 0, 0, record.LatestLevel(), 0) }
