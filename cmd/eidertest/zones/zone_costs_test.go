package zones_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// zoneKind is a kind of zone for which a background job exists.
type zoneKind struct {
	apex     string // with %d for the number of the zone
	settings string // members of a JSON object; PARENT is the address of the node
	line     string // an input line, with %d like apex
}

// With this propagation time, the next poll of a parent zone is due after an hour.
const signedSlowly = `"dnssec":"on,propagation=60h"`

var zoneKinds = []zoneKind{
	{apex: "plain%d.example"},
	{apex: "signed%d.example", settings: signedSlowly},
	{apex: "polled%d.example", settings: signedSlowly + `,"parent":"PARENT"`},
	{apex: "child%d.parent.test", settings: signedSlowly, line: "ADD: child%d.parent.test NS ns.example."},
	{apex: "alias%d.example", line: "ADD: www.alias%d.example ALIAS target.other.test."},
	{apex: "pool%d.example", line: "ADD: www.pool%d.example POOL 192.0.2.1"},
	{apex: "%d.10.in-addr.arpa", settings: `"reverse":"auto"`},
}

// startWithZones starts a primary with count zones of each kind, and a secondary that follows its catalog.
func startWithZones(t *testing.T, count int) (primary, secondary *eidertest.Cluster) {
	t.Helper()
	const catalog = "all-zones.invalid."
	patient := map[string]any{"propose": "1m"} // a busy host signs a batch slowly
	primary = StartCluster(t, 1, map[string]any{"secret_file": "secret.key", "timeouts": patient})
	RunEider(t, primary, "key", "init-secret")
	node := primary.Nodes[0]
	RunEider(t, primary, "zone", "create", catalog, "--ns", "invalid", "catalog=producer", "feed=all-zones")
	RunEider(t, primary, "acl", "add", "--zone", catalog, "--members", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	RunEider(t, primary, "zone", "create", "other.test", "feed=off")
	RunEider(t, primary, "zone", "create", "example", "feed=off")
	RunEider(t, primary, "zone", "create", "parent.test", "dnssec=on")
	WantLines(t, node, "ADD: target.other.test A 192.0.2.1")

	for _, kind := range zoneKinds {
		settings := strings.Replace(kind.settings, "PARENT", strings.Replace(node.Query, ":", "@", 1), 1)
		var ops []string
		for i := range count {
			ops = append(ops, fmt.Sprintf(`{"do":"create-zone","name":"%s.","settings":{%s}}`, fmt.Sprintf(kind.apex, i), settings))
		}
		for batch := range slices.Chunk(ops, 20) {
			RunEider(t, primary, "api", "/eider/v1/changes", `{"ops":[`+strings.Join(batch, ",")+`]}`)
		}

		if kind.line != "" {
			var lines []string
			for i := range count {
				lines = append(lines, fmt.Sprintf(kind.line, i))
			}
			WantLines(t, node, lines...)
		}
	}

	secondary = StartCluster(t, 1, map[string]any{"timeouts": patient})
	RunEider(t, secondary, "zone", "create", "other.test")
	RunEider(t, secondary, "zone", "create", catalog, "primaries="+node.Query, "catalog=consumer")
	WaitRcode(t, secondary, fmt.Sprintf("plain%d.example", count-1), dns.RcodeSuccess)
	return primary, secondary
}

// A job visits a zone only when it has changed or is due. The test counts allocations, since they hardly
// depend on the load of the host.
func TestLongCostDoesNotGrowWithZones(t *testing.T) {
	eidertest.Long(t)
	SkipIfSigned(t, "it signs its own zones")
	t.Parallel()

	const (
		few, many = 20, 200
		// maxPerZone is the tolerance for each further zone. It covers the variation between two equal nodes.
		maxPerZone = 2
		// reaction is the time within which all jobs and the sampled conditions follow a change.
		reaction = 11 * time.Second
		// patience limits the attempts of a case. Work that is due spoils an attempt: that for the new zones,
		// the audits, and the revalidation of signatures, which can take minutes.
		patience = 8 * time.Minute
	)

	smallPrimary, smallSecondary := startWithZones(t, few)
	largePrimary, largeSecondary := startWithZones(t, many)
	pairs := []clusterPair{
		{role: "primary", small: smallPrimary, large: largePrimary}, {role: "secondary", small: smallSecondary, large: largeSecondary},
	}

	tolerance := maxPerZone * len(zoneKinds) * (many - few)
	changes := 0
	tests := []struct {
		name   string
		change func(*eidertest.Cluster)
		period time.Duration
	}{
		{
			name: "a record",
			change: func(c *eidertest.Cluster) {
				WantLines(t, c.Nodes[0], fmt.Sprintf("ADD: h%d.other.test TXT x", changes))
			},
			period: reaction,
		},
		{
			name: "a setting",
			change: func(c *eidertest.Cluster) {
				RunEider(t, c, "zone", "set", "other.test", fmt.Sprintf("journal=count:%d", 100+changes))
			},
			period: reaction,
		},
		{name: "an idle minute", change: func(*eidertest.Cluster) {}, period: time.Minute}, // last, so that the new zones are at rest
	}

	for _, tt := range tests {
		// A cost that grows with the zones shows in every attempt, so a pair needs only one without it.
		unproven := pairs
		for deadline := time.Now().Add(patience); len(unproven) > 0; {
			require.False(t, time.Now().After(deadline),
				"%s: want at most %d more allocations on the %s with %d zones of each kind than with %d",
				tt.name, tolerance, unproven[0].role, many, few)

			changes++
			counts := countAllocations(t, unproven, tt.change, tt.period)
			var growing []clusterPair

			for _, pair := range unproven {
				small := counts[pair.small]
				large := counts[pair.large]
				t.Logf("%s: the %s allocates %d times with few zones, and %d times with many", tt.name, pair.role, small, large)
				if large-small > tolerance {
					growing = append(growing, pair)
				}
			}

			unproven = growing
		}
	}
}

// clusterPair is two single nodes that differ only in their number of zones.
type clusterPair struct {
	role         string
	small, large *eidertest.Cluster
}

// countAllocations returns the allocations of the node of each cluster for a change and a period after it.
// They include one collection of the metrics, and so of the problems.
func countAllocations(
	t *testing.T, pairs []clusterPair, change func(*eidertest.Cluster), period time.Duration,
) map[*eidertest.Cluster]int {
	t.Helper()
	var clusters []*eidertest.Cluster
	for _, pair := range pairs {
		clusters = append(clusters, pair.small, pair.large)
	}

	counts := map[*eidertest.Cluster]int{}
	for _, c := range clusters {
		counts[c] = -totalAllocations(t, c.Nodes[0])
		change(c)
	}

	time.Sleep(period)
	for _, c := range clusters {
		counts[c] += totalAllocations(t, c.Nodes[0])
	}
	return counts
}

// totalAllocations returns the allocations of a node since its start. It repeats a scrape that a busy
// host answers too late.
func totalAllocations(t *testing.T, node *eidertest.Node) int {
	t.Helper()
	var total float64
	var err error
	isRead := func() bool {
		total, err = node.Figure("go_memstats_mallocs_total")
		return err == nil
	}
	require.NoError(t, eidertest.Until("the metrics", isRead), "want the metrics of the node: %v", err)
	return int(total)
}
