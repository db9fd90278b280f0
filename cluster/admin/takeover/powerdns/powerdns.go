// Package powerdns is the former location of cluster/takeover/powerdns.
//
// Deprecated: Use cluster/takeover/powerdns.
package powerdns

import (
	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/takeover/powerdns"
)

func Read(path string, o plan.Options) (*plan.Plan, error) { return powerdns.Read(path, o) }

func IsDatabase(path string) bool { return powerdns.IsDatabase(path) }

func IsURL(s string) bool { return powerdns.IsURL(s) }
