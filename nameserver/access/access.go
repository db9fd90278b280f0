// Package access controls the access of clients, by TSIG keys and access rules.
//
// It defines their format in the replicated settings, encrypts the secrets of keys, and has a
// single function that decides for all transports and operations (Snapshot.Allows). Without a
// matching rule, an operation is denied. Readers use an immutable Snapshot, which is replaced when
// the settings change.
//
// It must not depend on sockets, DNS messages or the consensus of the cluster.
package access

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
)

// Reader reads cluster settings from one snapshot of the store.
type Reader interface {
	Setting(id record.Setting) []byte
}

// Operation is an operation that a rule can allow.
type Operation uint8

// The operations. Add one only together with the code that checks it: otherwise a rule would have
// no effect.
const (
	Update   Operation = 1 << iota // DNS UPDATE (RFC 2136)
	Transfer                       // AXFR and IXFR (RFC 5936, RFC 1995)
	Notify                         // NOTIFY (RFC 1996)
	// Query is any other query. By default it is allowed for all clients; once a zone has a rule
	// for queries, only for the clients that its rules specify.
	Query
)

var operations = [...]struct {
	op   Operation
	name string
}{{Update, "update"}, {Transfer, "transfer"}, {Notify, "notify"}, {Query, "query"}}

// ParseOperation parses the name of an operation.
func ParseOperation(s string) (Operation, error) {
	for _, o := range operations {
		if s == o.name {
			return o.op, nil
		}
	}
	return 0, fmt.Errorf("unknown operation %q; valid operations: update, transfer, notify, query", s)
}

// Names returns the names of the operations in o.
func (o Operation) Names() (names []string) {
	for _, k := range operations {
		if o&k.op != 0 {
			names = append(names, k.name)
		}
	}
	return names
}

// Transport is the transport protocol of a message.
type Transport uint8

// The transports.
const (
	UDP Transport = iota
	TCP
	TLS   // DNS over TLS (RFC 7858)
	QUIC  // DNS over QUIC (RFC 9250)
	HTTPS // DNS over HTTPS (RFC 8484)
)

func (t Transport) String() string { return [...]string{"udp", "tcp", "tls", "quic", "https"}[t] }

// Encrypted reports whether the transport is encrypted. QUIC and HTTPS use TLS.
func (t Transport) Encrypted() bool { return t >= TLS }

// Pads reports whether a response with an OPT record is padded: always over QUIC (RFC 9250 section
// 5.4), over TLS and HTTPS if the query was padded (RFC 8467 section 4), and never in plain text
// (RFC 7830 section 6).
func (t Transport) Pads(queryPadded bool) bool { return t == QUIC || (queryPadded && t.Encrypted()) }

// Client describes a client: its address, its verified TSIG key, its login over HTTP, and whether
// the connection is encrypted.
type Client struct {
	From netip.Addr
	Key  record.Name // lower case; empty: not signed
	// Token is the name of the API token that was used over HTTP. Only rules with that token apply.
	Token string
	// User is the user who is logged in to the web interface, and Groups are the user's groups
	// according to the identity provider. Only rules for that user or one of the groups apply.
	User   string
	Groups []string
	TLS    bool // the connection is encrypted (Transport.Encrypted)
	// Principal is the client that signed the message with GSS-TSIG, in its canonical form.
	Principal Principal
	// View is the view that the client updates ([Snapshot.ClientViewToUpdate]). Only rules with that view allow
	// updates, so a rule with a view never allows a change of the default records.
	View string
}

// Snapshot contains all keys and rules at one point in time. It is immutable.
type Snapshot struct {
	counter           []byte // value of record.SettingAccess
	createdAt         time.Time
	keys              map[record.Name]*tsig.Key
	undecryptableKeys map[record.Name]struct{} // keys that this node cannot decrypt
	list              []*Rule                  // in the order of their IDs
	dormant           []*Rule                  // the stored form of the rules that have dormant zones
	rules             map[record.Name]*ruleSet // by apex in lower case
	queryRules        map[string]*ruleSet      // rules for queries, by apex key
	hasMemberRules    bool                     // at least one rule has Rule.Members
	hasOwnRules       bool                     // at least one rule has Rule.Own

	indexOnce sync.Once
	indexed   *ruleSet // see all
}

// all returns the set of the rules of all zones. The first call builds it, so the query path must not
// use it.
func (s *Snapshot) all() *ruleSet {
	s.indexOnce.Do(func() { s.indexed = newRuleSet(s.list, func(*Rule) bool { return true }) })
	return s.indexed
}

