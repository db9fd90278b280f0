// Package knot is the former location of cluster/takeover/knot.
//
// Deprecated: Use cluster/takeover/knot.
package knot

import (
	"github.com/eider-dns/eider/cluster/takeover/knot"
	"github.com/eider-dns/eider/cluster/takeover/plan"
)

func Read(path string, o plan.Options) (*plan.Plan, error) { return knot.Read(path, o) }
