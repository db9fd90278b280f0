package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// This file applies the steps of `eider sync`, whose file *declares* TSIG keys, views and access
// rules. A stored list records the owner of each such object (package declared). A step changes
// objects, and then that list. It runs within [InOneChange], so that both are committed together.

// CompareDeclaredKeys returns what the sync of an owner would do to the keys that differ from a view.
func (o *accessOps) CompareDeclaredKeys(view store.Reader, owner record.OwnerID, in []client.Key) (out []client.KeyComparison, _ error) {
	keys, err := o.parseDeclaredKeys(in)
	if err != nil {
		return nil, err
	}

	list := declared.ReadKeys(view, o.access.Secret)
	for _, key := range keys {
		switch action, conflict := list.Compare(owner, key); {
		case conflict != nil:
			out = append(out, client.KeyComparison{Name: key.Name.String(), Conflict: conflict.Error()})
		case action != "":
			out = append(out, client.KeyComparison{Name: key.Name.String(), Action: string(action)})
		}
	}
	return out, nil
}

func (o *accessOps) parseDeclaredKeys(in []client.Key) (keys []*tsig.Key, _ error) {
	if o.access == nil {
		return nil, errNoKeys
	}

	isListed := map[record.Name]bool{}
	for _, k := range in {
		key, err := parseKey(k)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(tsig.CheckName(key.Name), key.Check()); err != nil {
			return nil, err
		}
		if isListed[key.Name] {
			return nil, fmt.Errorf("the key %v is listed twice; remove one of them", key.Name)
		}

		isListed[key.Name] = true
		keys = append(keys, key)
	}
	return keys, nil
}

// EditDeclared applies the keys, views or rules of an edit, or their removal. detach is called before keys
// are removed. Unless mayOpen is set, a deleted zone whose last rule for queries leaves the file stays closed,
// since the gate would otherwise refuse every sync. EditDeclared returns such zones.
func (o *accessOps) EditDeclared(ctx context.Context, in *client.DeclaredEdit, mayOpen bool, detach func([]record.Name) error,
) (closed []record.Name, _ error) {
	if o.access == nil {
		return nil, errNoKeys
	}

	view, err := o.LocalView()
	if err != nil {
		return nil, err
	}
	defer view.Close()

	var list *declared.List
	switch {
	case len(in.Keys) > 0:
		list, err = o.declareKeys(ctx, view, in)
	case len(in.RemoveKeys) > 0:
		list, closed, err = o.releaseKeys(ctx, view, in, mayOpen, detach)
	case len(in.Views) > 0:
		list, err = o.declareViews(ctx, view, in)
	case len(in.RemoveViews) > 0:
		list, err = o.releaseViews(ctx, view, in)
	case len(in.Rules) > 0:
		list, err = o.declareRules(ctx, view, in)
	default:
		list, closed, err = o.releaseRules(ctx, view, in, mayOpen)
	}
	if err != nil {
		return nil, err
	}

	// If the owner only adopts existing objects, the step writes none of them. The preconditions
	// ensure that they are still those that it has compared.
	return closed, o.commitInSandbox(ctx, func(now store.Reader) (record.Change, error) {
		change, err := list.Change()
		for _, counter := range []record.Setting{record.SettingAccess, record.SettingViews} {
			change.Pre = append(change.Pre, record.SettingIs(counter, now.Setting(counter)))
		}
		return change, err
	})
}

// commitInSandbox applies the change that build makes from the present state, unless it has no ops.
func (o *accessOps) commitInSandbox(ctx context.Context, build func(store.Reader) (record.Change, error)) error {
	view, err := o.LocalView()
	if err != nil {
		return err
	}
	defer view.Close()

	change, err := build(view)
	if err != nil || len(change.Ops) == 0 {
		return err
	}

	res, err := o.Do(ctx, operator.CallerOf(ctx), change)
	if err == nil && res.Status == record.Refused {
		return errors.New(res.Reason)
	}
	return err
}

func (o *accessOps) declareKeys(ctx context.Context, view store.Reader, in *client.DeclaredEdit) (*declared.List, error) {
	keys, err := o.parseDeclaredKeys(in.Keys)
	if err != nil {
		return nil, err
	}

	list := declared.ReadKeys(view, o.access.Secret)
	var added, replaced []*tsig.Key
	for _, key := range keys {
		switch action, conflict := list.Declare(in.Owner, key); {
		case conflict != nil:
			return nil, conflict
		case action == declared.Add:
			added = append(added, key)
		case action == declared.Change:
			replaced = append(replaced, key)
		}
	}

	if len(added)+len(replaced) == 0 {
		return list.List, nil
	}
	return list.List, o.access.SetKeys(ctx, added, replaced)
}