// Key returns the key with this name in lower case. If the key exists, but this node cannot decrypt
// it, key is nil and undecryptable is true.
func (s *Snapshot) Key(name record.Name) (key *tsig.Key, undecryptable bool) {
	_, undecryptable = s.undecryptableKeys[name]
	return s.keys[name], undecryptable
}

// UndecryptableKeys returns the number of keys that this node cannot decrypt.
func (s *Snapshot) UndecryptableKeys() int { return len(s.undecryptableKeys) }

// Precondition returns a precondition that is met as long as the keys and rules are those of s.
// Otherwise the change is refused with record.CauseSetting.
func (s *Snapshot) Precondition() record.Precondition {
	return record.SettingIs(record.SettingAccess, s.counter)
}

// Allows decides whether a client may perform op on the RRset owner/t of a zone; type 0 means all
// types of owner. Without an owner, it reports whether any rule applies to the client in this zone.
// All access checks except those of queries use this function.
func (s *Snapshot) Allows(client Client, op Operation, zone, owner record.Name, t record.Type) bool {
	return s.anyRule(&client, zone, func(r *Rule) bool {
		if !r.allowsClient(client, op) {
			return false
		}
		if owner == "" {
			return r.appliesTo(client, zone)
		}
		return r.coversRRset(client, owner, t)
	})
}

// anyRule is ruleSet.any for the rules of a zone, followed by those for every zone.
func (s *Snapshot) anyRule(client *Client, zone record.Name, matches func(*Rule) bool) bool {
	return s.rules[zone.Lower()].any(client, matches) || s.rules[EveryZone].any(client, matches)
}

// rulesOf returns the rules of a zone, followed by those for every zone.
func (s *Snapshot) rulesOf(zone record.Name) []*Rule {
	return slices.Concat(s.rules[zone.Lower()].list(), s.rules[EveryZone].list())
}

// ClientViewFor returns the DNS view (split horizon) whose records a client gets by a zone transfer;
// empty for the default records.
func (s *Snapshot) ClientViewFor(client Client, zone record.Name) string {
	selectsView := func(r *Rule) bool { return r.selectsView(client, zone) }
	for _, apex := range [...]record.Name{zone.Lower(), EveryZone} {
		if rules := s.rules[apex].matching(&client, selectsView); len(rules) > 0 {
			return rules[0].View
		}
	}
	return ""
}

// MissingClientView returns a view that does not exist, although a rule for the client's transfers of a zone names
// it; empty if there is none. Such a client gets no transfer, since other records may be those that the view hides.
func (s *Snapshot) MissingClientView(client Client, state Reader, zone record.Name) (name string) {
	s.anyRule(&client, zone, func(r *Rule) bool {
		if r.selectsView(client, zone) && !hasClientView(state, r.View) {
			name = r.View
		}
		return name != ""
	})
	return name
}

// selectsView reports whether the rule names a view for a client's transfers of one of its zones.
func (r *Rule) selectsView(client Client, zone record.Name) bool {
	return r.View != "" && r.allowsClient(client, Transfer) && r.appliesToZone(zone)
}

func hasClientView(state Reader, name string) bool {
	for i := range record.Setting(record.MaxViews) {
		if view, ok := record.DecodeClientView(state.Setting(record.SettingView + i)); ok && view.Name == name {
			return true
		}
	}
	return false
}

// RulesAllowing returns the rules that allow op for the default RRset owner/t in a zone.
func (s *Snapshot) RulesAllowing(op Operation, zone, owner record.Name, t record.Type) (out []Rule) {
	for _, r := range s.rulesOf(zone) {
		if r.Allow&op == 0 || (op == Update && r.UpdatesView()) {
			continue
		}

		client := Client{Key: r.Key, Token: r.Token}
		if r.Token == AnyToken {
			client.Token = owner.String()
		}

		if r.coversRRset(client, owner, t) || (r.isMachineSelf() && r.coversMachineAt(owner, t)) {
			out = append(out, *r)
		}
	}
	return out
}

// Rules returns all rules in the order of their IDs. The caller must not modify them.
func (s *Snapshot) Rules() []*Rule { return s.list }

