package connect

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/usertext"
)

// This file selects the server to which ACME clients and external-dns send their updates: the one that
// the user names, a name that follows the working nodes, or else the address of one node.

const (
	dnsPort   = 53
	httpsPort = 443

	// certbot is the client whose plug-in takes only an address.
	certbot = "certbot"

	// certbot stores the commands as they are given, and renews in another directory.
	hooksUsage = "save the text as eider-hook.sh with mode 700, keep it there for renewals, install nsupdate, and run certbot with " +
		"`--manual --preferred-challenges dns --manual-auth-hook \"$PWD/eider-hook.sh add\" " +
		"--manual-cleanup-hook \"$PWD/eider-hook.sh delete\"`"
)

// endpoint is a host name or an IP address, with a port.
type endpoint struct {
	Host string
	Port uint16
}

func endpointOf(at netip.AddrPort) endpoint { return endpoint{at.Addr().String(), at.Port()} }

// String returns HOST:PORT, with brackets around an IPv6 address.
func (e endpoint) String() string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

// challenge is a name of a certificate, and the zone of its challenge record.
type challenge struct {
	Name, Zone string // see escape
}

// sendsUpdates reports whether the client uses DNS UPDATE.
func (r *request) sendsUpdates() bool {
	return r.Purpose == forCertificates || r.Purpose == forServices || r.Purpose == forRecords
}

// hostName matches the names that need no quotes in any configuration. The last label of a host name
// is not a number, so an invalid IPv4 address does not match.
var hostName = lazy.Regexp(`^([a-z0-9_][a-z0-9_-]{0,62}\.)*[a-z][a-z0-9-]{0,62}\.?$`)

// parseServer parses the options that select the server.
func (r *request) parseServer(in client.ConnectRequest) error {
	r.hasHooks = in.Hooks
	switch {
	case in.Hooks && r.ID != certbot:
		return invalid("hooks", "only certbot has hooks; omit --hooks")
	case in.Server == "":
		return nil
	case !r.sendsUpdates() && r.Purpose != forAddress:
		return invalid("server", "only ACME clients, external-dns, Terraform and routers take a server; omit --server")
	}

	r.server.Port = dnsPort
	if r.Purpose == forAddress {
		r.server.Port = httpsPort
	}
	if !r.server.parse(in.Server) {
		return invalid("server", "invalid server %.80q; for example dns.example.org, dns.example.org:5353 or [2001:db8::1]:53", in.Server)
	}

	if _, err := netip.ParseAddr(r.server.Host); err != nil && r.ID == certbot && !r.hasHooks {
		return invalid("server", "certbot's plug-in takes only an IP address; give one, or add --hooks")
	}
	return nil
}

// parse reads HOST, HOST:PORT or HOST@PORT, and reports whether it is valid. Without a port, e keeps its own.
func (e *endpoint) parse(text string) bool {
	const maxNameLength = 254 // in text, with the final dot

	host, port, err := usertext.SplitServer(strings.ToLower(text), e.Port)
	if err != nil {
		return false
	}

	e.Port = port
	e.Host = host
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Zone() == "" && !addr.IsUnspecified()
	}
	return len(host) <= maxNameLength && hostName().MatchString(host)
}

// findNodesName returns a name that follows the working nodes, for a client of a zone, or "".
//
// It does not take the MNAME of just any zone: the client may be unable to resolve that, and the
// writers of that zone could redirect it. A zone that contains a name server of the client's zone
// has that power anyway.
func findNodesName(view store.Reader, apex record.Name) record.Name {
	zone, _ := view.ZoneOf(apex)
	candidates := []record.Name{mnameOf(view, zone), monitor.HTTPSName(view)}
	for _, server := range operator.ReadRRset(view, zone, zone.Apex, record.TypeNS).Data {
		if home, ok := view.ZoneOf(record.Name(server)); ok {
			candidates = append(candidates, mnameOf(view, home))
		}
	}

	for _, name := range candidates {
		if name != "" && hostName().MatchString(escape(name.Lower())) && monitor.FollowsNodes(view, name) {
			return name.Lower()
		}
	}
	return ""
}

// mnameOf returns the MNAME of a zone, or "".
func mnameOf(view store.Reader, zone record.Zone) (mname record.Name) {
	for _, soa := range operator.ReadRRset(view, zone, zone.Apex, record.TypeSOA).Data {
		mname, _, _ = record.NameFromWire(soa)
	}
	return mname
}

// sharedPort returns a port at which all of the addresses answer, preferably 53.
func sharedPort(servers []netip.AddrPort) (port uint16, ok bool) {
	ports := []uint16{dnsPort}
	for _, at := range servers {
		ports = append(ports, at.Port())
	}

	for _, port := range ports {
		lacksPort := func(at netip.AddrPort) bool { return !slices.Contains(servers, netip.AddrPortFrom(at.Addr(), port)) }
		if !slices.ContainsFunc(servers, lacksPort) {
			return port, true
		}
	}
	return 0, false
}

// completeForUpdates selects the server of a client that sends updates, and returns the name of its
// template and its usage. rules has the rule of each name of the request.
func (c *configuration) completeForUpdates(r *request, rules []access.Rule, nodesName record.Name) (template, usage string) {
	advice := c.selectServer(r, rules[0].Zone, nodesName)
	if !r.hasHooks {
		return r.ID, r.usage + advice
	}

	for i, name := range r.names {
		c.Challenges = append(c.Challenges, challenge{Name: escape(name), Zone: escape(rules[i].Zone)})
	}
	return "certbot hooks", hooksUsage
}

// selectServer sets c.Server unless the user has named it, and returns what to append to the usage.
func (c *configuration) selectServer(r *request, zone, nodesName record.Name) (advice string) {
	if c.Server.Host != "" {
		return ""
	}

	port, isShared := sharedPort(c.Servers)
	takesName := r.ID != certbot || r.hasHooks
	if takesName && isShared && nodesName != "" {
		c.Server = endpoint{escape(nodesName), port}
		return fmt.Sprintf(". The client must be able to resolve %s, which has the addresses of the working nodes", c.Server.Host)
	}

	c.Server = endpointOf(c.Servers[0])
	c.IsOneNode = true
	advice = fmt.Sprintf(". The client fails if the node at %s dies, or if that address changes, as that of a pod does; ", c.Server.Host)
	switch {
	case !takesName:
		return advice + "with --hooks, certbot tries all nodes"
	case !isShared:
		return advice + "a name for all nodes needs a DNS port that they share, or name a load balancer with --server"
	}

	apex := strings.TrimSuffix(zone.String(), ".")
	return advice + fmt.Sprintf("to give it a name for the working nodes, run `%s` and repeat this command, or use --server",
		suggest.Command("eider zone mname %v %v --follow-nodes", apex, "update."+apex))
}

// HookServers returns the servers that the hooks of certbot try, in order. The addresses of the nodes come
// after their common name, since that name can point to a failed node for a minute.
func (c *configuration) HookServers() (all []endpoint) {
	if !c.IsOneNode {
		all = append(all, c.Server)
	}
	for _, at := range c.Servers {
		all = append(all, endpointOf(at))
	}
	return all
}
