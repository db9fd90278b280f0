package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"

	"github.com/eider-dns/eider/cluster/api"
	"github.com/eider-dns/eider/cluster/api/metrics"
	"github.com/eider-dns/eider/nameserver/server"
)

// newAPI returns the HTTP API for http_loc, parts of which are also available at the admin socket
// and operator_loc.
func (n *Node) newAPI() *api.Server {
	return api.New(api.Options{
		Admin: n.admin, Plaintext: n.settings.Config.HTTPPlaintext, Version: n.settings.Version,
		External: func() string { return n.activeConfig().node.ExternalURL },
		Proxies:  func() []netip.Prefix { return n.activeConfig().node.ProxyFrom },
		OpenID:   n.openID.Load, Groups: n.openIDRuleGroups, Log: n.log, Inspector: n.inspector,
		Rules: n.access.At, Notify: n.raft.notifySecondaries, Settings: n.configValues, QueryCounters: n.reporter.powerDNSStats,
		PlanHTTPS:     n.https.Plan,
		Alerts:        n.alerts,
		HTTPProxies:   func() []netip.Prefix { return n.activeConfig().node.HTTPProxyFrom },
		KeyUses:       n.countKeyUses,
		IsZoneExpired: n.dns.IsZoneExpired,
		ZoneStates:    n.reporter.zoneStates,

		ZonesWithProblem: n.reporter.zonesWithProblem,
	})
}

// listenDynDNS opens dyndns_loc, if it is set, with the TLS configuration of http_loc.
func (n *Node) listenDynDNS(s *api.Server) (err error) {
	if n.settings.Node.DynDNSLoc == "" {
		return nil
	}
	listen := func(address string) (*metrics.Listener, error) {
		return metrics.ListenFor(address, s.DynDNS(), n.metricsSecurity(), n.log)
	}
	if err = n.http.bind(n.names, "dyndns_loc", n.settings.Node.DynDNSLoc, listen); err != nil {
		return fmt.Errorf("dyndns_loc: %w", err)
	}
	return nil
}

// httpHandlers returns the handlers of http_loc that authenticate clients themselves, by path.
func (n *Node) httpHandlers(s *api.Server, sources metrics.Sources) map[string]http.Handler {
	direct := n.metricsSecurity().Wrap(metrics.Handler(sources, n.reporter.readinessForBalancers))
	monitoring := s.SplitForwarded(direct, n.publicMonitoring(sources))

	out := map[string]http.Handler{"/metrics": monitoring, "/ready": monitoring}
	for _, path := range api.Prefixes {
		out[path] = s
	}
	return out
}

// publicMonitoring returns the handler of /metrics, /health and /ready for clients from anywhere.
// The metrics require a token, and /ready shows no details.
func (n *Node) publicMonitoring(sources metrics.Sources) http.Handler {
	ready := func() ([]string, error) {
		if _, err := n.reporter.readinessForBalancers(); err != nil {
			return nil, errors.New("see `eider cluster health`")
		}
		return nil, nil
	}

	handler := sync.OnceValue(func() http.Handler {
		return (&metrics.Security{Allow: n.admin.AuthorizeMetrics}).Wrap(metrics.Handler(sources, ready))
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handler().ServeHTTP(w, r) })
}

// configValues returns the settings that do not refer to files or other nodes, as strings.
func (n *Node) configValues() map[string]string {
	out := map[string]string{"version-string": "eider " + n.settings.Version, "server-id": n.settings.Node.ID}

	b, err := json.Marshal(n.activeConfig().config)
	var groups struct{ Limits, Timeouts map[string]any }
	if err != nil || json.Unmarshal(b, &groups) != nil {
		return out
	}

	for name, group := range map[string]map[string]any{"limits.": groups.Limits, "timeouts.": groups.Timeouts} {
		for key, value := range group {
			text, err := json.Marshal(value)
			if err == nil {
				out[name+key] = strings.Trim(string(text), `"`)
			}
		}
	}
	return out
}

// powerDNSStats returns query statistics with the names that PowerDNS uses. A query is counted
// after its response; latency is the mean in microseconds.
func (sr *statusReporter) powerDNSStats() map[string]uint64 {
	st := sr.dns.Stats()
	out := map[string]uint64{"udp-queries": 0, "tcp-queries": 0, "servfail-packets": 0, "dnsupdate-queries": st.Updates, "latency": 0}
	for _, r := range st.Replies {
		if r.Transport == server.UDP {
			out["udp-queries"] += r.Count
		} else {
			out["tcp-queries"] += r.Count
		}
		if r.Rcode == "SERVFAIL" {
			out["servfail-packets"] += r.Count
		}
	}

	out["udp-answers"] = out["udp-queries"]
	out["tcp-answers"] = out["tcp-queries"]

	var sampled, sum uint64
	for i, count := range st.Latency {
		sampled += count
		sum += count << i * 3 / 4 // bucket i ends at 2^i microseconds and starts at half of that; this is its middle
	}
	if sampled > 0 {
		out["latency"] = sum / sampled
	}
	return out
}
