package zonesync

import (
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/hosts"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// This file has what WriteState reports about DHCP hosts. The caller of a sync may not be allowed to read the
// access rules, and reads only the zones for which it has files.

// liveHosts returns the hosts of a zone, by name in lower case.
func liveHosts(finder *hosts.Finder, zone record.Zone) map[record.Name]hosts.Records {
	byName := map[record.Name]hosts.Records{}
	for host := range finder.Live(zone) {
		byName[host.Name.Lower()] = host.Records
	}
	return byName
}

// hostRecords returns the records of a stored RRset that are among the hosts of its name.
func hostRecords(found hosts.Records, set *record.RRset) (list [][]byte) {
	for _, data := range set.Data {
		if found.Has(hosts.RecordOf(set.Type, set.TTL, data)) {
			list = append(list, data)
		}
	}
	return list
}

// staticRecords returns the VIEW records of a name that no rule for updates covers.
func staticRecords(z hosts.Zone, set *record.RRset) [][]byte {
	return slices.DeleteFunc(slices.Clone(set.Data), func(data []byte) bool {
		v, _ := record.SplitInView(data)
		return z.CoversInView(set.Name, v.View, v.Type)
	})
}

// hostTargets returns the names that have or had a host.
func hostTargets(finder *hosts.Finder, names []record.Name) (targets []client.PTRTarget) {
	for _, name := range names {
		if hasLeft := finder.HasLeft(name); hasLeft || finder.IsHostName(name) {
			targets = append(targets, client.PTRTarget{Name: []byte(name), HasLeft: hasLeft})
		}
	}
	return targets
}

func scopesToWire(scopes access.UpdateScopes) (list []client.UpdateScope) {
	for _, scope := range scopes {
		wire := client.UpdateScope{View: scope.View, Match: string(scope.Match), Name: []byte(scope.Name)}
		for _, t := range scope.Types {
			wire.Types = append(wire.Types, uint16(t))
		}
		list = append(list, wire)
	}
	return list
}

func scopesFromWire(list []client.UpdateScope) (scopes access.UpdateScopes) {
	for _, wire := range list {
		scope := access.UpdateScope{View: wire.View, Match: access.Match(wire.Match), Name: record.Name(wire.Name)}
		for _, t := range wire.Types {
			scope.Types = append(scope.Types, record.Type(t))
		}
		scopes = append(scopes, scope)
	}
	return scopes
}
