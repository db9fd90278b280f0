package monitor

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/addressbook"
)

// DirectoryOptions are the dependencies of a Directory.
type DirectoryOptions struct {
	Config    *config.Config
	Self      func() config.Node      // returns the active configuration of this node
	Cluster   func() *consensus.Node  // returns nil while the node starts
	Listeners func() []netip.AddrPort // for DNS
	Lookup    func(ctx context.Context, host string) ([]netip.Addr, error)
	Prefix    byte // starts the requests to other nodes, which pass the rest to HandleRequest
}

// Directory connects a node to the list of public addresses. It is safe for concurrent use.
type Directory struct {
	book    *addressbook.Directory
	options *DirectoryOptions
}

// NewDirectory returns a Directory. Call Start once the node listens.
func NewDirectory(o DirectoryOptions) *Directory {
	configured := map[string]addressbook.Announcement{}
	for _, node := range o.Config.Nodes {
		configured[node.ID] = configuredHost(node).Announcement(node.ID)
	}
	return &Directory{options: &o, book: addressbook.NewDirectory(o.Self().ID, configured, func() addressbook.Cluster {
		if c := o.Cluster(); c != nil {
			return directoryCluster{c, &o}
		}
		return nil
	})}
}

func configuredHost(node config.Node) addressbook.Host {
	return addressbook.Host{
		RaftLoc: node.RaftLoc, RaftListen: node.RaftListen, Configured: node.PublicAddrs,
		Listeners: addressbook.ParseListeners(node.QueryLoc),
	}
}

// Start sets the literal addresses of this node. The returned function updates the list until ctx ends.
func (d *Directory) Start(ctx context.Context) (run func()) {
	d.book.SetOwn(d.options.ownAnnouncement(nil))
	return func() {
		d.book.Run(ctx, func(ctx context.Context) addressbook.Announcement {
			return d.options.ownAnnouncement(d.options.hostLookup(ctx))
		})
	}
}

// Public returns the public addresses of a member, or nil if they are unknown. The result is read-only.
func (d *Directory) Public(id string) []netip.AddrPort { return d.book.Public(id) }

// IsMemberAddress reports whether a current member answers queries at an address.
func (d *Directory) IsMemberAddress(at netip.AddrPort) bool { return d.book.IsMemberAddress(at) }

// IsPod reports whether a member has announced only the address of its pod, which clients must not get.
func (d *Directory) IsPod(id string) bool { return d.book.IsPod(id) }

// Listeners returns the listeners that the members have announced.
func (d *Directory) Listeners() (locs []string) { return d.book.Listeners() }

// ProbeName returns the name, in wire format, for which other members query this one. It is random, so
// that clients cannot hide queries from the statistics, and no other server answers in its place.
func (d *Directory) ProbeName() string { return d.book.ProbeName() }

// Refresh starts an exchange of addresses with the other members.
func (d *Directory) Refresh() { d.book.Refresh() }

// SharePortChecks gives the cluster the results on which the silence of outdated nodes depends, and keeps
// these recent while it needs them.
func (d *Directory) SharePortChecks(c *consensus.Node) {
	d.book.SetUrgent(c.HasOutdatedMember())
	c.SetFailedPorts(d.book.FailedPorts())
}

// HandleRequest receives the announcement of another member, and returns that of this node.
func (d *Directory) HandleRequest(request []byte) ([]byte, error) {
	return d.book.HandleRequest(request)
}

// lookupFunc returns the addresses of a host name, or none after a failure.
type lookupFunc = func(host string) []netip.Addr

func (o *DirectoryOptions) hostLookup(ctx context.Context) lookupFunc {
	return func(host string) []netip.Addr {
		addrs, _ := o.Lookup(ctx, host)
		return addrs
	}
}

// ownAnnouncement returns the addresses of this node. If lookup is nil, it resolves no names.
func (o *DirectoryOptions) ownAnnouncement(lookup lookupFunc) addressbook.Announcement {
	self := o.Self()
	host := configuredHost(self)
	host.Listeners = o.Listeners()
	host.Interfaces = addressbook.InterfaceAddrs()
	if lookup != nil {
		var peers []string
		if c := o.Cluster(); c != nil {
			peers = slices.Sorted(maps.Values(c.Addresses()))
		}
		host.Resolve(lookup, peers)
	}

	a := host.Announcement(self.ID)
	a.NoDNS = len(self.QueryLoc) == 0
	a.IsPod = installed.IsInPod() && len(self.PublicAddrs) == 0 && !a.NoDNS
	a.Proxies = self.ProxyFrom
	a.Listeners = slices.Concat([]string{self.OperatorLoc}, self.QueryLoc, self.QueryTLSLoc, self.QueryQUICLoc, self.QueryHTTPSLoc)
	return a
}

// Fill adds the findings of the directory to the status of this node.
func (d *Directory) Fill(st *NodeStatus) {
	st.PublicAddrs = formatAddrs(d.Public(st.ID))
	st.HasOnlyPodAddress = d.book.IsPod(st.ID)
	st.SilentPorts = d.book.SilentPorts()

	st.Left, st.Moved = d.book.Former(st.Left)
	if st.Role != "leader" {
		st.Moved = nil
	}
}

// Complete adds the public addresses of nodes that are unreachable.
func (d *Directory) Complete(nodes []NodeStatus) {
	for i := range nodes {
		if st := &nodes[i]; len(st.PublicAddrs) == 0 {
			st.PublicAddrs = formatAddrs(d.Public(st.ID))
			st.HasOnlyPodAddress = st.HasOnlyPodAddress || d.book.IsPod(st.ID)
		}
	}
}

func formatAddrs(addrs []netip.AddrPort) (out []string) {
	for _, at := range addrs {
		out = append(out, at.String())
	}
	return out
}

// directoryCluster implements addressbook.Cluster.
type directoryCluster struct {
	*consensus.Node
	options *DirectoryOptions
}

func (c directoryCluster) Role() (leader string, isVoter bool) {
	st := c.Status()
	return st.Leader, st.Voter
}

func (c directoryCluster) Send(ctx context.Context, id string, request []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, c.ScaleTimeout(2*time.Second))
	defer cancel()
	return c.Request(ctx, id, append([]byte{c.options.Prefix}, request...))
}