// RulesNaming returns the rules that name a zone and allow op, in the order of their IDs. They do not
// include those for every zone.
func (s *Snapshot) RulesNaming(zone record.Name, op Operation) (out []Rule) {
	for _, r := range s.rules[zone.Lower()].list() {
		if r.Allow&op != 0 {
			out = append(out, *r)
		}
	}
	return out
}

// RulesSharingZone returns the rules that have a zone in common with r, in the order of their IDs. A rule
// for every zone has one in common with all others. The caller must not modify the result.
func (s *Snapshot) RulesSharingZone(r *Rule) []*Rule {
	if r.Zone == EveryZone {
		return s.list
	}

	isShared := map[*Rule]bool{}
	var shared []*Rule
	for _, zone := range append([]record.Name{EveryZone}, r.Apexes()...) {
		for _, other := range s.rules[zone.Lower()].list() {
			if !isShared[other] {
				isShared[other] = true
				shared = append(shared, other)
			}
		}
	}
	slices.SortStableFunc(shared, func(a, b *Rule) int { return a.ID - b.ID })
	return shared
}

// SinglesOut reports whether a rule applies to a zone, but not to all others: it names the zone, or it is
// for every zone, but limited to names in this one.
func (s *Snapshot) SinglesOut(zone record.Name) bool {
	isLimitedToZone := func(r *Rule) bool { return r.Name != "" && r.Match != MatchLabel && r.appliesToZone(zone) }
	return s.rules[zone.Lower()] != nil || slices.ContainsFunc(s.rules[EveryZone].list(), isLimitedToZone)
}

// RulesFor returns the rules that allow op for a client, in the order of their IDs.
func (s *Snapshot) RulesFor(client Client, op Operation) (out []Rule) {
	for _, r := range s.all().matching(&client, func(r *Rule) bool { return r.allowsClient(client, op) }) {
		out = append(out, *r)
	}
	return out
}

// ErrUndecryptableKey is returned if a message is signed with a key of the cluster that this node
// cannot decrypt.
var ErrUndecryptableKey = errors.New("this node cannot decrypt the TSIG key because the cluster's secret is missing")

// Verify determines the client that sent msg. sig is nil if the message is not signed, and sig.Good
// is false if the signature is invalid; end is the length of the message without its TSIG record.
// An error wraps ErrUndecryptableKey or tsig.ErrFormat.
func (s *Snapshot) Verify(msg []byte, from netip.Addr, now time.Time) (client Client, sig *tsig.Request, end int, err error) {
	return s.verifyWithContexts(msg, from, nil, now)
}

// verifyWithContexts is like Verify, and also accepts GSS-TSIG unless findContext is nil. The client of
// such a message has the rights of an unsigned one.
func (s *Snapshot) verifyWithContexts(msg []byte, from netip.Addr, findContext tsig.ContextFunc, now time.Time) (
	client Client, sig *tsig.Request, end int, err error,
) {
	client.From = from.Unmap()
	undecryptable := false
	sig, end, err = tsig.VerifyWithContexts(msg, func(name record.Name) (key *tsig.Key) {
		key, undecryptable = s.Key(name)
		return key
	}, findContext, now)

	switch {
	case err != nil || sig == nil:
		return client, nil, len(msg), err
	case undecryptable && !sig.Good():
		return client, nil, len(msg), fmt.Errorf("%w: %v", ErrUndecryptableKey, sig.KeyName())
	case sig.Good() && sig.Key != nil:
		client.Key = sig.Key.Name
	}
	return client, sig, end, nil
}

// Match defines how the owner of a rule is compared.
type Match string

// The kinds of comparison, most of them named as in BIND's update-policy.
const (
	MatchAny      Match = ""         // all owners in the zone
	MatchExact    Match = "exact"    // only this name
	MatchSubtree  Match = "subtree"  // this name and its subdomains
	MatchWildcard Match = "wildcard" // all subdomains; the owner is stored without "*."
	MatchSelf     Match = "self"     // the name of the key, token or machine
	MatchLabel    Match = "label"    // all names with this first label; the owner is a name of that one label
)

// EveryZone is the zone of a rule that applies to all zones, including future ones; it is written "*".
const EveryZone record.Name = "\x01*\x00"

