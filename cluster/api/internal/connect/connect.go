// Package connect gives a client its credential, its access rules and its configuration in one step. It
// stores ordinary keys, tokens, users, rules and settings, and recognizes a repetition by these. For a
// secondary, it also records that they belong together (notify.Connection).
package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Connect makes all changes for a client, or none, on behalf of the caller of ctx. The exception is a
// request for all zones: a further change adds the first batch of zones to the catalog, and requests
// with After add only the next batch.
func Connect(ctx context.Context, s *admin.Server, in client.ConnectRequest) (out client.Connection, err error) {
	r, err := parseRequest(in)
	if err != nil {
		return out, err
	}
	if in.After != "" {
		err = addZones(ctx, s, in.After, &out)
		return out, err
	}

	if in.Force {
		ctx = operator.WithConsent(ctx, operator.Exposure)
	}

	text := configuration{Credential: r.credential}
	nodes, err := text.locate(ctx, s, r)
	if err != nil {
		return out, err
	}
	if r.Purpose == forSecondary {
		if ctx, err = r.withConsent(ctx, checkQueryACL(s, nodes)); err != nil {
			return out, err
		}
	}

	var a attempt
	res, err := admin.InOneChange(ctx, s, func(ctx context.Context, sandbox *admin.Server) error {
		a = attempt{request: r, cluster: s, sandbox: sandbox}
		return a.run(ctx)
	})
	if err != nil {
		return out, err
	}
	for _, warning := range a.warnings {
		operator.Warn(ctx, warning)
	}

	out = client.Connection{Usage: r.usage, Kind: r.kind, Credential: r.credential, Existed: a.existed, Index: res.Index}
	out.Adopted = a.adopts
	for _, rule := range a.rules {
		out.Rules = append(out.Rules, rule.ID)
	}

	text.Secret = a.secret
	text.Name = escape(r.names[0])
	text.Zone = escape(a.rules[0].Zone)
	text.IsPrimary = a.isPrimary
	text.Restriction = a.restriction
	if a.isKnownUser {
		out.Usage = fmt.Sprintf("the user signs in as before; if the link or the password is lost, run `%s`",
			suggest.Command("eider user reset %v", r.credential))
		return out, nil
	}

	template := r.ID
	if r.sendsUpdates() {
		template, out.Usage = text.completeForUpdates(a.request, a.rules, a.nodesName)
	}
	if r.isCatalog {
		template = r.ID + " catalog"
		out.Usage = cmp.Or(catalogUsage[r.ID], r.usage)
		out.Catalog = r.names[0].String()
	}

	if out.Text, err = text.format(template); err != nil || !r.allZones {
		return out, err
	}
	err = addZones(ctx, s, "", &out)
	return out, err
}

// withConsent returns the context for connecting a secondary. aclErr is the result of checkQueryACL, since
// no text for a secondary has the query_acl.
//
// The text for one zone has its rules for queries, so that zone may be private. The text for a catalog has none.
func (r *request) withConsent(ctx context.Context, aclErr error) (context.Context, error) {
	switch {
	case operator.Accepts(ctx, operator.Exposure):
		return ctx, nil
	case r.isCatalog:
		return ctx, aclErr
	case aclErr != nil: // the gate of the node refuses a private zone
		return ctx, nil
	}
	return operator.WithConsentToSecondary(ctx, r.names[0], r.secondary), nil
}

// attempt makes the changes of a request in a sandbox, a private copy of the state whose changes
// admin.InOneChange then commits together. Each run of the callback gets a new attempt.
type attempt struct {
	*request
	cluster, sandbox *admin.Server

	rules    []access.Rule // one for each of request.names, then that of allowRefresh; the ID is 0 until it is stored
	secret   string        // the TSIG secret, the token, or the invitation link of a user
	existed  bool          // the key or user is that of an earlier request
	adopts   bool          // the key exists without a use, and gets a new secret
	warnings []string

	nodesName record.Name // see findNodesName

	connection *notify.Connection // of the key before the request; nil if it is not that of a secondary
	isPrimary  bool               // a zone of the cluster follows the secondary

	restriction *restriction // nil unless the secondary gets a private zone
}

