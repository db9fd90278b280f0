package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store/record"
)

// Equal names in the parent zone and in the zone do not prove that resolvers get here: the names may
// have no addresses, or those of the previous provider. Other names may still lead to the nodes. This
// file follows a delegation to its addresses. If these are not known to be the cluster's, it compares
// the keys that they serve, which tells a secondary from another provider.
//
// The resolver of a node may have an internal version of a domain (split DNS). So it is never asked for
// keys, and its denial of an address that the parent zone or the cluster has proves nothing.

// destinationTimeout limits the lookup of the addresses.
const destinationTimeout = 5 * time.Second

// Limits of the queries for keys.
const (
	maxKeyQueries = 32 // addresses of all delegated servers
	keysTimeout   = 3 * time.Second
	dnsPort       = 53
)

// destination is the result of following a delegation.
type destination struct {
	leads, keys string // see parent.Observation
	names       []string
	isDenied    bool  // the resolver confirms the addresses of no name server, although some have known ones
	lookupErr   error // with parent.LeadsUnknown
	isHidden    bool  // no response shows that the parent zone itself has the delegation
	isBogus     bool  // the DS records demand keys that a delegated server lacks
}

// delegatedServer is a name server that the parent zone lists.
type delegatedServer struct {
	name     string
	addrs    []netip.Addr
	err      error // of the lookup
	isDenied bool  // the resolver returns none of addrs
}

// findDestination follows the delegations that the servers of the parent zone have sent.
func (in *Inspector) findDestination(ctx context.Context, c *ChildZone, delegations []parent.Delegation) destination {
	servers := in.lookUpServers(ctx, c, delegations)
	if len(servers) == 0 {
		return destination{}
	}

	hasDS := slices.ContainsFunc(delegations, func(d parent.Delegation) bool { return len(d.DS) > 0 })
	found := destination{isHidden: !hasDS && !slices.ContainsFunc(delegations, isFromParent)}
	for _, s := range servers {
		found.names = append(found.names, s.name)
		found.lookupErr = cmp.Or(found.lookupErr, s.err)
	}

	isConfirmed := func(s delegatedServer) bool { return len(s.addrs) > 0 && !s.isDenied }
	hasAddress := slices.ContainsFunc(servers, func(s delegatedServer) bool { return len(s.addrs) > 0 })
	found.isDenied = hasAddress && !slices.ContainsFunc(servers, isConfirmed)

	var nodes []netip.Addr
	if in.Nodes != nil {
		nodes = nodeAddresses(in.Nodes(ctx))
	}
	own := slices.Concat(nodes, c.serverSet.secondaries)
	isOwn := func(s delegatedServer) bool { return s.hasAnyOf(own) }
	isListed := func(s delegatedServer) bool { return isOwn(s) || c.lists(s) }
	isForeign := func(s delegatedServer) bool { return !isListed(s) }

	switch {
	case slices.ContainsFunc(servers, isOwn):
	case !slices.ContainsFunc(servers, isListed):
		found.leads = parent.LeadsElsewhere
	case hasAddress && len(nodes) == 0: // without public addresses of the nodes, those of the zone must do
	case found.lookupErr != nil:
		found.leads = parent.LeadsUnknown
	case hasAddress:
		found.leads = parent.LeadsToOthers
	default:
		found.leads = parent.LeadsNowhere
	}

	others := otherAddresses(servers, nodes)
	isUncertain := found.leads == parent.LeadsToOthers || (found.leads == parent.LeadsUnknown && len(others) > 0)
	mayHaveOtherKeys := isUncertain || slices.ContainsFunc(servers, isForeign)
	if mayHaveOtherKeys && (hasDS || len(c.signingKeys) > 0) {
		found.keys = in.compareServedKeys(ctx, c, others)
		found.isBogus = found.keys == parent.KeysMissing && slices.ContainsFunc(delegations, c.trustsOnlyOwnKeys)
	}
	return found
}

