package endpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net/netip"
	"net/url"
	"strings"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/inspect"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/oidc"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Backend executes the requests. It is an *admin.Server, except in tests. The interface is part of
// a release and gets no further methods: newer routes call the *admin.Server directly, and respond
// with 404 for any other Backend.
type Backend interface {
	// Redeem returns the caller that a token authenticates.
	Redeem(text, from string) (operator.Caller, error)
	SignIn(ctx context.Context, in accounts.SignIn, from string) (accounts.SignedIn, error)
	// Resume returns the caller of an existing browser session.
	Resume(session, from string) (accounts.SignedIn, error)
	// View returns a snapshot of the store; if confirmed, it has all acknowledged changes.
	View(ctx context.Context) (view operator.Reader, confirmed bool, err error)
	// Here returns a snapshot of this node's data, or nil if there is none yet.
	Here() operator.Reader
	// Do proposes a change and waits for its result.
	Do(ctx context.Context, who operator.Caller, c record.Change) (record.Result, error)
	// DoWhole applies a change that needs too many signatures by loading the resulting zone.
	DoWhole(ctx context.Context, who operator.Caller, c record.Change, res record.Result) (record.Result, error)
	// PreviewChange previews a change without applying it.
	PreviewChange(view operator.Reader, who operator.Caller, c record.Change) (record.Result, []history.ChangeEntry, error)
	// Different returns the differences that an applied change caused.
	Different(res record.Result) []history.ChangeEntry
	// Preview starts a preview of several changes.
	Preview(view operator.Reader, who operator.Caller) (*admin.Preview, error)
	// As returns a Proposer that proposes changes as a caller.
	As(who operator.Caller) operator.Proposer
	// ZoneLine returns the entry of a zone in the zone list.
	ZoneLine(view operator.Reader, z record.Zone) admin.ZoneLine
	Refresh(ctx context.Context, apex record.Name) error
	Keys() ([]access.KeyInfo, error)
	Key(ctx context.Context, who operator.Caller, name record.Name) (client.Key, error)
	AddKey(ctx context.Context, who operator.Caller, k client.Key) (client.Key, error)
	ReplaceKey(ctx context.Context, who operator.Caller, k client.Key) (client.Key, error)
	RemoveKey(ctx context.Context, who operator.Caller, name record.Name) error
	// Served waits until all reachable nodes have applied an index.
	Served(ctx context.Context, index uint64) (serving, behind []string)
	Status() monitor.NodeStatus
	Cluster(ctx context.Context) monitor.ClusterStatus
	// Now is like Here, but returns an error if there is no data yet.
	Now() (operator.Reader, error)
	// Applied waits until this node has applied an index.
	Applied(ctx context.Context, index uint64) error
	Members(ctx context.Context) (admin.MemberList, error)
	// ActOnMembers runs a membership operation, such as join or remove.
	ActOnMembers(ctx context.Context, who operator.Caller, act string, q url.Values) (client.MemberResult, error)

	// Changes of tokens, users and access rules are attributed to the caller in the context
	// (operator.WithCaller).
	Operator(conn *tls.ConnectionState, from string) (operator.Caller, error) // verifies a client certificate
	Rules() ([]access.Rule, error)
	AddRule(ctx context.Context, rule access.Rule) (id int, res record.Result, err error)
	RemoveRule(ctx context.Context, id int) (record.Result, error)
	Tokens() ([]tokens.Token, error)
	AddToken(ctx context.Context, in accounts.NewToken) (accounts.NewToken, error)
	RemoveToken(ctx context.Context, name string) (record.Result, error)
	People() ([]tokens.User, error)
	AddPerson(ctx context.Context, name string, role tokens.Role) (accounts.NewUser, error)
	ResetPerson(ctx context.Context, name string) (accounts.NewUser, error)
	RemovePerson(ctx context.Context, name string) (record.Result, error)
}

// Options configures the HTTP interface of a node.
type Options struct {
	Door      Backend                                           // executes the requests
	Notify    func(ctx context.Context, apex record.Name) error // makes the leader notify the secondaries of a zone
	Settings  func() map[string]string                          // returns the settings of this node for the PowerDNS API; may be nil
	Rules     func(access.Reader) *access.Snapshot              // returns the access rules of a view
	Figures   func() map[string]uint64                          // returns query counters by their PowerDNS names; may be nil
	Plaintext bool                                              // accept plain HTTP from other hosts: a reverse proxy terminates TLS
	Version   string

	Inspector *inspect.Inspector // provides statistics, lookups and the verification of delegations; may be nil

	// PlanHTTPS returns the changes for a request of `eider https`; in is nil to disable it. It may be nil.
	PlanHTTPS func(ctx context.Context, view operator.Reader, in *client.HTTPSRequest) (HTTPSPlan, error)

	Alerts  AlertManager          // may be nil
	KeyUses func() map[string]int // returns the number of zone settings that use each TSIG key; may be nil

	IsZoneExpired func(zone uint32) bool // reports whether queries for a zone get SERVFAIL; may be nil
	// ZoneStates returns the observed states of zones; it may be nil.
	ZoneStates func(ctx context.Context, view operator.Reader, zones []record.Zone) []monitor.ZoneStates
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
	Targets(view access.Reader) []client.AlertTarget
	Add(ctx context.Context, in client.NewAlertTarget) (record.Result, error)
	Remove(ctx context.Context, which client.AlertSelection) (record.Result, error)
	Resume(ctx context.Context, which client.AlertSelection) (record.Result, error)
	Test(ctx context.Context, which client.AlertSelection) ([]client.AlertTestResult, error)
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
	Backend Backend
	Admin   *admin.Server // the server that Backend is or embeds; nil if there is none

	edits *record.EditQueue
}

// NewEnv returns the Env of a server.
func NewEnv(o *Options) *Env {
	if o.Rules == nil {
		o.Rules = access.NewCache(access.NewSecret("")).At
	}
	env := &Env{Options: o, Backend: o.Door, edits: new(record.EditQueue)}
	if backend, ok := o.Door.(interface{ AdminServer() *admin.Server }); ok {
		env.Admin = backend.AdminServer()
	}
	return env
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
