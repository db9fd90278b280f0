package monitor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/store/util/suggest"
)

// addSettings reports the keys in which the files of full nodes make them differ, and the stored values
// that they ignore.
func (l *problemList) addSettings(all []NodeStatus) {
	reporting := 0
	departures := map[string]map[string]string{} // values by key and node
	for i := range all {
		n := &all[i]
		report := n.Conditions.Settings
		if report == nil || n.Witness {
			continue
		}

		reporting++
		for key, own := range report.File {
			if !own.Differs {
				continue
			}
			if departures[key] == nil {
				departures[key] = map[string]string{}
			}
			departures[key][n.ID] = own.Value
		}

		for _, key := range slices.Sorted(maps.Keys(report.Ignored)) {
			l.addAtNode(codeSettingsDiffer, n, fmt.Sprintf("the setting %s has no effect: %s", key, report.Ignored[key]),
				"edit the file of the node and run `eider config reload`, or run `"+suggest.Command("eider config unset %v", key)+"`")
		}
	}

	for _, key := range slices.Sorted(maps.Keys(departures)) {
		values := departures[key]
		allAgree := len(values) == reporting && len(slices.Compact(slices.Sorted(maps.Values(values)))) == 1
		if allAgree {
			continue
		}

		next := fmt.Sprintf("compare them with `eider config show --origin`, store one value with `%s`, "+
			"remove the key from the files, and run `eider config reload` there", suggest.Command("eider config set %v=VALUE", key))
		if config.IsRaftTimeout(key) {
			next = "give all files the same value, and restart the nodes one at a time"
		}
		l.add(codeSettingsDiffer, Problem{
			Cause: fmt.Sprintf("the nodes differ in the setting %s, because of the configuration file of node %s",
				key, strings.Join(slices.Sorted(maps.Keys(values)), ", node ")),
			Next: next,
		})
	}
}

// UnmatchableRule is an access rule that cannot work, for example because it names a missing view.
type UnmatchableRule = nodestatus.UnmatchableRule

func (l *problemList) addUnmatchableRules(rules []UnmatchableRule) {
	for _, r := range rules {
		next := "if you need it, add it again with the right name; then run"
		if r.Next != "" {
			next = r.Next + "; to remove it, run"
		}
		l.add(codeRuleUnmatchable, Problem{
			Subject: fmt.Sprintf("rule %d", r.ID), Cause: r.Cause,
			Next: fmt.Sprintf("`eider acl list` shows the rule; %s `%s`", next, suggest.Command("eider acl remove %v", r.ID)),
		})
	}
}

// addProxyRules adds one problem for each rule, although nodes can have different proxies.
func (l *problemList) addProxyRules(nodes []NodeStatus) {
	var ids []int
	for i := range nodes {
		ids = append(ids, nodes[i].Conditions.ProxyRules...)
	}
	slices.Sort(ids)

	for _, id := range slices.Compact(ids) {
		l.add(codeRuleMatchesProxy, Problem{
			Cause: fmt.Sprintf("rule %d matches a proxy in proxy_from, and so all its clients", id),
			Next:  "list the proxies for HTTP, so that rules see their clients: `eider config set http_proxy_from=PREFIXES`",
		})
	}
}