// run creates the credential and the access rules that are missing, and collects the warnings. For a
// secondary, it also stores the NOTIFY target and the connection.
func (a *attempt) run(ctx context.Context) error {
	if err := a.findConnection(); err != nil {
		return err
	}
	if a.isCatalog {
		if err := a.prepareCatalog(ctx); err != nil {
			return err
		}
	}

	view, err := a.sandbox.LocalView()
	if err != nil {
		return err
	}
	defer view.Close()
	a.rules = make([]access.Rule, len(a.names))
	for i, name := range a.names {
		if a.rules[i], err = a.rule(view, name); err != nil {
			return err
		}
	}

	if err := a.findUser(); err != nil {
		return err
	}
	existing, err := a.matchRules(view, a.rules, a.isConnectedTo(a.rules[0].Zone))
	if err != nil {
		return err
	}
	isRepair, err := a.isRepair(view)
	if err != nil {
		return err
	}
	hasKey := a.kind == kindKey && (existing > 0 || isRepair)
	a.existed = hasKey || a.isKnownUser
	a.adopts = a.kind == kindKey && !hasKey && access.HasKey(view, a.key)

	if a.adopts {
		if err := a.checkAdoption(view); err != nil {
			return err
		}
	}
	if a.existed || a.adopts {
		if err := a.checkInstance(view); err != nil {
			return err
		}
	}

	if a.secret, err = a.obtainSecret(ctx); err != nil {
		return err
	}
	for _, id := range a.formerRules {
		if _, err := a.sandbox.RemoveRule(ctx, id); err != nil {
			return err
		}
	}

	if a.needsTLS {
		a.warnings = append(a.warnings, "the rule of this key allows only TLS, which the text lacks; keep your settings for it")
	}
	for i, rule := range a.rules {
		if rule.ID != 0 {
			continue
		}
		if a.rules[i].ID, _, err = a.sandbox.AddRule(ctx, rule); err != nil {
			return err
		}
	}

	if a.sendsUpdates() {
		a.nodesName = findNodesName(view, a.rules[0].Zone)
	}
	a.warnClosedZone(view)
	a.warnWildcards(view)
	for _, name := range a.names {
		a.warnUsedName(view, name)
	}

	if a.Purpose != forSecondary {
		return nil
	}
	if a.isCatalog {
		a.warnAboutMembers(view)
	}
	if err := a.allowRefresh(ctx, view); err != nil {
		return err
	}
	a.restriction = a.restrictionOf(view)
	a.warnAboutRestriction()
	if err := a.addNotifyTarget(ctx, view); err != nil {
		return err
	}
	return a.storeConnection(ctx)
}

// findUser sets isKnownUser. It returns an error if access rules do not apply to that user.
func (a *attempt) findUser() error {
	a.isKnownUser = false
	if a.kind != kindUser {
		return nil
	}

	users, err := a.sandbox.Users()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(users, func(u tokens.User) bool { return u.Name == a.credential })
	if i < 0 {
		return nil
	}

	if role := users[i].Role; role != callers.Rules {
		return invalid("credential", "the user %s already exists with the role %s, to which access rules do not apply; "+
			"choose another name for the credential, or first run `%s`",
			a.credential, role, suggest.Command("eider user set-role %v rules", a.credential))
	}
	a.isKnownUser = true
	return nil
}

// algorithm is the TSIG algorithm that the templates name.
const algorithm = "hmac-sha256"

// obtainSecret creates the credential, or reads the key of an earlier request. It replaces only the
// secret of a key that the request adopts.
func (a *attempt) obtainSecret(ctx context.Context) (string, error) {
	caller := operator.CallerOf(ctx)
	switch {
	case a.isKnownUser:
		return "", nil
	case a.existed:
		key, err := a.cluster.Key(ctx, caller, a.key) // a sandbox has no audit log
		if err == nil && key.Algorithm != algorithm {
			err = invalid("credential", "the key %s exists with the algorithm %s; %s", a.credential, key.Algorithm, a.otherKeyAdvice())
		}
		return key.Secret, err
	case a.adopts:
		key, err := a.sandbox.ReplaceKey(ctx, caller, client.Key{Name: a.credential, Algorithm: algorithm})
		return key.Secret, err
	case a.kind == kindKey:
		key, err := a.sandbox.AddKey(ctx, caller, client.Key{Name: a.credential, Algorithm: algorithm})
		return key.Secret, err
	case a.kind == kindUser:
		user, err := a.sandbox.AddUser(ctx, a.credential, callers.Rules)
		return user.Link, err
	}

	list, err := a.sandbox.Tokens()
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(list, func(t tokens.Token) bool { return t.Name == a.credential }) {
		return "", invalid("credential", "the token %s exists, and its secret cannot be shown again; "+
			"choose another name for the credential, or rotate the token; `%s` prints a new password",
			a.credential, suggest.Command("eider token rotate %v", a.credential))
	}

	token, err := a.sandbox.AddToken(ctx, accounts.NewToken{Name: a.credential, Role: callers.Rules, Life: a.life})
	return token.Token, err
}

