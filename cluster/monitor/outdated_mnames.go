package monitor

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// maxMissingNodes is the maximum number of nodes that an OutdatedMNAME names.
const maxMissingNodes = 10

// OutdatedMNAME is a zone that accepts DNS updates, but whose MNAME does not have exactly the
// addresses of the nodes.
type OutdatedMNAME = nodestatus.OutdatedMNAME

func (l *problemList) addOutdatedMNAMEs(n *NodeStatus) {
	for _, m := range n.OutdatedMNAMEs {
		defect := fmt.Sprintf("lacks the address of node %s", m.Node)
		switch {
		case m.Left:
			defect = fmt.Sprintf("has the address of node %s, which has left the cluster", m.Node)
		case m.OtherNodes != "":
			defect = fmt.Sprintf("lacks the addresses of the nodes %s, %s", m.Node, m.OtherNodes)
		}
		l.add(codeMNAMEOutdated, Problem{
			Zone:   m.Zone,
			IsHint: !m.Left,
			Cause:  fmt.Sprintf("zone %s accepts DNS updates, but its MNAME %s %s", m.Zone, m.MNAME, defect),
			Next:   fmt.Sprintf("if clients such as nsupdate look up their server, run `%s`", m.Command),
		})
	}
}

// MNAMEChecker finds outdated MNAMEs. It is safe for concurrent use.
type MNAMEChecker struct {
	mu         sync.Mutex
	list       []OutdatedMNAME
	more       int
	nextSearch time.Time
}

// Check returns the first outdated MNAMEs of a view. left is NodeStatus.Left. A result is reused for
// formerCostFactor times the duration of its search.
func (c *MNAMEChecker) Check(
	view store.Reader, nodes []NodeStatus, left map[string]string, acceptsUpdates func(record.Name) bool,
) []OutdatedMNAME {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); !now.Before(c.nextSearch) {
		watch := scheduling.StartStopwatch()
		c.list, c.more = firstOf(AllOutdatedMNAMEs(view, nodes, left, acceptsUpdates), maxListed)
		c.nextSearch = now.Add(formerCostFactor * watch.Cost())
	}
	return c.list
}

// Omitted returns the number of outdated MNAMEs that the last result of Check lacks.
func (c *MNAMEChecker) Omitted() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.more
}

// updateTarget is a node to which an MNAME can lead.
type updateTarget struct {
	id        string
	addrs     []netip.Addr
	isAssumed bool // the node is unreachable, and may have other addresses
}

func updateTargets(nodes []NodeStatus) (out []updateTarget) {
	for i := range nodes {
		n := &nodes[i]
		host, _ := netip.ParseAddr(n.RaftHost())
		if addrs := n.UpdateAddrs(); len(addrs) > 0 {
			for _, at := range addressbook.ParseListeners(n.QueryAddrs) { // clients may be behind the same NAT
				addrs = append(addrs, at.Addr())
			}
			out = append(out, updateTarget{id: n.ID, addrs: addrs, isAssumed: n.Role == RoleUnreachable})
		} else if n.Role == RoleUnreachable && !n.Witness && host.IsGlobalUnicast() {
			out = append(out, updateTarget{id: n.ID, addrs: []netip.Addr{host}, isAssumed: true})
		}
	}
	return out
}

// AllOutdatedMNAMEs is like MNAMEChecker.Check, without its limit and its cache.
func AllOutdatedMNAMEs(
	view store.Reader, nodes []NodeStatus, left map[string]string, acceptsUpdates func(record.Name) bool,
) (out []OutdatedMNAME) {
	targets := updateTargets(nodes)
	if len(targets) == 0 || (len(targets) == 1 && len(left) == 0) {
		return nil
	}

	for zone := range view.Zones() {
		if !acceptsUpdates(zone.Apex) || view.ZoneSetting(zone.Apex, record.ZoneSecondary) != nil {
			continue
		}

		mname := mnameOf(view, zone)
		home, ok := view.ZoneOf(mname)
		if !ok || isAnsweredElsewhere(view, home, mname) { // its addresses are unknown
			continue
		}
		if FollowsNodes(view, mname) { // it lacks failed nodes on purpose
			continue
		}

		ids, hasLeft := compareWithNodes(addressesOf(view, home, mname), targets, left)
		if len(ids) == 0 {
			continue
		}

		out = append(out, OutdatedMNAME{
			Zone: zone.Apex.String(), MNAME: mname.String(), Left: hasLeft, Command: mnameCommand(view, zone, home, mname),
			Node: ids[0], OtherNodes: phrase.ListFirst(ids[1:], maxMissingNodes-1, ", "),
		})
	}
	return out
}

