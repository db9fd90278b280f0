package api

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// configNodeWait limits each wait for the other nodes, so that one that hangs fails no request.
const configNodeWait = time.Second

func getConfig(c *endpoint.Call, view store.Reader) error {
	return c.WriteJSON(http.StatusOK, describeConfig(replicated.Read(view), c.Admin.Cluster(c.R.Context())))
}

// describeConfig combines the stored values with the defaults and the reports of the nodes.
func describeConfig(stored map[string]string, st monitor.ClusterStatus) client.ClusterConfig {
	out := client.ClusterConfig{Node: st.Responder}
	reports := map[string]*config.SettingsReport{}
	for i := range st.Nodes {
		if n := &st.Nodes[i]; n.Conditions.Settings == nil {
			out.Unknown = append(out.Unknown, n.ID)
		} else {
			reports[n.ID] = n.Conditions.Settings.With(stored) // in a dry run, the nodes do not have these values
		}
	}

	values := config.SettingValues(nil)
	maps.Copy(values, stored)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		s := client.ConfigSetting{Key: key, Value: values[key], Origin: client.OriginDefault}
		if _, ok := stored[key]; ok {
			s.Origin = client.OriginCluster
		}
		if strings.HasSuffix(key, replicated.SealedSuffix) {
			s.Value = "(encrypted)"
		}

		s.Files = map[string]string{}
		s.Ignored = map[string]string{}
		for id, report := range reports {
			if own, ok := report.File[key]; ok {
				s.Files[id] = own.Value
			}
			if reason, ok := report.Ignored[key]; ok {
				s.Ignored[id] = reason
			}
		}
		out.Settings = append(out.Settings, s)
	}

	return out
}

func changeConfig(ctx context.Context, c *endpoint.Call, in client.ConfigChange) (done client.Changed, err error) {
	keys := slices.Concat(slices.Collect(maps.Keys(in.Set)), in.Unset)
	if err := checkConfigChange(ctx, c, keys, in.Set); err != nil {
		return done, err
	}

	var before map[string]string
	err = c.EditVersioned(ctx, replicated.Plural, func(view store.Reader) (record.Change, error) {
		before = replicated.Read(view)
		change, err := replicated.Change(view, in.Set, in.Unset)
		if err == nil && len(change.Ops) == 0 { // the view may be outdated, so the leader has to confirm its version
			change.Ops = []record.Op{{Kind: record.OpSetting, Type: record.SettingConfigs, Data: change.Pre[0].Data}}
		}
		return change, err
	})
	if err != nil {
		return done, err
	}

	view, err := c.Admin.LocalView()
	if err != nil {
		return done, err
	}
	done.Index = view.Index()
	stored := replicated.Read(view)
	feedsSecondaries := slices.ContainsFunc(access.RulesIn(view), func(r access.Rule) bool { return r.Members })
	view.Close()

	if !c.Admin.IsSandbox() {
		wait, cancel := context.WithTimeout(ctx, configNodeWait)
		defer cancel()
		c.Admin.Served(wait, done.Index)
	}

	for _, key := range []string{"query_acl.allow", "query_acl.deny", "proxy_from", "http_proxy_from"} {
		if text := sweepingEffect(key, stored[key]); text != "" && text != sweepingEffect(key, before[key]) {
			operator.Topic{Code: "setting_sweeping"}.Warn(ctx, text)
		}
	}

	limitsQueries := in.Set["query_acl.allow"] != "" || in.Set["query_acl.deny"] != ""
	if limitsQueries && stored[replicated.HTTPSPrefix+"directory"] != "" {
		operator.Warn(ctx, "the certificates of `eider https` are only renewed if query_acl allows the queries of the CA")
	}
	if limitsQueries && feedsSecondaries {
		operator.Warn(ctx, "query_acl does not reach the secondaries for all zones or for a catalog: "+
			"they answer all clients unless you restrict queries there")
	}

	warnOfOverrides(ctx, describeConfig(stored, quickStatus(ctx, c)), keys)
	return done, nil
}

// checkConfigChange returns an error if the caller may not make a change. keys are those that it
// sets or unsets, and values are the new values.
func checkConfigChange(ctx context.Context, c *endpoint.Call, keys []string, values map[string]string) error {
	if err := c.Caller.CheckSettingsPermission(); err != nil {
		return err
	}

	if len(keys) == 0 {
		return endpoint.Invalidf(`no settings given; for example {"set": {"limits.rrl": "500"}}`)
	}
	for _, key := range keys {
		if strings.HasPrefix(key, replicated.HTTPSPrefix) {
			return endpoint.Invalidf("cannot change %.80q alone; use `eider https enable` or `eider https disable`", key)
		}
	}
	return checkFactorSetting(ctx, c, values)
}

