package zones_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
	primary = StartSigningCluster(t, 1, "on")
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

	secondary = StartCluster(t, 1, nil)
	RunEider(t, secondary, "zone", "create", "other.test")
	RunEider(t, secondary, "zone", "create", catalog, "primaries="+node.Query, "catalog=consumer")
	WaitRcode(t, secondary, fmt.Sprintf("plain%d.example", count-1), dns.RcodeSuccess)
	return primary, secondary
}

// A job visits a zone only when it has changed or is due. The test counts allocations, since they do not
// depend on the load of the host.
func TestLongCostDoesNotGrowWithZones(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	const (
		few, many = 20, 200
		// maxPerZone is the tolerance for each further zone. It covers the collection of metrics, and the
		// periodic work that falls into the period on only one of the nodes.
		maxPerZone = 10
		// reaction is the time within which all jobs and the sampled conditions follow a change.
		reaction = 11 * time.Second
		// Work that is due, such as that for new zones, may fall into an attempt.
		attempts = 6
	)
	smallPrimary, smallSecondary := startWithZones(t, few)
	largePrimary, largeSecondary := startWithZones(t, many)
	clusters := []*eidertest.Cluster{smallPrimary, largePrimary, smallSecondary, largeSecondary}

	tolerance := maxPerZone * len(zoneKinds) * (many - few)
	changes := 0
	for _, tt := range []struct {
		name   string
		change func(*eidertest.Cluster)
		period time.Duration
	}{
		{"an idle minute", func(*eidertest.Cluster) {}, time.Minute},
		{"a record", func(c *eidertest.Cluster) {
			WantLines(t, c.Nodes[0], fmt.Sprintf("ADD: h%d.other.test TXT x", changes))
		}, reaction},
		{"a setting", func(c *eidertest.Cluster) {
			RunEider(t, c, "zone", "set", "other.test", fmt.Sprintf("journal=count:%d", 100+changes))
		}, reaction},
	} {
		isConstant := false
		for attempt := 0; attempt < attempts && !isConstant; attempt++ {
			changes++
			counts := countAllocations(t, clusters, tt.change, tt.period)
			t.Logf("%s: the primaries allocate %v times, the secondaries %v times", tt.name, counts[:2], counts[2:])
			isConstant = max(counts[1]-counts[0], counts[3]-counts[2]) <= tolerance
		}
		if !isConstant {
			t.Errorf("%s: want at most %d more allocations with %d zones of each kind", tt.name, tolerance, many)
		}
	}
}

// countAllocations returns the allocations of the node of each cluster for a change and a period after it.
// They include one collection of the metrics, and so of the problems.
func countAllocations(t *testing.T, clusters []*eidertest.Cluster, change func(*eidertest.Cluster), period time.Duration) []int {
	t.Helper()
	const metric = "go_memstats_mallocs_total"
	counts := make([]int, len(clusters))
	for i, c := range clusters {
		counts[i] = -MetricValue(t, c.Nodes[0], metric)
		change(c)
	}

	time.Sleep(period)
	for i, c := range clusters {
		counts[i] += MetricValue(t, c.Nodes[0], metric)
	}
	return counts
}
