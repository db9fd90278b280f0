package node

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/netip"

	"github.com/eider-dns/eider/cluster/api"
	"github.com/eider-dns/eider/cluster/api/metrics"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/node/internal/https"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// newHTTPS returns the component for `eider https`.
func (n *Node) newHTTPS() *https.Service {
	own := &n.settings.Node
	o := https.Options{
		ID: own.ID, DataDir: own.DataDir, Version: n.settings.Version, Log: n.log, Secret: n.secret, Now: n.clock.Time,
		IsNeededForDNS: n.certs.queryCert == nil && len(own.QueryTLSLoc)+len(own.QueryQUICLoc)+len(own.QueryHTTPSLoc) > 0,
		ListenAddrs:    n.httpsAddrs, IsLeader: n.raft.isLeader, Propose: n.proposer.Propose, WaitServed: n.waitServed,
		View:        func() view.Reader { return n.store.View() },
		IsClosed:    func(zone record.Name) bool { return n.currentAccess().IsClosed(zone) },
		QueryACL:    func() config.QueryACL { return n.activeConfig().config.QueryACL },
		CatchUp:     func(ctx context.Context) error { _, err := n.raft.ReadIndex(ctx); return err },
		PublicAddrs: n.publicAddrsByMember, OtherListeners: n.http.list, ReachableNodes: n.httpsOfReachableNodes,
	}

	if n.certs.keys != nil {
		o.NodeCertificate = n.certs.keys.AdminServer().GetCertificate
	}
	if n.certs.httpCert != nil {
		o.FileCertificate = n.certs.httpCert.Get
	}
	return https.New(o, n.activeConfig().stored)
}

// startHTTPS is called after the configured listeners are open, so that it cannot take their ports.
func (n *Node) startHTTPS() {
	if !n.settings.offline && !n.settings.Node.Witness {
		n.https.Start()
	}
}

// setHTTPSHandlers gives the component for `eider https` its handlers, which do not exist yet when it is created.
func (n *Node) setHTTPSHandlers(s *api.Server, sources metrics.Sources) {
	monitoring := n.publicMonitoring(sources)
	n.https.DynDNS = s.DynDNS()
	n.https.Web = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/metrics", "/health", "/ready":
			monitoring.ServeHTTP(w, r)
		default:
			s.ServeHTTP(w, r)
		}
	})
}

// httpsAddrs returns the addresses at which this node answers queries, or else that of its cluster port.
func (n *Node) httpsAddrs(ctx context.Context) (addrs []netip.Addr) {
	for _, at := range n.dns.Addrs() {
		addrs = append(addrs, at.Addr())
	}
	if len(n.settings.Node.QueryLoc) > 0 {
		return addrs
	}

	host, _, _ := net.SplitHostPort(n.settings.Node.RaftBind())
	if addr, err := netip.ParseAddr(cmp.Or(host, "0.0.0.0")); err == nil {
		return []netip.Addr{addr}
	}
	addrs, _ = n.names.Lookup(ctx, host) // the service reports an empty list
	return addrs
}

// publicAddrsByMember returns the addresses at which clients query each member, by its ID. It omits
// members without any, such as witnesses.
func (n *Node) publicAddrsByMember() map[string][]netip.AddrPort {
	byID := map[string][]netip.AddrPort{}
	if c := n.raft.get(); c != nil {
		for id := range c.Addresses() {
			if public := n.directory.Public(id); len(public) > 0 {
				byID[id] = public
			}
		}
	}
	return byID
}

// httpsOfReachableNodes implements https.Options.ReachableNodes.
func (n *Node) httpsOfReachableNodes(ctx context.Context) (all []monitor.HTTPSStatus) {
	nodes := n.admin.Cluster(ctx).Nodes
	for i := range nodes {
		if !nodes[i].Witness && nodes[i].Role != monitor.RoleUnreachable {
			all = append(all, nodes[i].HTTPS)
		}
	}
	return all
}

// httpsWebURL returns the URL of `eider https` for links, unless the file has external_url for http_loc.
func (n *Node) httpsWebURL() string {
	if own := &n.activeConfig().node; own.ExternalURL != "" && own.HTTPLoc != "" {
		return ""
	}
	return n.https.WebURL()
}

// waitServed implements https.Options.WaitServed.
func (n *Node) waitServed(ctx context.Context, index uint64, zones []record.ZoneSerial) (lacking []string) {
	_, behind := n.admin.Served(ctx, index)
	for _, id := range behind {
		lacking = append(lacking, "node "+id)
	}

	secondaries, err := n.notifies.WaitForSecondaries(ctx, zones)
	if err != nil {
		return append(lacking, "the secondaries")
	}
	for _, s := range secondaries {
		lacking = append(lacking, "secondary "+s.Secondary)
	}
	return lacking
}
