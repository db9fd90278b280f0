package admin

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Rules lists the access rules.
func (o *accessOps) Rules() ([]access.Rule, error) {
	if o.access == nil {
		return nil, errNoKeys
	}
	return o.access.Rules()
}

// AddRule adds an access rule that passes checkTypedRule.
func (o *accessOps) AddRule(ctx context.Context, rule access.Rule) (id int, res record.Result, err error) {
	if o.access == nil {
		return 0, res, errNoKeys
	}
	if err := o.checkTypedRule(ctx, rule); err != nil {
		return 0, res, err
	}
	return o.access.AddRule(ctx, rule)
}

// AddRules adds the rules of an import in one change. They need only pass [accessOps.checkRule]:
// the import creates their zones afterwards, with the names that they have on the old server.
func (o *accessOps) AddRules(ctx context.Context, rules []access.Rule) (client.Changed, error) {
	if o.access == nil {
		return client.Changed{}, errNoKeys
	}
	for _, rule := range rules {
		if err := o.checkRule(ctx, rule); err != nil {
			return client.Changed{}, err
		}
	}

	_, res, err := o.access.AddRules(ctx, rules)
	return client.Changed{Index: res.Index}, err
}

// checkTypedRule checks a rule that a user has typed. In addition to [accessOps.checkRule], it
// refuses a rule for queries whose zone does not exist and looks like a mistake, such as a network
// in place of its reverse zone. The zone that was meant would stay public.
func (o *accessOps) checkTypedRule(ctx context.Context, rule access.Rule) error {
	if err := o.checkRule(ctx, rule); err != nil || rule.Allow&access.Query == 0 || rule.Check() != nil {
		return err
	}

	for _, apex := range rule.Apexes() {
		mistake := zoneload.ZoneMistake(apex)
		if mistake == "" {
			continue
		}

		view, _, err := o.View(ctx)
		if err != nil {
			return err
		}
		_, exists := view.FindZone(apex)
		view.Close()

		if !exists {
			return operator.InField("zone", fmt.Errorf("the rule for queries would protect no zone: %s", mistake))
		}
	}
	return nil
}

// checkRule refuses a rule that fails CheckRuleSubject, or allows updates into a view of a signed zone.
// A restore does not come this way, and may store such a rule.
func (o *accessOps) checkRule(ctx context.Context, rule access.Rule) error {
	if err := o.accounts.CheckRuleSubject(ctx, rule); err != nil || !rule.UpdatesView() {
		return err
	}

	view, _, err := o.View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()

	for _, apex := range rule.Apexes() {
		zone, exists := view.FindZone(apex)
		hasSignatures := exists && view.Get(zone.ID, apex.Key(), record.TypeSOA).SigCount() > 0
		if hasSignatures || view.ZoneSetting(apex, record.ZoneDNSSEC) != nil {
			return fmt.Errorf("cannot allow updates into a view of %v: the zone is signed, so a name has the same types in all views; "+
				"use a separate zone for these names", apex)
		}
	}
	return nil
}

// WithRuleOptions returns the context for changing a rule or connecting a client, with the parameter force
// of a request. There, force=1 overrides nothing, but accepts the hazard exposure.
func WithRuleOptions(ctx context.Context, q url.Values) (context.Context, error) {
	options, err := operator.ParseChangeOptions(q)
	if options.Force && options.ForceOnly == 0 {
		ctx = operator.WithConsent(ctx, operator.Exposure)
	}
	return ctx, err
}

// RemoveRule removes the access rule with an ID.
func (o *accessOps) RemoveRule(ctx context.Context, id int) (record.Result, error) {
	return o.RemoveRuleWith(ctx, id, nil)
}

// RemoveRuleWith is RemoveRule with the optional parameters zone, expect and force of a request.
func (o *accessOps) RemoveRuleWith(ctx context.Context, id int, q url.Values) (res record.Result, err error) {
	if o.access == nil {
		return res, errNoKeys
	}

	var apex *record.Name // nil: remove the whole rule
	if q.Has("zone") {
		zone, err := record.ParseName(q.Get("zone"))
		if err != nil {
			return res, fmt.Errorf("zone: %w", err)
		}
		apex = &zone
	}

	isExpected, err := expectedRule(q)
	if err != nil {
		return res, err
	}
	if ctx, err = WithRuleOptions(ctx, q); err != nil {
		return res, err
	}

	owner := o.ownerOfRule(id)
	if res, err = o.access.RemoveRuleIf(ctx, id, apex, isExpected); err == nil {
		hintAtDeclaredRule(ctx, owner)
	}
	return res, err
}

