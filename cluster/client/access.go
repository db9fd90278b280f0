package client

import (
	"context"
	"encoding/base64"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Key is a TSIG key with its secret. It is never logged.
type Key struct {
	Name      string `json:"name"`
	Algorithm string `json:"algorithm"`
	Secret    string `json:"secret"` // base64
}

// Changed is the response to a change of keys, access rules, tokens or users.
type Changed struct {
	Index uint64 `json:"index"`
	Rule  int    `json:"rule,omitempty"` // ID of the new rule
}

// AddKey adds a TSIG key to the cluster.
func (c *Client) AddKey(ctx context.Context, k Key) (Changed, error) {
	return v1AddKey.call(ctx, c, nil, k)
}

// AddKeys adds all keys, or none.
func (c *Client) AddKeys(ctx context.Context, keys []Key) (Changed, error) {
	return RouteImportKeys.Call(ctx, c, nil, KeyList{keys})
}

// RemoveKey removes a TSIG key that is not in use.
func (c *Client) RemoveKey(ctx context.Context, name record.Name) (Changed, error) {
	return v1RemoveKey.call(ctx, c, nameQuery(nameText(name)), NoBody{})
}

// Keys lists the TSIG keys without their secrets.
func (c *Client) Keys(ctx context.Context) ([]access.KeyInfo, error) {
	return v1Keys.call(ctx, c, nil, NoBody{})
}

// Key returns a TSIG key with its secret.
func (c *Client) Key(ctx context.Context, name record.Name) (Key, error) {
	return v1Key.call(ctx, c, nameQuery(nameText(name)), NoBody{})
}

// AddRule adds an access rule.
func (c *Client) AddRule(ctx context.Context, r access.Rule) (Changed, error) {
	return v1AddRule.call(ctx, c, forceOfRule(ctx), r)
}

// AddRules adds all access rules in their order, or none.
func (c *Client) AddRules(ctx context.Context, rules []access.Rule) (Changed, error) {
	return RouteImportRules.Call(ctx, c, nil, RuleList{rules})
}

// forceOfRule returns the parameter with which a node of release 1.7.0 learns that the change of a rule
// accepts [operator.Exposure].
func forceOfRule(ctx context.Context) url.Values {
	if operator.Accepts(ctx, operator.Exposure) {
		return url.Values{"force": {"1"}}
	}
	return url.Values{}
}

// RemoveRule removes an access rule by its ID.
func (c *Client) RemoveRule(ctx context.Context, id int) (Changed, error) {
	return v1RemoveRule.call(ctx, c, url.Values{"id": {strconv.Itoa(id)}}, NoBody{})
}

// RuleRemoval has the options of RemoveRuleWith.
type RuleRemoval struct {
	Zone     record.Name // remove only this zone, and the rule with its last zone
	Expected string      // fail unless the rule has this JSON, or this text in `eider acl list`
}

// RemoveRuleWith is RemoveRule with options.
func (c *Client) RemoveRuleWith(ctx context.Context, id int, o RuleRemoval) (Changed, error) {
	q := forceOfRule(ctx)
	q.Set("id", strconv.Itoa(id))
	if o.Zone != "" {
		q.Set("zone", nameText(o.Zone))
	}
	if o.Expected != "" {
		// A node of release 1.7.0 knows the text of a rule only with --owner. Later ones accept both flags.
		q.Set("expect", strings.ReplaceAll(o.Expected, " --name ", " --owner "))
	}
	return v1RemoveRule.call(ctx, c, q, NoBody{})
}

// Rules lists the access rules.
func (c *Client) Rules(ctx context.Context) ([]access.Rule, error) {
	return v1Rules.call(ctx, c, nil, NoBody{})
}

// AddToken creates a token. If lifetime is 0, it does not expire.
func (c *Client) AddToken(ctx context.Context, name string, role callers.Role, lifetime time.Duration) (accounts.NewToken, error) {
	return c.AddTokenWithOptions(ctx, accounts.NewToken{Name: name, Role: role}, lifetime)
}

// AddTokenWithOptions is like AddToken, with further options.
func (c *Client) AddTokenWithOptions(ctx context.Context, in accounts.NewToken, lifetime time.Duration) (accounts.NewToken, error) {
	if lifetime > 0 {
		in.Life = lifetime.String()
	}
	return v1AddToken.call(ctx, c, nil, in)
}

// RemoveToken removes a token.
func (c *Client) RemoveToken(ctx context.Context, name string) (Changed, error) {
	return v1RemoveToken.call(ctx, c, nameQuery(name), NoBody{})
}

// Tokens lists the tokens without their secrets.
func (c *Client) Tokens(ctx context.Context) ([]tokens.Token, error) {
	return v1Tokens.call(ctx, c, nil, NoBody{})
}

// AddUser adds a user who signs in with a password.
func (c *Client) AddUser(ctx context.Context, name string, role callers.Role) (accounts.NewUser, error) {
	return v1AddUser.call(ctx, c, nil, accounts.NewUser{Name: name, Role: role})
}

// ResetUser removes the password of a user.
func (c *Client) ResetUser(ctx context.Context, name string) (accounts.NewUser, error) {
	return v1ResetUser.call(ctx, c, nameQuery(name), NoBody{})
}

// RemoveUser removes a user.
func (c *Client) RemoveUser(ctx context.Context, name string) (Changed, error) {
	return v1RemoveUser.call(ctx, c, nameQuery(name), NoBody{})
}

// Users lists the users.
func (c *Client) Users(ctx context.Context) ([]tokens.User, error) {
	return v1Users.call(ctx, c, nil, NoBody{})
}

// WebLink creates a link that signs in to the node's web interface.
func (c *Client) WebLink(ctx context.Context) (accounts.WebLink, error) {
	return v1WebLink.call(ctx, c, nil, NoBody{})
}

func nameQuery(name string) url.Values { return url.Values{"name": {name}} }

// UsesToken reports whether the client authenticates with a token.
func (c *Client) UsesToken() bool { return c.token != "" }

// StolenKeys lists the keys of a stolen host that the cluster still uses.
type StolenKeys = access.StolenKeys

// StolenKeySelection is the request to accept stolen keys.
type StolenKeySelection struct {
	IDs []string `json:"ids,omitempty"`
	All bool     `json:"all,omitempty"` // in place of IDs
}

// KeytabEntry is one key version of a Kerberos service, without its keys.
type KeytabEntry = access.KeytabEntry

// ImportedKeytab describes the import of a keytab.
type ImportedKeytab = access.ImportResult

// KeytabFile is the request to import a keytab.
type KeytabFile struct {
	Keytab string `json:"keytab"` // the file in base64
}

// KeytabSelection selects keytab entries.
type KeytabSelection struct {
	Principal string `json:"principal"`
	Version   *int64 `json:"kvno,omitempty"` // nil: all versions
}

// Keytabs lists the keytab entries.
func (c *Client) Keytabs(ctx context.Context) ([]KeytabEntry, error) {
	return RouteKeytabs.Call(ctx, c, nil, NoBody{})
}

// ImportKeytab stores the keys of the DNS services in a keytab file.
func (c *Client) ImportKeytab(ctx context.Context, file []byte) (ImportedKeytab, error) {
	return RouteImportKeytab.Call(ctx, c, nil, KeytabFile{base64.StdEncoding.EncodeToString(file)})
}

// RemoveKeytab removes keytab entries, which ends their contexts.
func (c *Client) RemoveKeytab(ctx context.Context, which KeytabSelection) (Changed, error) {
	return RouteRemoveKeytab.Call(ctx, c, nil, which)
}

// SecretFile is the content of a secret_file. It is never logged.
type SecretFile struct {
	Secret string `json:"secret"` // hexadecimal
}

// ExportSecret returns the secret with which the node decrypts the stored keys. It works only on the
// Unix socket, for root and the user of the node.
func (c *Client) ExportSecret(ctx context.Context) (SecretFile, error) {
	return v1ExportSecret.call(ctx, c, nil, NoBody{})
}

// AdoptSecret lets the nodes encrypt new keys with their secret_file, although it does not decrypt
// the stored ones.
func (c *Client) AdoptSecret(ctx context.Context) (Changed, error) {
	return v1AdoptSecret.call(ctx, c, nil, NoBody{})
}

// Secrets describes the secrets of the cluster without revealing them.
func (c *Client) Secrets(ctx context.Context) (access.SecretInventory, error) {
	return v1Secrets.call(ctx, c, nil, NoBody{})
}

// SwitchSecret makes a secret that all members have the current one. Afterwards the leader
// re-encrypts the stored values; Secrets shows the progress.
func (c *Client) SwitchSecret(ctx context.Context, id string) (Changed, error) {
	return v1SwitchSecret.call(ctx, c, url.Values{"id": {id}}, NoBody{})
}

// RetireSecrets retires the previous secrets, unless a stored value needs one. It deletes no file.
func (c *Client) RetireSecrets(ctx context.Context) (Changed, error) {
	return v1RetireSecrets.call(ctx, c, nil, NoBody{})
}

// RotateKey replaces the secret of a TSIG key. The defaults are a random secret and the key's algorithm.
func (c *Client) RotateKey(ctx context.Context, k Key) (Changed, error) {
	return v1RotateKey.call(ctx, c, nil, k)
}