// Rule allows operations. If it has Prefixes and also a Key, Token, user, Group, Principal or
// Realm, both must match.
type Rule struct {
	ID       int            // slot number, counted from 1
	Zone     record.Name    // apex, or EveryZone; empty if the rule has Zones
	Zones    []record.Name  // apexes, if there are several; the rule acts like one rule for each
	Key      record.Name    // empty: signature not required
	Token    string         // API token of role rules, or AnyToken; a rule without token, user and group applies to DNS messages
	User     string         // user of role rules
	Group    string         // group of users, according to the identity provider
	Prefixes []netip.Prefix // empty: all addresses
	TLS      bool           // only encrypted connections: TLS, QUIC or HTTPS
	Hidden   bool           // clients without access get responses from the parent zone
	View     string         // transfers contain the zone as clients of this view see it, and updates change its records
	Own      bool           // the client can only change and transfer its own records (Snapshot.Writer)
	Shared   bool           // with Own: it may add records next to those of others
	Expires  time.Duration  // with Own: the default and maximum lease of its records, in whole seconds; 0: none
	Allow    Operation
	Match    Match
	Name     record.Name
	Types    []record.Type // empty: all types except POOL and ALIAS, which make nodes connect to other addresses

	Principal Principal // Kerberos client or pattern, in its canonical form
	Realm     string    // all Kerberos clients of this realm
	// ReplacePTR lets a machine replace the PTR records of the address from which it connects,
	// regardless of their owner.
	ReplacePTR bool
	// Narrow lets a token read only the name of the rule instead of the zone (Snapshot.NarrowNames).
	Narrow bool

	// Members extends a rule for transfers of catalogs to the zones that they list.
	Members bool

	// ExceptKeys are keys, in lower case, to whose messages a rule with only Prefixes does not apply.
	ExceptKeys []record.Name

	// Dormant are the deleted zones of the rule, for which it allows nothing but queries. Only the state
	// machine adds one. The rules of a Snapshot have none.
	Dormant []record.Name
}

// MaxRuleList is the maximum number of prefixes of a rule, and also of types.
const MaxRuleList = 64

// MaxGroup is the maximum length of a group name in bytes.
const MaxGroup = 255

// Check returns an error if the rule is invalid.
func (r *Rule) Check() error {
	if err := r.checkZones(); err != nil {
		return inMember("zone", err)
	}

	isPlainTransfer := r.Allow == Transfer && !r.Own && r.View == ""
	mayUpdateView := r.Zone != EveryZone && !r.OverHTTP() && !r.UsesKerberos()
	updatesOwnRecords := r.Own && r.Allow&Update != 0
	hasNamedClient := r.Key != "" || r.Token != "" || r.UsesKerberos()

	switch {
	case r.Zone == EveryZone && r.Allow&Query != 0:
		return fmt.Errorf("a rule for queries must name its zones; " +
			"to restrict queries for all zones, run `eider config set query_acl.allow=PREFIXES`")
	case r.principalCount() > 1:
		return fmt.Errorf("a rule can only have one of key, token, user, group, principal and realm; add another rule for the others")
	case r.OverHTTP() && r.Allow != Update:
		return fmt.Errorf("a rule for a token, user or group can only allow updates over HTTP; use --allow update")
	case r.principalCount() == 0 && len(r.Prefixes) == 0:
		return fmt.Errorf("a rule needs a key, a prefix, a token, a user, a group, a principal or a realm; " +
			"to allow all clients, use --prefix 0.0.0.0/0 and --prefix ::/0")
	case r.View != "" && (r.Allow&^(Update|Transfer) != 0 || !record.ValidViewName(r.View)):
		return fmt.Errorf("invalid view, or not a rule for transfers or updates; for example --allow transfer --view office")
	case r.UpdatesView() && !mayUpdateView:
		return fmt.Errorf("a rule for updates into a view must name its zones, and a key or prefixes; " +
			"for example --zone example.com --key dhcp --allow update --view office")
	case r.Members && (!isPlainTransfer || r.Zone == EveryZone):
		return fmt.Errorf("a rule with --members names catalogs and only allows transfers, without --own and --view; " +
			"for example --zone catalog.invalid --members --allow transfer")
	case len(r.Allow.Names()) == 0:
		return inMember("allow", fmt.Errorf("the rule allows no operation; specify one, for example --allow update,transfer"))
	case r.Allow&Update == 0 && (r.Match != MatchAny || len(r.Types) > 0):
		return fmt.Errorf("owners and types are only possible for updates; %s always applies to whole zones",
			strings.Join(r.Allow.Names(), ","))
	case len(r.ExceptKeys) > 0 && r.principalCount() > 0:
		return fmt.Errorf("--except-key needs a rule that has only prefixes; " +
			"for example --prefix 10.0.0.2 --except-key outside --allow transfer")
	case r.Hidden && r.Allow != Query:
		return fmt.Errorf("a rule with --hidden can only allow queries; for example --allow query --hidden")
	case r.Own && r.principalCount() == 0:
		return fmt.Errorf("a rule with --own needs a key, a token, a user, a group, a principal or a realm, " +
			"because an address cannot own records; for example --key dhcp")
	case r.Own && (r.Allow&^(Update|Transfer) != 0 || r.View != ""):
		return fmt.Errorf("a rule with --own can only allow update and transfer, without --view; for example --allow update,transfer --own")
	case (r.Shared || r.Expires != 0) && !updatesOwnRecords:
		return fmt.Errorf("--shared and --expires need a rule for updates of own records; add --allow update --own")
	case r.Expires < 0 || r.Expires > record.MaxLease || r.Expires%time.Second != 0:
		return inMember("expires",
			fmt.Errorf("invalid lease %v: it must be from 1s to %.0fd, in whole seconds", r.Expires, record.MaxLease.Hours()/24))
	case len(r.Prefixes) > MaxRuleList || len(r.Types) > MaxRuleList:
		return fmt.Errorf("too many prefixes or types: at most %d prefixes and %d types per rule; add another rule",
			MaxRuleList, MaxRuleList)
	case len(r.Group) > MaxGroup || strings.ContainsFunc(r.Group, func(c rune) bool { return c < ' ' || c == 0x7f }):
		return inMember("group", fmt.Errorf("invalid group name %.80q: at most %d bytes and no control characters", r.Group, MaxGroup))
	case r.Match == MatchSelf && !hasNamedClient:
		return fmt.Errorf("owner self means the name of the key, token or machine; add --key, --token or --realm")
	case r.Token == AnyToken && r.Match != MatchSelf:
		return fmt.Errorf("--token '*' lets each token update only the name that it has itself; add --name self")
	}

	if err := cmp.Or(r.checkKerberos(), r.checkNarrow(), inMember("owner", r.checkName())); err != nil {
		return err
	}

	for _, t := range r.Types {
		if t.Meta() && !t.Local() {
			return inMember("types", fmt.Errorf("%v is not a record type; omit the types to allow all", t))
		}
	}
	return nil
}

