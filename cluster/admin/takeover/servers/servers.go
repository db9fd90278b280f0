// Package servers is the former location of cluster/takeover/servers.
//
// Deprecated: Use cluster/takeover/servers.
package servers

import (
	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/takeover/servers"
)

func Names() []string { return servers.Names() }

func Read(path, from string, o plan.Options) (*plan.Plan, error) { return servers.Read(path, from, o) }