// ReplaceRule is like AddRule for the rule with an ID. q may have the parameter expect of a request.
func (o *accessOps) ReplaceRule(ctx context.Context, id int, rule access.Rule, q url.Values) error {
	if o.access == nil {
		return errNoKeys
	}

	isExpected, err := expectedRule(q)
	if err != nil {
		return err
	}
	if err := o.checkTypedRule(ctx, rule); err != nil {
		return err
	}
	if ctx, err = WithRuleOptions(ctx, q); err != nil {
		return err
	}

	owner := o.ownerOfRule(id)
	if err = o.access.ReplaceRuleIf(ctx, id, rule, isExpected); err == nil {
		hintAtDeclaredRule(ctx, owner)
	}
	return err
}

// expectedRule returns the condition of the parameter expect: that a rule is still the one that the
// client has listed, in text or JSON. Without the parameter, it returns nil.
func expectedRule(q url.Values) (func(*access.Rule) bool, error) {
	if !q.Has("expect") {
		return nil, nil
	}

	expected := strings.TrimSpace(q.Get("expect"))
	if text := strings.TrimLeft(expected, "0123456789 \t"); strings.HasPrefix(text, "--") {
		expected = text // without the number at the start of a listed line
	} else {
		var rule access.Rule
		if err := rule.UnmarshalJSON([]byte(expected)); err != nil {
			return nil, fmt.Errorf("expect: invalid rule: %w; specify one rule as it is listed, in text or JSON", err)
		}
		expected = audit.RuleText(&rule)
	}

	// A script may delete a zone between listing its rules and removing them. Commands of release 1.7.0 list
	// --name as --owner.
	essence := func(text string) string {
		text, _, _ = strings.Cut(text, audit.DormantMark)
		return strings.ReplaceAll(text, " --owner ", " --name ")
	}
	expected = essence(expected)

	return func(r *access.Rule) bool {
		return essence(audit.RuleText(r)) == expected
	}, nil
}

var errNoKeys = errors.New("this node does not store keys and access rules")

// parseKey validates a key. Errors do not contain the secret.
func parseKey(k client.Key) (*tsig.Key, error) {
	name, err := record.ParseName(k.Name)
	if err != nil {
		return nil, err
	}

	key := tsig.Key{Name: name.Lower()}
	if key.Algorithm, key.MinMAC, err = tsig.ParseAlgorithm(k.Algorithm); err != nil {
		return nil, err
	}
	key.Secret, err = tsig.ParseSecret(k.Secret)
	return &key, err
}

func keyWithSecret(key *tsig.Key) client.Key {
	return client.Key{Name: key.Name.String(), Algorithm: key.AlgorithmText(), Secret: base64.StdEncoding.EncodeToString(key.Secret)}
}

// Keys lists the TSIG keys without their secrets.
func (o *accessOps) Keys() ([]access.KeyInfo, error) {
	if o.access == nil {
		return nil, errNoKeys
	}
	return o.access.Keys()
}

// Key returns a TSIG key with its secret. Access is recorded in the audit log.
func (o *accessOps) Key(ctx context.Context, caller operator.Caller, name record.Name) (client.Key, error) {
	if o.access == nil {
		return client.Key{}, errNoKeys
	}

	key, err := o.access.Key(name)
	if err != nil {
		return client.Key{}, err
	}

	if o.audit != nil {
		o.audit.LogAction(operator.WithCaller(ctx, caller), "secret of key "+key.Name.String()+" read", o.appliedIndex(), nil)
	}
	return keyWithSecret(key), nil
}

// KeyUse describes the first rule, view or zone setting that names a TSIG key. It returns "" if there is none.
func (o *accessOps) KeyUse(name record.Name) (string, error) {
	if o.access == nil {
		return "", errNoKeys
	}
	return o.access.KeyUse(name)
}

// AddKey adds a TSIG key and returns it. Without a secret, it generates one.
func (o *accessOps) AddKey(ctx context.Context, caller operator.Caller, k client.Key) (client.Key, error) {
	return o.storeKey(ctx, caller, k, (*access.Editor).AddKey)
}

// AddKeys adds TSIG keys with their secrets in one change.
func (o *accessOps) AddKeys(ctx context.Context, caller operator.Caller, in []client.Key) (_ client.Changed, err error) {
	if o.access == nil {
		return client.Changed{}, errNoKeys
	}
	keys := make([]*tsig.Key, len(in))
	for i, k := range in {
		if keys[i], err = parseKey(k); err != nil {
			return client.Changed{}, err
		}
	}

	res, err := o.access.AddKeys(operator.WithCaller(ctx, caller), keys)
	return client.Changed{Index: res.Index}, err
}