// principalCount returns how many of key, token, user, group, principal and realm the rule has.
func (r *Rule) principalCount() (n int) {
	for _, is := range []bool{r.Key != "", r.Token != "", r.User != "", r.Group != "", r.Principal != "", r.Realm != ""} {
		if is {
			n++
		}
	}
	return n
}

// OverHTTP reports whether the rule applies to clients over HTTP, not to DNS messages.
func (r *Rule) OverHTTP() bool { return r.Token != "" || r.User != "" || r.Group != "" }

// matchesPrincipal reports whether the rule applies to the identity of a client.
func (r *Rule) matchesPrincipal(client Client) bool {
	if r.UsesKerberos() {
		return r.matchesKerberos(client.Principal)
	}
	if r.Group != "" {
		return slices.Contains(client.Groups, r.Group)
	}
	if r.Token == AnyToken {
		return r.hasZoneOf(TokenHost(client.Token))
	}

	matchesKey := (r.Key == "" || r.Key == client.Key) && !slices.Contains(r.ExceptKeys, client.Key)
	return r.Token == client.Token && r.User == client.User && matchesKey
}

// allowsClient reports whether the rule allows op for the identity, address and transport of a client.
// It does not look at zones, names or types.
func (r *Rule) allowsClient(client Client, op Operation) bool {
	if r.Allow&op == 0 || (r.TLS && !client.TLS) {
		return false
	}

	if op == Update && r.View != client.View {
		return false
	}

	namesNoClient := r.principalCount() == 0 && len(r.Prefixes) == 0
	if namesNoClient || !r.matchesPrincipal(client) {
		return false
	}

	from := client.From.Unmap()
	return len(r.Prefixes) == 0 || slices.ContainsFunc(r.Prefixes, func(p netip.Prefix) bool { return p.Contains(from) })
}

// appliesToZone reports whether the rule can apply to names in a zone. This matters for EveryZone
// with an owner.
func (r *Rule) appliesToZone(zone record.Name) bool {
	if r.Zone != EveryZone || r.Name == "" || r.Match == MatchLabel {
		return true
	}
	return r.Name.In(zone) || (r.Match != MatchExact && zone.In(r.Name))
}

