package connect

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"text/template"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

//go:embed configurations.tmpl
var templates string

// configuration is the input of a template. No value contains quotes, white space or comment signs.
type configuration struct {
	Credential, Secret string
	Name, Zone         string           // see escape
	Servers            []netip.AddrPort // the best one first
	URL                *url.URL         // of DynDNS2
	IsPrimary          bool             // zones of the cluster follow the secondary
	Restriction        *restriction     // for the secondary of a private zone; nil otherwise

	Server     endpoint    // for a client that sends its updates to one host
	IsOneNode  bool        // Server is the first of Servers
	Challenges []challenge // for the hooks of certbot
}

// format returns the text of a client; client is the name of a template in configurations.tmpl.
func (c *configuration) format(client string) (string, error) {
	var text strings.Builder
	t, err := template.New("").Parse(templates)
	if err == nil {
		err = t.ExecuteTemplate(&text, client, c)
	}
	return text.String(), err
}

// escape returns a name without the final dot, with \DDD for all but lower-case letters, digits, '-', '_'
// and '*'. The root is ".".
func escape(name record.Name) string {
	var labels []string
	for ; name != record.Root; name = name.Parent() {
		var label []byte
		for _, b := range []byte(name[1 : 1+name[0]]) { // in wire format, the first byte is the length of the label
			if strings.IndexByte("abcdefghijklmnopqrstuvwxyz0123456789-_*", b) >= 0 {
				label = append(label, b)
			} else {
				label = fmt.Appendf(label, `\%03d`, b)
			}
		}
		labels = append(labels, string(label))
	}
	return cmp.Or(strings.Join(labels, "."), ".")
}

// locate sets the addresses at which the client reaches the cluster: URL for a token, and Server or Servers
// for a key. It returns the status of the nodes if it has needed that, as it does for a secondary.
func (c *configuration) locate(ctx context.Context, s *admin.Server, r *request) (nodes []monitor.NodeStatus, err error) {
	switch {
	case r.server.Host != "" && r.kind == kindToken:
		c.URL = &url.URL{Scheme: "https", Host: strings.TrimSuffix(r.server.String(), ":443")}
	case r.server.Host != "":
		c.Server = r.server
	case r.kind == kindKey:
		nodes = s.Cluster(ctx).Nodes
		c.Servers, err = servers(nodes, r.secondary.Addr())
	case r.kind == kindToken:
		nodes = s.Cluster(ctx).Nodes
		c.URL, err = dynDNSURL(ctx, nodes)
	}
	return nodes, err
}

// servers returns the public addresses of the nodes; for a secondary, those of its address family. Most
// clients take one address, so reachable nodes and IPv4 come first.
func servers(nodes []monitor.NodeStatus, secondary netip.Addr) ([]netip.AddrPort, error) {
	var ipv4, ipv6, unreachable []netip.AddrPort
	for i := range nodes {
		for _, at := range nodes[i].ClientAddrs() {
			switch {
			case slices.Contains(slices.Concat(ipv4, ipv6, unreachable), at): // skip a duplicate
			case secondary.IsValid() && secondary.Is4() != at.Addr().Is4(): // skip the other family
			case nodes[i].Role == monitor.RoleUnreachable:
				unreachable = append(unreachable, at)
			case at.Addr().Is4():
				ipv4 = append(ipv4, at)
			default:
				ipv6 = append(ipv6, at)
			}
		}
	}

	advice := `set "public_addrs" in the configuration of the nodes`
	if slices.ContainsFunc(nodes, func(n monitor.NodeStatus) bool { return n.HasOnlyPodAddress }) {
		advice = monitor.PodAddressAdvice
		if !secondary.IsValid() {
			advice += ", or name a Service with --server"
		}
	}

	switch all := slices.Concat(ipv4, ipv6, unreachable); {
	case len(all) > 0:
		return all, nil
	case secondary.IsValid() && slices.ContainsFunc(nodes, func(n monitor.NodeStatus) bool { return len(n.ClientAddrs()) > 0 }):
		return nil, invalid("address", "no node has a public address of the same family as %v; use another address, or %s",
			secondary, advice)
	default:
		return nil, errors.New("no node has a public address; " + advice)
	}
}

// dynDNSURL returns the first address other than loopback at which a node serves DynDNS2 with HTTPS. It
// warns the caller of ctx if the certificate is from the CA of the cluster.
func dynDNSURL(ctx context.Context, nodes []monitor.NodeStatus) (*url.URL, error) {
	for i := range nodes {
		n := &nodes[i]
		u, err := url.Parse(cmp.Or(n.HTTPS.URL, n.DynDNS, n.Web))
		if err != nil || u.Scheme != "https" {
			continue
		}
		if addr, _ := netip.ParseAddr(u.Hostname()); addr.IsLoopback() || u.Hostname() == "localhost" {
			continue
		}

		if n.HTTPS.ClusterCA {
			operator.Warn(ctx, "the certificate of "+u.Host+" is from the CA of the cluster; the router must trust its ca.pem")
		}
		return u, nil
	}
	return nil, errors.New("a router needs HTTPS, which no node serves to other hosts; " +
		"run this on a node first, with a name in one of your zones: `eider https enable NAME --agree-terms`")
}
