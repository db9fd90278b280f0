// Package bind is the former location of cluster/takeover/bind.
//
// Deprecated: Use cluster/takeover/bind.
package bind

import (
	"github.com/eider-dns/eider/cluster/takeover/bind"
	"github.com/eider-dns/eider/cluster/takeover/plan"
)

func Read(path string, o plan.Options) (*plan.Plan, error) { return bind.Read(path, o) }