// appliesTo is appliesToZone for one client. A rule for the name of a token or machine neither
// shows nor limits the zones that cannot contain that name.
func (r *Rule) appliesTo(client Client, zone record.Name) bool {
	if r.isTokenSelf() {
		host := TokenHost(client.Token)
		return host != "" && host.In(zone)
	}

	if r.isMachineSelf() {
		host := client.Principal.Host()
		if host == "" {
			return false
		}
		return host.In(zone) || (zone.IsReverse() && r.isForOwnPTRs())
	}

	return r.appliesToZone(zone)
}

// coversRRset reports whether the name and the types of the rule include the RRset owner/t.
func (r *Rule) coversRRset(client Client, owner record.Name, t record.Type) bool {
	coversType := (len(r.Types) == 0 && !t.Local()) || slices.Contains(r.Types, t)
	return coversType && r.coversName(client, owner)
}

// coversName reports whether the name of the rule includes owner. client matters for MatchSelf.
func (r *Rule) coversName(client Client, owner record.Name) bool {
	switch r.Match {
	case MatchAny:
		return true
	case MatchExact:
		return owner.Equal(r.Name)
	case MatchSubtree:
		return owner.In(r.Name)
	case MatchWildcard:
		return owner.In(r.Name) && !owner.Equal(r.Name)
	case MatchLabel:
		return firstLabel(owner).Equal(r.Name)
	case MatchSelf:
		self := client.Key
		if r.Token != "" {
			self = TokenHost(client.Token)
		} else if r.UsesKerberos() {
			self = client.Principal.Host()
		}
		return self != "" && owner.Equal(self)
	}
	return false
}

// firstLabel returns the name that consists of the first label of a name. It is empty for the root.
func firstLabel(name record.Name) record.Name {
	if len(name) <= len(record.Root) {
		return ""
	}
	return name[:1+int(name[0])] + record.Root
}

// OwnerText returns the notation of the rule's owner, the inverse of ParseOwner.
func (r *Rule) OwnerText() string {
	switch r.Match {
	case MatchAny:
		return "any"
	case MatchSelf:
		return "self"
	case MatchWildcard:
		return "wildcard:*." + strings.TrimPrefix(r.Name.String(), ".")
	case MatchLabel:
		return "label:" + strings.TrimSuffix(r.Name.String(), ".")
	}
	return string(r.Match) + ":" + r.Name.String()
}

// ParseOwner parses "NAME", "exact:NAME", "subtree:NAME", "wildcard:*.NAME", "label:LABEL", "self" or "any".
func ParseOwner(s string) (Match, record.Name, error) {
	match, text, ok := strings.Cut(s, ":")
	switch {
	case s == "" || s == "any":
		return MatchAny, "", nil
	case s == "self":
		return MatchSelf, "", nil
	case !ok:
		match = string(MatchExact)
		text = s
	}

	name, err := record.ParseName(text)
	if err != nil {
		return "", "", fmt.Errorf("owner %q: %w", s, err)
	}

	switch m := Match(match); m {
	case MatchExact, MatchSubtree:
		return m, name, nil
	case MatchWildcard:
		if !name.Wildcard() {
			return "", "", fmt.Errorf("owner %q: a wildcard must start with \"*.\", for example \"wildcard:*.dyn.example.com\"", s)
		}
		return m, name.Parent(), nil
	case MatchLabel:
		if firstLabel(name) != name {
			return "", "", fmt.Errorf("owner %q: expected a single label, for example \"label:_acme-challenge\"", s)
		}
		return m, name, nil
	}
	return "", "", fmt.Errorf("invalid owner %q; valid forms: NAME, subtree:NAME, wildcard:*.NAME, label:LABEL, self, any", s)
}

// VerifyQuery is like verifyWithContexts, and also returns the error of find, which may be nil. After
// any error but tsig.ErrFormat, only another node can respond.
func (s *Snapshot) VerifyQuery(msg []byte, from netip.Addr, find func(record.Name) (tsig.Context, error), now time.Time,
) (Client, *tsig.Request, error) {
	var contextErr error
	findContext := func(name record.Name) (found tsig.Context) {
		if find != nil {
			found, contextErr = find(name)
		}
		return found
	}

	client, sig, _, err := s.verifyWithContexts(msg, from, findContext, now)
	return client, sig, cmp.Or(err, contextErr)
}