// compareWithNodes returns a former node that has one of the addresses, or else the targets that have
// none. If no node has any of them, they may belong to NAT or a load balancer, and the result is empty.
func compareWithNodes(addrs []netip.Addr, targets []updateTarget, left map[string]string) (nodes []string, hasLeft bool) {
	for _, addr := range addrs {
		if id := left[addr.String()]; id != "" {
			return []string{id}, true
		}
	}
	isComparable := len(addrs) == 0
	for _, target := range targets {
		if slices.ContainsFunc(target.addrs, func(addr netip.Addr) bool { return slices.Contains(addrs, addr) }) {
			isComparable = true
		} else if !target.isAssumed {
			nodes = append(nodes, target.id)
		}
	}
	if !isComparable {
		return nil, false
	}
	return nodes, false
}

// isAnsweredElsewhere reports whether a CNAME record, a DNAME record or a delegation determines the
// addresses of a name in a zone.
func isAnsweredElsewhere(view store.Reader, zone record.Zone, name record.Name) bool {
	has := func(owner record.Name, t record.Type) bool {
		return len(draft.RRsetIn(view, zone.ID, owner, t).Data) > 0
	}
	for at := name; !at.Equal(zone.Apex); at = at.Parent() {
		if has(at, record.TypeNS) || has(at.Parent(), record.TypeDNAME) {
			return true
		}
	}
	return has(name, record.TypeCNAME)
}

// mnameCommand returns the command that corrects the MNAME of a zone. home is the zone that contains
// the MNAME.
func mnameCommand(view store.Reader, zone, home record.Zone, mname record.Name) string {
	text := func(name record.Name) string { return strings.TrimSuffix(name.String(), ".") }
	hasOtherPurpose := isNameServer(view, home, mname) || mname.Equal(home.Apex) || mname.Wildcard()
	if !hasOtherPurpose && mnameOf(view, home).Equal(mname) && view.ZoneSetting(home.Apex, record.ZoneSecondary) == nil {
		return suggest.Command("eider zone mname %v %v", text(home.Apex), text(mname))
	}
	if !zonefile.IsReverse(zone.Apex) { // a reverse zone needs a name in a forward zone
		for _, label := range [...]string{"update", "update2", "update3"} {
			name, err := record.ParseName(label + "." + text(zone.Apex))
			if err == nil && isUnused(view, zone, name) {
				return suggest.Command("eider zone mname %v %v", text(zone.Apex), text(name))
			}
		}
	}
	return suggest.Command("eider zone mname %v NAME", text(zone.Apex))
}

func isNameServer(view store.Reader, zone record.Zone, name record.Name) bool {
	servers := draft.RRsetIn(view, zone.ID, zone.Apex, record.TypeNS).Data
	return slices.ContainsFunc(servers, func(data []byte) bool { return name.Equal(record.Name(data)) })
}

// isUnused reports whether `eider zone mname` can give addresses to a name in a zone.
func isUnused(view store.Reader, zone record.Zone, name record.Name) bool {
	if home, _ := view.ZoneOf(name); home.ID != zone.ID {
		return false
	}
	return len(addressesOf(view, zone, name)) == 0 && !isNameServer(view, zone, name) && !isAnsweredElsewhere(view, zone, name)
}

func mnameOf(view store.Reader, zone record.Zone) (mname record.Name) {
	for _, soa := range draft.RRsetIn(view, zone.ID, zone.Apex, record.TypeSOA).Data {
		mname, _, _ = record.NameFromWire(soa)
	}
	return cmp.Or(mname, record.Root)
}

func addressesOf(view store.Reader, zone record.Zone, name record.Name) (out []netip.Addr) {
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
		for _, data := range draft.RRsetIn(view, zone.ID, name, t).Data {
			if addr, ok := netip.AddrFromSlice(data); ok {
				out = append(out, addr)
			}
		}
	}
	return out
}