// trustsOnlyOwnKeys reports whether a delegation has DS records, and none for another signer.
func (c *ChildZone) trustsOnlyOwnKeys(d parent.Delegation) bool {
	for _, ds := range d.DS {
		if result, _ := c.classifyDS([][]byte{ds}); result != parent.DSMatches {
			return false
		}
	}
	return len(d.DS) > 0
}

func isFromParent(d parent.Delegation) bool { return d.Err == nil && !d.IsFromChild }

func (s delegatedServer) hasAnyOf(addrs []netip.Addr) bool {
	return slices.ContainsFunc(s.addrs, func(addr netip.Addr) bool { return slices.Contains(addrs, addr) })
}

// lists reports whether a delegated server is a name server of the zone, under any name.
func (c *ChildZone) lists(s delegatedServer) bool {
	inZone, hasName := c.servers[s.name]
	hasOtherGlue := len(inZone) > 0 && len(s.addrs) > 0 && !s.hasAnyOf(inZone)
	if hasName && !hasOtherGlue {
		return true
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(c.serverSet.addrs)), s.hasAnyOf)
}

// lookUpServers returns the name servers of all delegations, sorted by name.
func (in *Inspector) lookUpServers(ctx context.Context, c *ChildZone, delegations []parent.Delegation) []delegatedServer {
	glue := map[string][]netip.Addr{}
	for _, d := range delegations {
		if d.Err != nil {
			continue
		}
		for name, addrs := range d.NS {
			if d.IsFromChild { // an answer need not include addresses
				addrs = c.servers[name]
			}
			glue[name] = append(glue[name], addrs...)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, destinationTimeout)
	defer cancel()

	servers := make([]delegatedServer, len(glue))
	slots := make(chan struct{}, maxResolvedServers)
	var all sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(glue)) {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			servers[i] = in.lookUpServer(ctx, c, name, glue[name])
		})
	}
	all.Wait()
	return servers
}

// lookUpServer finds the addresses at which resolvers query a delegated name server.
func (in *Inspector) lookUpServer(ctx context.Context, c *ChildZone, name string, glue []netip.Addr) delegatedServer {
	if dns.IsSubDomain(c.apex.String(), name) {
		return delegatedServer{name: name, addrs: glue}
	}

	// Unless the resolvers have found the parent zone, they may not know private names.
	known := slices.Concat(glue, c.serverSet.addrs[name])
	mayBePrivate := c.local != nil || len(c.parentServers) > 0
	if mayBePrivate && len(known) > 0 {
		return delegatedServer{name: name, addrs: known}
	}

	addrs, err := resolver.Servers(in.Resolvers()).LookUp(ctx, name)
	found := delegatedServer{name: name, addrs: addrs, err: err}
	hasNoAddress := err == nil && len(addrs) == 0
	switch {
	case len(glue) > 0 && !found.hasAnyOf(glue):
		return delegatedServer{name: name, addrs: glue, isDenied: err == nil}
	case hasNoAddress && len(known) > 0 && !in.deniesDomain(ctx, c.serverSet.homes[name]):
		return delegatedServer{name: name, addrs: known, isDenied: true}
	}
	return found
}

// deniesDomain reports whether a zone of the cluster does not exist for the resolver. The cluster keeps
// the addresses in a domain that has expired.
func (in *Inspector) deniesDomain(ctx context.Context, apex record.Name) bool {
	reply, err := resolver.Servers(in.Resolvers()).Ask(ctx, apex.String(), dns.TypeSOA)
	return err == nil && reply.Rcode == dns.RcodeNameError
}

