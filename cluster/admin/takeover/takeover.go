// Package takeover is the former location of cluster/takeover.
//
// Deprecated: Use cluster/takeover.
package takeover

import "github.com/eider-dns/eider/cluster/takeover"

type (
	Takeover = takeover.Importer
	Content  = takeover.Content
	Done     = takeover.Result
)