// ReplaceKey changes the secret or algorithm of a TSIG key.
func (o *accessOps) ReplaceKey(ctx context.Context, caller operator.Caller, k client.Key) (client.Key, error) {
	return o.storeKey(ctx, caller, k, (*access.Editor).ReplaceKey)
}

// RotateKey gives a TSIG key another secret, by default a random one, and returns it. The default
// algorithm is that of the key.
func (o *accessOps) RotateKey(ctx context.Context, caller operator.Caller, in client.Key) (client.Key, error) {
	key, err := o.rotatedKey(in)
	if err != nil {
		return client.Key{}, err
	}
	return o.ReplaceKey(ctx, caller, keyWithSecret(key))
}

// rotatedKey returns the key that a rotation stores.
func (o *accessOps) rotatedKey(in client.Key) (*tsig.Key, error) {
	name, err := record.ParseName(in.Name)
	if err != nil {
		return nil, err
	}

	keys, err := o.Keys()
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(keys, func(k access.KeyInfo) bool { return k.Name == name.Lower().String() })
	if at < 0 {
		return nil, &access.NotFoundError{What: "key " + name.String()}
	}

	in.Algorithm = cmp.Or(in.Algorithm, keys[at].Algorithm)
	key, err := completeKey(in)
	if err != nil {
		return nil, err
	}

	if old, err := o.access.Key(key.Name); err == nil && hmac.Equal(old.Secret, key.Secret) {
		return nil, fmt.Errorf("key %v already has this secret; specify another one, or none for a random one", key.Name)
	}
	return key, nil
}

// storeKey completes a key (completeKey), passes it to store, and returns it with its secret.
func (o *accessOps) storeKey(
	ctx context.Context, caller operator.Caller, k client.Key,
	store func(*access.Editor, context.Context, *tsig.Key) (record.Result, error),
) (client.Key, error) {
	if o.access == nil {
		return client.Key{}, errNoKeys
	}
	key, err := completeKey(k)
	if err != nil {
		return client.Key{}, err
	}
	_, err = store(o.access, operator.WithCaller(ctx, caller), key)
	return keyWithSecret(key), err
}

// completeKey parses a key. Without a secret, it generates one.
func completeKey(k client.Key) (*tsig.Key, error) {
	if k.Secret == "" {
		algorithm, _, err := tsig.ParseAlgorithm(k.Algorithm)
		if err != nil {
			return nil, err
		}
		secret := make([]byte, algorithm.Size())
		rand.Read(secret) //nolint:errcheck // never returns an error
		k.Secret = base64.StdEncoding.EncodeToString(secret)
	}
	return parseKey(k)
}

// RemoveKey removes a TSIG key that is not in use.
func (o *accessOps) RemoveKey(ctx context.Context, caller operator.Caller, name record.Name) error {
	if o.access == nil {
		return errNoKeys
	}
	_, err := o.access.RemoveKey(operator.WithCaller(ctx, caller), name)
	return err
}

// RemoveKeyWithRules removes the access rules of a TSIG key, and the key if it exists.
func (o *accessOps) RemoveKeyWithRules(ctx context.Context, name record.Name) error {
	if o.access == nil {
		return errNoKeys
	}
	_, err := o.access.RemoveKeyWithRules(ctx, name)
	return err
}

// Keytabs lists the keytab entries of a view.
func (o *accessOps) Keytabs(view store.Reader) ([]client.KeytabEntry, error) {
	if o.access == nil {
		return nil, errNoKeys
	}
	return gss.Keytabs(view, o.access.Secret), nil
}

// ImportKeytab imports a keytab file, which is encoded in base64.
func (o *accessOps) ImportKeytab(ctx context.Context, encoded string) (out client.ImportedKeytab, err error) {
	if o.access == nil {
		return out, errNoKeys
	}
	file, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return out, errors.New("keytab: invalid base64; send the output of `base64 -w0 FILE`")
	}
	return gss.NewEditor(o.access).Import(ctx, file)
}

// RemoveKeytab removes keytab entries.
func (o *accessOps) RemoveKeytab(ctx context.Context, which client.KeytabSelection) (record.Result, error) {
	if o.access == nil {
		return record.Result{}, errNoKeys
	}
	return gss.NewEditor(o.access).Remove(ctx, which.Principal, which.Version)
}