// otherAddresses returns the addresses of delegated servers that are not those of nodes.
func otherAddresses(servers []delegatedServer, nodes []netip.Addr) (out []netip.Addr) {
	for _, s := range servers {
		for _, addr := range s.addrs {
			isUnicast := addr.IsGlobalUnicast() || addr.IsLoopback()
			if isUnicast && !slices.Contains(nodes, addr) && !slices.Contains(out, addr) {
				out = append(out, addr)
			}
		}
	}
	return out[:min(len(out), maxKeyQueries)]
}

// compareServedKeys returns the value of parent.Observation.Keys. One server without the keys suffices to
// make validation fail. Silent servers decide nothing.
func (in *Inspector) compareServedKeys(ctx context.Context, c *ChildZone, addrs []netip.Addr) string {
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()

	results := make([]string, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() { results[i] = in.compareKeysAt(ctx, c, netip.AddrPortFrom(addr, dnsPort)) })
	}
	all.Wait()

	for _, result := range []string{parent.KeysMissing, parent.KeysServed} {
		if slices.Contains(results, result) {
			return result
		}
	}
	return parent.KeysUnknown
}

// compareKeysAt is compareServedKeys for one server.
func (in *Inspector) compareKeysAt(ctx context.Context, c *ChildZone, server netip.AddrPort) string {
	queryKeys := parent.Keys
	if in.queryKeys != nil {
		queryKeys = in.queryKeys
	}

	served, _, err := queryKeys(ctx, c.apex, []netip.AddrPort{server})
	if err != nil || len(served)+len(c.signingKeys) == 0 {
		return parent.KeysUnknown
	}

	isServed := func(key []byte) bool { return record.HasRData(record.TypeDNSKEY, served, key) }
	if slices.ContainsFunc(c.signingKeys, isServed) {
		return parent.KeysServed
	}
	return parent.KeysMissing
}

// amend adds the destination to the check of the NS records.
func (d destination) amend(apex record.Name, ns *DelegationCheck) {
	if ns.Status == StatusError {
		return
	}

	status := StatusWarning
	var text string
	switch {
	case d.leads == parent.LeadsNowhere:
		status = StatusError
		text = fmt.Sprintf("no name server of the delegation (%s) has an address, so resolvers cannot find this zone; "+
			"check their address records, and that their domain is paid for", joinNames(d.names))
	case d.isBogus:
		status = StatusError
		text = fmt.Sprintf("validating resolvers reject the answers of the name servers (%s); check their addresses", joinNames(d.names))
	case d.leads == parent.LeadsUnknown:
		text = fmt.Sprintf("unconfirmed: cannot look up the addresses of the name servers (%s): %v", joinNames(d.names), d.lookupErr)
	case d.isDenied:
		text = fmt.Sprintf("unconfirmed: the resolver of this node does not return the known addresses of the name servers (%s); "+
			"that is harmless with split DNS, so check them from outside", joinNames(d.names))
	case d.leads == parent.LeadsToOthers:
		text = describeOtherServers(apex, d.names)
	case d.isHidden:
		text = "unconfirmed: the name servers of the parent zone also have this zone, so their responses do not show " +
			"the delegation; check that the parent zone has NS records for it"
	case d.keys != parent.KeysMissing:
		return
	}

	var parts []string
	if ns.Status != StatusOK {
		parts = append(parts, ns.Text)
	}
	if text != "" {
		parts = append(parts, text)
	}
	if d.keys == parent.KeysMissing {
		parts = append(parts, "the DNSKEY records of a delegated name server differ from those of this zone")
	}
	if d.keys == parent.KeysUnknown {
		parts = append(parts, "the keys are unconfirmed, since no delegated name server has shown any")
	}
	ns.Status = status
	ns.Text = strings.Join(parts, "; ")
}

// isUnconfirmed reports whether the delegation may or may not work. A hidden primary, for example,
// looks like a zone that is still with its previous provider.
func (d destination) isUnconfirmed() bool {
	mayLeadHere := d.leads == parent.LeadsUnknown || d.leads == parent.LeadsToOthers
	return d.isHidden || d.isDenied || mayLeadHere
}
