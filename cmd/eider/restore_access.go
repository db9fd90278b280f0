package main

import (
	"context"
	"encoding/json"
	"time"

	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// restoreAccess restores keys and access rules. Without --exact it keeps newer keys, since their
// secrets could not be recovered, and the rules of zones that are not in the backup.
// record.SettingAccess is written last with a higher version, which makes the nodes reload
// everything.
func (r *restorer) restoreAccess(ctx context.Context) error {
	keys, rules, err := r.accessToKeep(ctx)
	if err != nil {
		return err
	}
	var ops []record.Op
	size, used := 0, 0
	for _, first := range []record.Setting{record.SettingKeys, record.SettingRules} {
		for i := range record.Setting(record.MaxAccess) {
			op := record.Op{Kind: record.OpSetting, Type: first + i}
			v := r.view.Setting(op.Type)
			if v == nil && first == record.SettingRules && len(rules) > 0 {
				if v, err = json.Marshal(rules[0]); err != nil {
					return err
				}
				rules, used = rules[1:], int(i)+1
			}
			if v != nil {
				op.Data, size = [][]byte{v}, size+len(v)
			}
			ops = append(ops, op)
			if size > maxSettingsData {
				if err := r.propose(ctx, "keys and access rules", ops); err != nil {
					return err
				}
				ops, size = nil, 0
			}
		}
	}
	last := record.Op{Kind: record.OpSetting, Type: record.SettingAccess, Data: [][]byte{access.RestoredWithRules(r.view.Setting(record.SettingAccess), used, time.Now())}}
	if err := r.propose(ctx, "keys and access rules", append(ops, last)); err != nil {
		return err
	}
	for i := range rules {
		r.warnRuleRemoved(&rules[i])
	}
	for _, k := range keys {
		err := r.retryWithoutLeader(ctx, func() error { _, err := r.node.AddKey(ctx, k); return err })
		if err != nil {
			r.failures++
			printNotice(r.c, "restore: key %s, which is not in the backup, was lost: %v", k.Name, err)
		}
	}
	return nil
}

// accessToKeep returns the current keys and rules to keep in addition to those of the backup, and
// warns of the others.
func (r *restorer) accessToKeep(ctx context.Context) (keys []client.Key, rules []access.Rule, err error) {
	if r.c.Bool("exact") {
		return nil, nil, nil
	}
	infos, err := r.node.Keys(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, info := range infos {
		name, err := record.ParseName(info.Name)
		if err != nil || access.HasKey(r.view, name) {
			continue
		}
		k, err := r.node.Key(ctx, name)
		if err != nil {
			printNotice(r.c, "restore: warning: key %s is not in the backup and will be removed: %v", info.Name, err)
			continue
		}
		keys = append(keys, k)
	}
	here, err := r.node.Rules(ctx)
	if err != nil {
		return nil, nil, err
	}
	saved := make(map[string]bool)
	for _, rule := range access.RulesIn(r.view) {
		saved[audit.RuleText(&rule)] = true
	}
	for _, rule := range here {
		rule.ID = 0
		switch {
		case saved[audit.RuleText(&rule)]:
		case rule.Zone != access.EveryZone && r.savedZones[rule.Zone.Lower()] == nil:
			rules = append(rules, rule)
		default:
			r.warnRuleRemoved(&rule)
		}
	}
	return keys, rules, nil
}

// warnRuleRemoved prints the command that adds a removed rule again.
func (r *restorer) warnRuleRemoved(rule *access.Rule) {
	printNotice(r.c, "restore: warning: an access rule that is not in the backup will be removed; to add it again: eider acl add %s", audit.RuleText(rule))
}
