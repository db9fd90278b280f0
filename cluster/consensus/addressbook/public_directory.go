package addressbook

import (
	"context"
	"crypto/rand"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
)

// Announcement describes where a member answers queries.
type Announcement struct {
	ID        string           `json:"id"`
	Public    []netip.AddrPort `json:"public,omitempty"`    // empty: unknown, unless NoDNS is set
	Other     []netip.AddrPort `json:"other,omitempty"`     // further addresses, such as the one behind NAT
	NoDNS     bool             `json:"no_dns,omitempty"`    // it answers no queries
	Listeners []string         `json:"listeners,omitempty"` // host:port of its services, which health checks must not probe
	ProbeName string           `json:"probe,omitempty"`     // see Directory.ProbeName
	Proxies   []netip.Prefix   `json:"proxies,omitempty"`   // sources from which it drops plain queries

	// IsPod means that Public has only the address of a Kubernetes pod. Members can query it there, but
	// clients must not get it: it changes with each restart, and is unreachable from outside.
	IsPod bool `json:"pod,omitempty"`
}

// forClients returns the addresses that clients may get.
func (a Announcement) forClients() []netip.AddrPort {
	if a.IsPod {
		return nil
	}
	return a.Public
}

func (a Announcement) answersAt(at netip.AddrPort) bool {
	return slices.Contains(a.Public, at) || slices.Contains(a.Other, at)
}

// Cluster is the part of a node that a Directory needs.
type Cluster interface {
	Addresses() map[string]string // has the IDs of the members as keys
	PublicAddrs() Stored
	StorePublicAddrs(ctx context.Context, update func(Stored) Stored) error
	// Role returns the ID of the leader, or "", and whether this node is a voter.
	Role() (leader string, isVoter bool)
	// Send passes a request to HandleRequest of a member.
	Send(ctx context.Context, id string, request []byte) ([]byte, error)
}

// Directory knows the public addresses of the members. Only Run uses the network. It is safe for concurrent use.
type Directory struct {
	self       string
	cluster    func() Cluster          // returns nil while the node starts
	configured map[string]Announcement // by the configuration file, which may be outdated
	probeName  string
	wake       chan struct{}
	ports      portMonitor
	isUrgent   atomic.Bool // see SetUrgent

	mu        sync.Mutex
	announced map[string]Announcement // including that of this node
	informed  map[string]bool         // members that have the current announcement of this node
}

// NewDirectory returns the directory of the member self.
func NewDirectory(self string, configured map[string]Announcement, cluster func() Cluster) *Directory {
	label := rand.Text()
	return &Directory{
		self: self, cluster: cluster, configured: configured, probeName: string(rune(len(label))) + label + "\x00",
		wake: make(chan struct{}, 1), announced: map[string]Announcement{}, informed: map[string]bool{},
		ports: portMonitor{query: queryPort, failures: map[memberPort]int{}},
	}
}

// ProbeName returns the name, in wire format, for which other members query this one. It is random, so
// that clients cannot hide queries from the statistics, and no other server answers in its place.
func (d *Directory) ProbeName() string { return d.probeName }

// Public returns the public addresses of a member, or nil if they are unknown. The result is read-only.
func (d *Directory) Public(id string) []netip.AddrPort { return d.find(id, d.stored()).forClients() }

// IsPod reports whether a member has announced only the address of its pod; see [Announcement.IsPod].
func (d *Directory) IsPod(id string) bool { return d.find(id, Stored{}).IsPod }

// IsMemberAddress reports whether a current member answers queries at an address.
func (d *Directory) IsMemberAddress(at netip.AddrPort) bool {
	stored := d.stored()
	for id := range d.members() {
		a := d.find(id, stored)
		if isSilent := a.ID == ""; a.answersAt(at) || (isSilent && d.configured[id].answersAt(at)) {
			return true
		}
	}
	return false
}

// Listeners returns the listeners that the members have announced.
func (d *Directory) Listeners() (locs []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, a := range d.announced {
		locs = append(locs, a.Listeners...)
	}
	return locs
}

// Former maps the addresses at which no member answers any more to the nodes that have left or moved.
// leftHosts contains further hosts of nodes that have left.
func (d *Directory) Former(leftHosts map[string]string) (left, moved map[string]string) {
	stored := d.stored()
	members := d.members()

	left = map[string]string{}
	moved = map[string]string{}
	maps.Copy(left, leftHosts)
	for id, addrs := range stored.Members {
		if _, isMember := members[id]; !isMember { // the next round stores this
			for _, at := range addrs {
				left[at.Addr().String()] = id
			}
		}
	}

	for _, f := range stored.Former {
		if _, isMember := members[f.Node]; !isMember && !f.Restored {
			left[f.Addr.String()] = f.Node
		} else if !isMember || d.find(f.Node, stored).ID != "" { // otherwise it may still answer there
			moved[f.Addr.String()] = f.Node
		}
	}
	if len(left)+len(moved) == 0 {
		return nil, nil
	}

	// An address that a member uses now is no former address, whichever node had it before.
	for id := range members {
		a := d.find(id, stored)
		for _, at := range slices.Concat(a.Public, a.Other) {
			delete(left, at.Addr().String())
			delete(moved, at.Addr().String())
		}
	}
	return left, moved
}

// find returns the announcement of a member, completed by the stored addresses. Its ID is empty if the
// member has announced nothing since this node started.
func (d *Directory) find(id string, stored Stored) Announcement {
	d.mu.Lock()
	defer d.mu.Unlock()
	a := d.announced[id]
	if len(a.Public) == 0 && !a.NoDNS {
		a.Public = stored.Members[id]
	}
	return a
}

func (d *Directory) stored() Stored {
	if c := d.cluster(); c != nil {
		return c.PublicAddrs()
	}
	return Stored{}
}

func (d *Directory) members() map[string]string {
	if c := d.cluster(); c != nil {
		return c.Addresses()
	}
	return map[string]string{d.self: ""}
}