// maxSweepingBits is the length up to which a prefix contains nearly all clients, as 2000::/3 does.
const maxSweepingBits = 3

// sweepingEffect describes how a list of prefixes shuts out or trusts nearly all clients, or returns "".
func sweepingEffect(key, value string) string {
	var covered, others []string
	for _, family := range []string{"IPv4", "IPv6"} {
		coversFamily := func(text string) bool {
			p, err := netip.ParsePrefix(text)
			return err == nil && p.Bits() <= maxSweepingBits && p.Addr().Is4() == (family == "IPv4")
		}
		if slices.ContainsFunc(strings.Split(value, ","), coversFamily) {
			covered = append(covered, family)
		} else {
			others = append(others, family)
		}
	}
	switch {
	case key == "query_acl.allow" && value != "" && len(others) > 0:
		return fmt.Sprintf("query_acl.allow refuses all %s clients that it does not list, including public resolvers, for all zones; "+
			"to allow them: eider config unset query_acl.allow", strings.Join(others, " and "))
	case key == "query_acl.deny" && len(covered) > 0:
		return fmt.Sprintf("query_acl.deny refuses nearly all %s clients, for all zones; to allow them: eider config unset query_acl.deny",
			strings.Join(covered, " and "))
	case key == "proxy_from" && len(covered) > 0:
		return fmt.Sprintf("proxy_from trusts nearly all %s clients: they can claim any address, and queries without a PROXY header fail; "+
			"list only your proxies", strings.Join(covered, " and "))
	case key == "http_proxy_from" && len(covered) > 0:
		return fmt.Sprintf("http_proxy_from trusts nearly all %s clients: they can claim any address; list only your proxies",
			strings.Join(covered, " and "))
	case key == "proxy_from" && slices.ContainsFunc(strings.Split(value, ","), containsLocalhost):
		return "proxy_from lists this host, so its queries fail unless they use the PROXY protocol; " +
			"for a proxy in front of the web interface, use http_proxy_from instead"
	}
	return ""
}

// containsLocalhost reports whether an address or a prefix contains a default source of local queries.
func containsLocalhost(text string) bool {
	p, err := zoneconfig.ParseRulePrefix(text)
	return err == nil && (p.Contains(netip.AddrFrom4([4]byte{127, 0, 0, 1})) || p.Contains(netip.IPv6Loopback()))
}

func quickStatus(ctx context.Context, c *endpoint.Call) monitor.ClusterStatus {
	ctx, cancel := context.WithTimeout(ctx, configNodeWait)
	defer cancel()
	return c.Admin.Cluster(ctx)
}

// checkFactorSetting refuses to require second factors that a node could not store.
func checkFactorSetting(ctx context.Context, c *endpoint.Call, set map[string]string) error {
	value := config.SettingValues(set)["second_factor"]
	if value != config.FactorAdmins && value != config.FactorEveryone {
		return nil
	}
	for _, n := range quickStatus(ctx, c).Nodes {
		if n.SecretID == access.NoSecret && !n.Witness {
			return endpoint.Invalidf(`second_factor: %q requires "secret_file", which seals second factors; node %s has none`, value, n.ID)
		}
	}
	return nil
}

// warnOfOverrides names the nodes on which a change of keys has no effect.
func warnOfOverrides(ctx context.Context, all client.ClusterConfig, keys []string) {
	for _, s := range all.Settings {
		if !slices.Contains(keys, s.Key) {
			continue
		}
		for _, id := range slices.Sorted(maps.Keys(s.Files)) {
			operator.Warn(ctx, fmt.Sprintf("node %s overrides %s with %q in its file; remove the key there, and run `eider config reload`",
				id, s.Key, phrase.Truncate(s.Files[id])))
		}
		for _, id := range slices.Sorted(maps.Keys(s.Ignored)) {
			operator.Warn(ctx, fmt.Sprintf("node %s ignores %s: %s", id, s.Key, s.Ignored[id]))
		}
	}
	for _, id := range all.Unknown {
		operator.Warn(ctx, fmt.Sprintf("node %s does not respond; it follows once it has caught up, unless its file has the key", id))
	}
}
