package hazard

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
)

// This file finds the secondaries of a zone in one state. A server is identified by its address, and may
// be listed with several keys: as a target of the zone, as one of its catalog, and as a connected server.

// connectionsOf returns the servers that `eider connect` has set up for a zone or a catalog.
func (s *Side) connectionsOf(apex record.Name) []notify.Connection {
	return s.connectionsByZone()[apex]
}

func (s *Side) connectionsByZone() map[record.Name][]notify.Connection {
	if s.connections == nil {
		s.connections = map[record.Name][]notify.Connection{}
		for _, c := range notify.StoredConnections(s) {
			s.connections[c.Zone] = append(s.connections[c.Zone], c)
		}
	}
	return s.connections
}

// holdersOfKey returns the addresses to which some listed servers, or the connections of any zone, tie a key.
func (s *Side) holdersOfKey(key record.Name, servers []notify.Target) (addrs []netip.AddrPort) {
	for _, to := range servers {
		if to.Key == key {
			addrs = append(addrs, to.Addr)
		}
	}

	for _, connections := range s.connectionsByZone() {
		for _, c := range connections {
			if c.Key == key {
				addrs = append(addrs, c.Addrs...)
			}
		}
	}
	return addrs
}

// listedServers returns the servers that are meant to be secondaries of a zone. Those of a catalog get
// its members even without a NOTIFY.
func (s *Side) listedServers(apex record.Name) []notify.Target {
	if !s.hasZone(apex) {
		return nil
	}

	return append(s.serversListedAt(apex), s.serversOfCatalogs(apex)...)
}

// serversOfCatalogs returns the servers that are listed at the catalogs of a zone.
func (s *Side) serversOfCatalogs(apex record.Name) (servers []notify.Target) {
	for _, catalog := range record.CatalogsOf(s, apex) {
		servers = append(servers, s.serversListedAt(catalog)...)
	}
	return servers
}

// serversListedAt returns the NOTIFY targets of a zone, and its connected servers that have lost theirs.
// It omits the nodes of the cluster.
func (s *Side) serversListedAt(apex record.Name) []notify.Target {
	servers := notify.Configured(s, apex).Targets
	for _, c := range s.connectionsOf(apex) {
		if slices.ContainsFunc(servers, func(to notify.Target) bool { return to.Key == c.Key }) {
			continue
		}
		for _, addr := range c.Addrs {
			servers = append(servers, notify.Target{Addr: addr, Key: c.Key})
		}
	}
	return slices.DeleteFunc(servers, func(to notify.Target) bool { return s.IsNode != nil && s.IsNode(to.Addr) })
}

// addressesOf returns the distinct addresses of servers.
func addressesOf(servers []notify.Target) (addrs []netip.AddrPort) {
	for _, to := range servers {
		if !slices.Contains(addrs, to.Addr) {
			addrs = append(addrs, to.Addr)
		}
	}
	return addrs
}

// keysOf returns the keys with which the server at an address may sign its transfers of a zone. The empty
// name stands for an unsigned transfer. A server that is listed without a key may use any.
func (s *Side) keysOf(addr netip.AddrPort, servers []notify.Target, apex record.Name) (keys []record.Name) {
	for _, to := range servers {
		if to.Addr == addr {
			keys = append(keys, to.Key)
		}
	}

	if slices.Contains(keys, "") {
		for _, r := range s.Rules.TransferRules(s, apex) {
			keys = append(keys, r.Key)
		}
	}
	return keys
}

// obstacle returns why the server at an address can transfer the whole zone with none of some keys, as
// the end of a sentence about that server which the zone completes. It returns "" if the server can.
func (s *Side) obstacle(addr netip.AddrPort, keys []record.Name, apex record.Name) string {
	why := "has no rule for transfers of"
	for _, key := range keys {
		client := access.Client{From: addr.Addr(), Key: key, TLS: true} // the state does not show the transport
		if !s.Rules.AllowsTransfer(client, s, apex) {
			continue
		}

		if s.Rules.Writer(client, apex).Limited {
			why = fmt.Sprintf("gets only the records of its key %v, which a rule with --own limits in", key)
		} else if view := s.Rules.MissingClientView(client, s, apex); view != "" {
			why = fmt.Sprintf("gets no transfers without the view %s, which its rule names for", view)
		} else {
			return ""
		}
	}
	return why
}

// Secondaries returns the addresses of the secondaries of a zone.
func (s *Side) Secondaries(apex record.Name) []netip.AddrPort {
	return s.secondariesAmong(s.listedServers(apex.Lower()), apex)
}

// secondariesByCatalog returns those secondaries of a zone that get it as a member of a catalog.
func (s *Side) secondariesByCatalog(apex record.Name) []netip.AddrPort {
	return s.secondariesAmong(s.serversOfCatalogs(apex), apex)
}

func (s *Side) secondariesAmong(servers []notify.Target, apex record.Name) []netip.AddrPort {
	return slices.DeleteFunc(addressesOf(servers), func(addr netip.AddrPort) bool {
		return s.obstacle(addr, s.keysOf(addr, servers, apex), apex) != ""
	})
}

// SecondariesOfPrivate is like Secondaries, but returns none unless the zone is private. A catalog does
// not count: it is made for its secondaries.
func (s *Side) SecondariesOfPrivate(apex record.Name) []netip.AddrPort {
	if !s.Rules.IsClosed(apex) || s.isCatalog(apex) {
		return nil
	}
	return s.Secondaries(apex)
}