// warnClosedZone warns if access rules restrict the queries for a zone of an ACME client.
func (a *attempt) warnClosedZone(view store.Reader) {
	if a.Purpose != forCertificates {
		return
	}

	for _, stored := range access.RulesIn(view) {
		i := slices.IndexFunc(a.rules, func(r access.Rule) bool { return slices.Contains(stored.Apexes(), r.Zone) })
		if i >= 0 && stored.Allow&access.Query != 0 {
			a.warnings = append(a.warnings, fmt.Sprintf(
				"access rules restrict the queries for %v; the client and its CA must be among those that may query it", a.rules[i].Zone))
		}
	}
}

// warnWildcards reports the names that a challenge turns into empty non-terminals, which no wildcard matches.
func (a *attempt) warnWildcards(view store.Reader) {
	for _, name := range a.names {
		zone, ok := view.ZoneOf(name)
		if ok && a.Purpose == forCertificates && diagnose.MatchingWildcard(view, zone, name) != "" {
			a.warnings = append(a.warnings, fmt.Sprintf(
				"%v exists only through a wildcard, and does not resolve during each ACME challenge; give it records of its own", name))
		}
	}
}

// warnUsedName reports the records at the name of a client that keep it from writing there, or below.
func (a *attempt) warnUsedName(view store.Reader, name record.Name) {
	zone, _ := view.ZoneOf(name)
	if grants[a.Purpose].rule.Match == access.MatchSubtree && view.Get(zone.ID, name.Key(), record.TypeDNAME) != nil {
		a.warnings = append(a.warnings, fmt.Sprintf("%v has a DNAME record, so the client can add no names below it", name))
		return
	}

	for set := range view.RRsets(zone.ID, name) {
		if a.Purpose != forServices || !set.Name.Equal(name) {
			return
		}

		ownerships := view.OwnershipsOf(zone.Apex, name, set.Type)
		owner := access.Client{Key: a.key}.OwnerID()
		isForeign := func(data []byte) bool { return ownerships.Of(set.Type, data).Owner != owner }
		isApex := name.Equal(zone.Apex)
		isSOAOrNS := set.Type == record.TypeSOA || set.Type == record.TypeNS
		isRequired := record.MadeBySigning(set.Type, isApex) || (isApex && isSOAOrNS)
		if !isRequired && slices.ContainsFunc(set.Data, isForeign) {
			a.warnings = append(a.warnings, fmt.Sprintf("%v has %v records of others, so external-dns can only write below that name; "+
				"to let it add addresses there, run `%s`", name, set.Type, suggest.Command(
				"eider acl add --zone=%v --key=%v --allow update --own --shared --name=%v --type A,AAAA", zone.Apex, a.credential, name)))
			return
		}
	}
}

// addNotifyTarget adds the secondary to the setting notify, and notifies no other server than before.
func (a *attempt) addNotifyTarget(ctx context.Context, view store.Reader) error {
	apex := a.rules[0].Zone
	target := notify.Target{Addr: a.secondary, Key: a.key}
	setting, err := notify.Decode(view.ZoneSetting(apex, record.ZoneNotify))
	if err != nil || slices.Contains(setting.Targets, target) {
		return err
	}

	next := notify.Setting{Only: setting.Only || setting.Off}
	for _, t := range setting.Targets {
		if t.Addr == target.Addr {
			a.warnings = append(a.warnings,
				fmt.Sprintf("the NOTIFY target %v gets the new key, and refuses NOTIFY until it has the text", t))
		} else {
			next.Targets = append(next.Targets, t)
		}
	}
	next.Targets = append(next.Targets, target)

	if _, err := notify.Parse(next.String()); err != nil {
		return fmt.Errorf("cannot add the secondary to the setting notify: %w", err)
	}
	value, err := next.Encode()
	if err != nil {
		return err
	}

	var c record.Change
	replaceSetting(&c, view, apex, record.ZoneNotify, value)
	return commit(ctx, a.sandbox, c)
}

// replaceSetting adds an op that sets a setting, or removes it for nil, if it still has its value in view.
func replaceSetting(c *record.Change, view store.Reader, apex record.Name, n record.ZoneSetting, value []byte) {
	c.Pre = append(c.Pre, record.ZoneSettingIs(apex, n, view.ZoneSetting(apex, n)))
	c.Ops = append(c.Ops, settingOp(apex, n, value))
}

// settingOp returns the op that sets a zone setting, or deletes it if value is nil.
func settingOp(apex record.Name, n record.ZoneSetting, value []byte) record.Op {
	if value == nil {
		return record.DeleteZoneSettingOp(apex, n)
	}
	return record.SetZoneSettingOp(apex, n, value)
}

// commit makes a change, and returns its refusal as an error.
func commit(ctx context.Context, s *admin.Server, c record.Change) error {
	res, err := s.Do(ctx, operator.CallerOf(ctx), c)
	if err == nil && res.Status == record.Refused {
		err = errors.New(res.Reason)
	}
	return err
}
