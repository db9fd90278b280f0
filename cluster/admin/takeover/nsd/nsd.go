// Package nsd is the former location of cluster/takeover/nsd.
//
// Deprecated: Use cluster/takeover/nsd.
package nsd

import (
	"github.com/eider-dns/eider/cluster/takeover/nsd"
	"github.com/eider-dns/eider/cluster/takeover/plan"
)

func Read(path string, o plan.Options) (*plan.Plan, error) { return nsd.Read(path, o) }
