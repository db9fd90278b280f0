package endpoint

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"net/url"
	"strings"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/auth/oidc"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/alerts/webhook"
	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Options configures the HTTP interface of a node.
type Options struct {
	Admin         *admin.Server                                     // executes the requests
	Notify        func(ctx context.Context, apex record.Name) error // makes the leader notify the secondaries of a zone
	Settings      func() map[string]string                          // returns the settings of this node for the PowerDNS API; may be nil
	Rules         func(access.Reader) *access.Snapshot              // returns the access rules of a view
	QueryCounters func() map[string]uint64                          // returns query counters by their PowerDNS names; may be nil
	Plaintext     bool                                              // accept plain HTTP from other hosts: a reverse proxy terminates TLS
	Version       string

	Inspector *inspect.Inspector // provides statistics, lookups and the verification of delegations; may be nil

	// PlanHTTPS returns the changes for a request of `eider https`; in is nil to disable it. It may be nil.
	PlanHTTPS func(ctx context.Context, view store.Reader, in *client.HTTPSRequest) (HTTPSPlan, error)

	Alerts  AlertManager          // may be nil
	KeyUses func() map[string]int // returns the number of zone settings that use each TSIG key; may be nil

	IsZoneExpired func(zone uint32) bool // reports whether queries for a zone get SERVFAIL; may be nil
	// ZoneStates returns the observed states of zones; it may be nil.
	ZoneStates func(ctx context.Context, view store.Reader, zones []record.Zone) []monitor.ZoneStates
	// ZonesWithProblem returns all zones that have the problem with a code; it may be nil.
	ZonesWithProblem func(ctx context.Context, code string) ([]record.Name, error)

	External    func() string         // URL of the node behind a reverse proxy; nil or empty: browsers connect directly
	Proxies     func() []netip.Prefix // returns proxy_from; may be nil
	HTTPProxies func() []netip.Prefix // returns http_proxy_from; may be nil

	OpenID func() *oidc.Client // returns the OpenID provider; nil: none is configured
	Groups func() []string     // returns the groups of the OpenID provider that access rules may name; may be nil
	Log    *slog.Logger        // for failed sign-ins at the OpenID provider and refused DynDNS2 updates; may be nil
}

// AlertManager changes and tests the targets of alerts. Changes are attributed to the caller in the
// context. No result or error contains a URL.
type AlertManager interface {
	Targets(view access.Reader) []webhook.AlertTarget
	Add(ctx context.Context, in webhook.NewAlertTarget) (record.Result, error)
	Remove(ctx context.Context, which webhook.AlertSelection) (record.Result, error)
	Resume(ctx context.Context, which webhook.AlertSelection) (record.Result, error)
	Test(ctx context.Context, which webhook.AlertSelection) ([]webhook.AlertTestResult, error)
}

// HTTPSPlan has the changes of `eider https`.
type HTTPSPlan struct {
	Change  record.Change
	Cleanup record.Change // removes addresses; it is separate, so that no guard keeps the port open
	Result  client.HTTPSResult
}

// Env contains what all requests of a server share.
type Env struct {
	*Options
	edits *record.EditQueue
}

// NewEnv returns the Env of a server.
func NewEnv(o *Options) *Env {
	if o.Rules == nil {
		o.Rules = access.NewCache(access.NewSecret("")).At
	}
	return &Env{Options: o, edits: new(record.EditQueue)}
}

// IsExternalHost reports whether the Host header of a request names the external URL. It may lack
// the port: browsers omit the default one, and $host of nginx omits every port.
func (env *Env) IsExternalHost(host string) bool {
	if env.External == nil || env.External() == "" {
		return false
	}

	external, err := url.Parse(env.External())
	if err != nil {
		return false
	}

	defaultPort := "443"
	if external.Scheme == "http" {
		defaultPort = "80"
	}

	requested := url.URL{Host: host}
	portMatches := requested.Port() == "" || requested.Port() == cmp.Or(external.Port(), defaultPort)
	return portMatches && strings.EqualFold(requested.Hostname(), external.Hostname())
}