func (o *accessOps) releaseKeys(ctx context.Context, view store.Reader, in *client.DeclaredEdit, mayOpen bool,
	detach func([]record.Name) error,
) (_ *declared.List, closed []record.Name, _ error) {
	list := declared.ReadKeys(view, o.access.Secret)
	names, err := list.Release(in.Owner, in.RemoveKeys)
	if err != nil || len(names) == 0 {
		return list.List, nil, err
	}

	if !mayOpen {
		closed, err = o.access.CloseDeletedZones(ctx, func(_ int, key record.Name) bool { return slices.Contains(names, key) })
		if err != nil {
			return nil, nil, err
		}
	}
	if err := detach(names); err != nil {
		return nil, nil, err
	}
	return list.List, closed, o.access.RemoveKeysWithRules(ctx, names)
}

func (o *accessOps) declareViews(ctx context.Context, view store.Reader, in *client.DeclaredEdit) (*declared.List, error) {
	list := declared.Read(view)
	current := zoneconfig.ClientViews(view)

	var changed []record.ClientView
	for _, v := range in.Views {
		if err := zoneconfig.NormalizeClientView(&v); err != nil {
			return nil, err
		}

		differs, err := list.DeclareView(in.Owner, &v, current)
		if err != nil {
			return nil, err
		}
		if differs {
			changed = append(changed, v)
		}
	}

	// They are stored together, since clients may move from one to another.
	return list, o.commitInSandbox(ctx, func(now store.Reader) (record.Change, error) { return zoneconfig.SetClientView(now, changed...) })
}

func (o *accessOps) releaseViews(ctx context.Context, view store.Reader, in *client.DeclaredEdit) (*declared.List, error) {
	list := declared.Read(view)
	current := zoneconfig.ClientViews(view)

	var removed []string
	for _, name := range in.RemoveViews {
		isOwn, err := list.ReleaseView(in.Owner, name)
		if err != nil {
			return nil, err
		}
		if isOwn && slices.ContainsFunc(current, func(v record.ClientView) bool { return v.Name == name }) {
			removed = append(removed, name)
		}
	}

	return list, o.commitInSandbox(ctx, func(now store.Reader) (record.Change, error) {
		return zoneconfig.RemoveClientView(now, removed...)
	})
}

func (o *accessOps) declareRules(ctx context.Context, view store.Reader, in *client.DeclaredEdit) (*declared.List, error) {
	list := declared.Read(view)
	added, replaced, err := list.DeclareRules(in.Owner, in.Rules)
	if err != nil || len(added) == 0 {
		return list, err
	}

	for _, rule := range added {
		if err := o.checkTypedRule(ctx, rule); err != nil {
			return nil, fmt.Errorf("rule %s: %w", audit.RuleText(&rule), err)
		}
	}
	return list, o.access.ExchangeRules(ctx, added, replaced)
}

func (o *accessOps) releaseRules(ctx context.Context, view store.Reader, in *client.DeclaredEdit, mayOpen bool,
) (_ *declared.List, closed []record.Name, _ error) {
	list := declared.Read(view)
	removed, err := list.ReleaseRules(in.Owner, in.RemoveRules)
	if err != nil || len(removed) == 0 {
		return list, nil, err
	}

	if !mayOpen {
		closed, err = o.access.CloseDeletedZones(ctx, func(id int, _ record.Name) bool { return slices.Contains(removed, id) })
		if err != nil {
			return nil, nil, err
		}
	}
	return list, closed, o.access.ExchangeRules(ctx, nil, removed)
}

// AuditDeclared gives each object of an applied edit a line in the audit log, if the line of its change
// cannot name them all.
func (o *accessOps) AuditDeclared(ctx context.Context, in *client.DeclaredEdit, index uint64) {
	var lines []string
	add := func(verb, kind, name string) {
		lines = append(lines, fmt.Sprintf("owner %q %s %s %s", in.Owner, verb, kind, name))
	}

	for _, k := range in.Keys {
		add("declared", client.KindKey, k.Name)
	}
	for _, v := range in.Views {
		add("declared", client.KindView, v.Name)
	}
	for _, r := range in.Rules {
		add("declared", client.KindRule, audit.RuleText(&r))
	}
	for _, name := range in.RemoveKeys {
		add("removed", client.KindKey, name)
	}
	for _, name := range in.RemoveViews {
		add("removed", client.KindView, name)
	}
	for _, name := range in.RemoveRules {
		add("removed", client.KindRule, name)
	}

	const opsPerObject = 2 // the object, and its entry in the list of owners
	if o.audit == nil || (len(lines)*opsPerObject <= audit.MaxNamedOps && len(in.RemoveKeys) == 0) {
		return
	}
	for _, line := range lines {
		o.audit.LogAction(ctx, line, index, nil)
	}
}

// ownerOfRule returns the owner whose file declares the rule with an ID, or "".
func (o *accessOps) ownerOfRule(id int) record.OwnerID {
	view, err := settinglist.OrEmpty(o.access.View())
	defer view.Close()
	if err != nil {
		return ""
	}
	return declared.OwnerOfRule(view, id)
}

// hintAtDeclaredRule tells the author of a change that it will not last, unless owner is empty.
func hintAtDeclaredRule(ctx context.Context, owner record.OwnerID) {
	if owner != "" {
		operator.Topic{Code: "declared_rule"}.Hint(ctx,
			fmt.Sprintf("the owner %q declares this rule, so its next `eider sync` restores it; also change its file", owner))
	}
}
