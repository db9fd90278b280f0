package api_test

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

const (
	// fewItems and manyItems are the numbers of zones, records, pools, aliases and history entries.
	fewItems, manyItems = 30, 300
	// maxGrowth is the accepted factor between their costs. It is 10 for a linear cost, and up to 100
	// for a quadratic one.
	maxGrowth = 15
	// spareAllocations covers the periodic work of a node during a cheap request, and spareBytes a
	// warning that only one node has.
	spareAllocations, spareBytes = 20_000, 2000
	// minItemsPerEntry is the number of further items for which a command may need a further log entry.
	minItemsPerEntry = 4
	// costAttempts is the number of measurements of which one must pass. Background work only adds to
	// a cost, while faster growth shows in each of them.
	costAttempts = 8
)

// costQueries contains the parameters of GET routes: the required ones, and those that select the most data.
var costQueries = map[string]string{
	"/api/v1/servers/{server}/search-data": "?q=*&max=100000",
	"/eider/v1/arrived":                    "?zone={zone}&within=0s",
	"/eider/v1/changes":                    "?diff=1&all=1&limit=1000",
	"/eider/v1/explain":                    "?name=a0.{zone}.&type=A&from=192.0.2.1",
	"/eider/v1/lookup":                     "?name=a0.{zone}.&type=A",
	"/eider/v1/may":                        "?name=a0.{zone}.&type=A",
	"/eider/v1/replacements":               "?old=192.0.2.1&new=192.0.2.2",
	"/eider/v1/undo":                       "?since=2020-01-01T00:00:00Z",
	"/eider/v1/zones/{zone}/diff":          "?from=1",
	"/eider/v1/zones/{zone}/history":       "?diff=1&all=1&limit=1000",
	"/eider/v1/zones/{zone}/pools":         "?brief=1", // the released form repeats all names in each pool
	"/v1/changes":                          "?diff=1&all=1&limit=1000",
	"/v1/dnssec/check":                     "?zone={zone}",
	"/v1/dump":                             "?zone={zone}",
	"/v1/zone":                             "?zone={zone}",
	"/v1/zone/diff":                        "?zone={zone}&from=1",
	"/v1/zone/history":                     "?zone={zone}&limit=1000",
}

// endlessRoutes stream until the client disconnects.
var endlessRoutes = []string{"/eider/v1/watch", "/v1/tail"}

// routesWithoutSubject may fail, since the nodes lack the single key, view or service that they concern.
var routesWithoutSubject = []string{
	"/api/v1/servers/{server}/networks/{ip}/{prefixlen}", "/api/v1/servers/{server}/tsigkeys/{id}",
	"/api/v1/servers/{server}/views/{view}", "/api/v1/servers/{server}/zones/{zone}/cryptokeys/{id}",
	"/eider/v1/account/factor", "/eider/v1/countries", "/eider/v1/keys/{id}", "/eider/v1/signin/openid", "/eider/v1/signin/openid/back",
	"/eider/v1/views/{name}", "/v1/dnssec/keys/export", "/v1/keys/export", "/v1/secret/export",
}

// bulkCommand is a command for many zones or records.
type bulkCommand struct {
	prepare func(*sizedNode) // gives the command its work before each measurement; may be nil
	line    string           // for a shell; $SINCE and $SERIAL are the time and the serial of many.test before prepare

	isRead         bool // it has no dry run
	hasEntryPerOne bool // it treats each item on its own
}

var bulkCommands = map[string]bulkCommand{
	"load":     {prepare: (*sizedNode).editFiles, line: "eider zone load zones"},
	"sync":     {prepare: (*sizedNode).editFiles, line: "eider zone sync --yes zones"},
	"add":      {prepare: (*sizedNode).writeRecords, line: "eider record add --file records"},
	"console":  {prepare: (*sizedNode).writeRecords, line: "sed 's/^/ADD: /' records | eider console", hasEntryPerOne: true},
	"replace":  {prepare: (*sizedNode).syncZones, line: replaceLine},
	"set":      {line: "ls zones | sed s/zone$// | eider zone set - journal=count:10$ROUND", hasEntryPerOne: true},
	"owner":    {prepare: (*sizedNode).addOwnedRecords, line: "eider owner release --from script"},
	"rollback": {prepare: changeOneByOne("TXT x"), line: "eider zone rollback many.test $SERIAL"},
	"restore":  {prepare: (*sizedNode).backUpAndSync, line: "eider restore --yes saved$ROUND"},
	"ttl":      {prepare: changeOneByOne("TXT x"), line: "eider record ttl --force --zone many.test --all 10$ROUND"},
	"backup":   {line: "eider backup saved$ROUND", isRead: true},
	"verify":   {line: "ls zones | sed s/zone$// | eider zone delegation -", isRead: true, hasEntryPerOne: true},

	"undo of records":       {prepare: changeOneByOne("TXT x"), line: undoLine},
	"undo of delegations":   {prepare: changeOneByOne("NS ns.example."), line: undoLine},
	"undo of a sync":        {prepare: (*sizedNode).syncZones, line: undoLine, hasEntryPerOne: true},
	"undo of a replacement": {prepare: (*sizedNode).replaceInZones, line: undoLine},
}

const (
	replaceLine = "eider record replace --yes original replaced"
	undoLine    = "eider undo --yes --since $SINCE"
)

// No request grows faster than its job. The test only counts, so that the load of the host does not
// matter. `eider-bench -only requests` measures the CPU time.
func TestCostsGrowLinearly(t *testing.T) {
	SkipIfSigned(t, "signing in the background would dominate the counts")
	t.Parallel()
	small := startSizedNode(t, fewItems)
	large := startSizedNode(t, manyItems)

	compare := func(name string, maxMoreEntries int, measure func(*sizedNode) []requestCost) {
		isLinear := func(few, many requestCost) bool {
			return many.allocations <= maxGrowth*few.allocations+spareAllocations &&
				many.bytes <= maxGrowth*few.bytes+spareBytes &&
				many.entries <= few.entries+maxMoreEntries
		}
		for range costAttempts {
			few := measure(small) // each time, so that both nodes grow alike
			many := measure(large)
			t.Logf("%s: %+v, and %+v", name, few, many)
			if slices.EqualFunc(few, many, isLinear) {
				return
			}
		}
		assert.Fail(t, name+" grows too fast", "from %d to %d items", fewItems, manyItems)
	}

	for _, pattern := range getRoutes(t, small.node) {
		compare("GET "+pattern, 0, func(n *sizedNode) []requestCost {
			return []requestCost{n.costOf(func() string { return n.get(pattern) })}
		})
	}

	for _, name := range slices.Sorted(maps.Keys(bulkCommands)) {
		command := bulkCommands[name]
		maxMoreEntries := (manyItems - fewItems) / minItemsPerEntry
		if command.hasEntryPerOne {
			maxMoreEntries += manyItems
		}
		compare(name, maxMoreEntries, func(n *sizedNode) []requestCost { return n.costsOfCommand(command) })
	}
}

// getRoutes returns the patterns of the GET routes of all APIs.
func getRoutes(t *testing.T, node *eidertest.Node) (patterns []string) {
	t.Helper()
	for pattern, methods := range APIContractOf(t, node).Paths {
		if _, ok := methods["get"]; ok {
			patterns = append(patterns, pattern)
		}
	}
	for _, r := range client.Routes() {
		if r.Method == http.MethodGet {
			patterns = append(patterns, r.Path)
		}
	}

	slices.Sort(patterns)
	return slices.DeleteFunc(patterns, func(pattern string) bool { return slices.Contains(endlessRoutes, pattern) })
}

// requestCost contains the allocations of the node, the size of the response, and the new log entries.
type requestCost struct{ allocations, bytes, entries int }

// sizedNode is a single node with count small zones, and the zone many.test with count items of each kind.
type sizedNode struct {
	t       *testing.T
	cluster *eidertest.Cluster
	node    *eidertest.Node
	token   string
	count   int

	round  int       // makes the names and data of each measurement new
	since  time.Time // start of the period to undo
	serial uint32    // of many.test at that time
}

const sizedZoneStart = "$TTL 60\n@ SOA ns hostmaster 1 3600 900 604800 300\n@ NS ns\nns A 192.0.2.1\n"

func startSizedNode(t *testing.T, count int) *sizedNode {
	t.Helper()
	config := refusingResolver(t)
	config["timeouts"] = map[string]any{"propose": "1m"}
	c := NewCluster(t, 1, config)
	c.Nodes[0].Env = append(c.Nodes[0].Env, "GODEBUG=memprofilerate=0") // an empty heap profile is cheap to fetch
	require.NoError(t, c.StartAll())
	WaitLeader(t, c.Nodes[0])
	n := &sizedNode{t: t, cluster: c, node: c.Nodes[0], token: APIToken(t, c, "robot", "admin"), count: count}

	require.NoError(t, os.Mkdir(filepath.Join(c.Dir, "zones"), 0o755))
	n.editFiles()
	n.write("parent.test.zone", sizedZoneStart+n.lines("z%[1]d NS ns.z%[1]d\nns.z%[1]d A 192.0.2.1\n"))
	n.write("many.test.zone", sizedZoneStart+n.lines("t%[1]d A 192.0.2.7\na%[1]d ALIAS t%[1]d\np%[1]d POOL 192.0.2.10 192.0.2.11\n"))
	n.shell("eider zone load parent.test.zone many.test.zone zones")
	changeOneByOne("TXT x")(n)
	for i := range count {
		WaitData(t, n.node, fmt.Sprintf("a%d.many.test.", i), dns.TypeA, "192.0.2.7")
	}
	return n
}

// costOf measures a request, which returns its response.
func (n *sizedNode) costOf(request func() string) requestCost {
	entries := n.appliedIndex()
	allocations := n.allocations()
	response := request()
	return requestCost{n.allocations() - allocations, len(response), n.appliedIndex() - entries}
}

// allocations returns the exact count from the heap profile. The metric lags by thousands for each core.
func (n *sizedNode) allocations() (total int) {
	profile, err := n.node.Fetch("/debug/pprof/heap?debug=1", eidertest.Patience)
	require.NoError(n.t, err)

	_, rest, _ := strings.Cut(string(profile), "# Mallocs = ")
	_, err = fmt.Sscan(rest, &total)
	require.NoError(n.t, err)
	return total
}

func (n *sizedNode) appliedIndex() int {
	var status struct{ Applied int }
	testenv.Until(n.t, "the status", func() bool { return n.node.Get("/v1/status", &status) == nil })
	return status.Applied
}

// get returns the response of a route.
func (n *sizedNode) get(pattern string) string {
	path := strings.NewReplacer("{zone}", "many.test", "{server}", "localhost", "{kind}", "X-A", "{id}", "1",
		"{name}", "none", "{view}", "none", "{ip}", "192.0.2.0", "{prefixlen}", "24").Replace(pattern + costQueries[pattern])

	response, err := n.fetch(path)
	if err != nil {
		assert.Contains(n.t, routesWithoutSubject, pattern, "%v; add the parameters of the route to costQueries", err)
	}
	return response
}

func (n *sizedNode) fetch(path string) (string, error) {
	if strings.HasPrefix(path, "/v1/") {
		body, err := n.node.Fetch(path, eidertest.Patience)
		return string(body), err
	}

	status, body, _ := APIClient{T: n.t, Node: n.node, Token: n.token}.DoWithRetry(http.MethodGet, path, "")
	if status != http.StatusOK {
		return body, fmt.Errorf("GET %s: %d %s", path, status, body)
	}
	return body, nil
}

// costsOfCommand returns the cost of the dry run of a command, if it has one, and that of the command.
func (n *sizedNode) costsOfCommand(command bulkCommand) (costs []requestCost) {
	n.round++
	n.since = time.Now()
	n.serial = ZoneSerial(n.t, n.node, "many.test.")
	if command.prepare != nil {
		command.prepare(n)
	}

	if !command.isRead {
		dryRun := strings.Replace(command.line, " --yes", "", 1) + " --dry-run"
		costs = append(costs, n.costOf(func() string { return n.shell(dryRun) }))
	}
	return append(costs, n.costOf(func() string { return n.shell(command.line) }))
}

func (n *sizedNode) shell(line string) string {
	return RunShell(n.t, n.cluster, line,
		"SINCE="+n.since.UTC().Format(time.RFC3339Nano), fmt.Sprint("SERIAL=", n.serial), fmt.Sprint("ROUND=", n.round))
}

// lines repeats a text for each item. Its arguments are the number of the item, and the round.
func (n *sizedNode) lines(format string) string {
	var text strings.Builder
	for i := range n.count {
		fmt.Fprintf(&text, format, i, n.round)
	}
	return text.String()
}

func (n *sizedNode) write(name, text string) {
	WriteFile(n.t, filepath.Join(n.cluster.Dir, name), text)
}

// editFiles changes a record in the file of each small zone.
func (n *sizedNode) editFiles() {
	for i := range n.count {
		n.write(fmt.Sprintf("zones/z%d.parent.test.zone", i), fmt.Sprintf("%s@ TXT \"original %d\"\n", sizedZoneStart, n.round))
	}
}

func (n *sizedNode) syncZones() {
	n.editFiles()
	n.shell("eider zone sync --yes zones")
}

func (n *sizedNode) backUpAndSync() {
	n.shell("eider backup saved$ROUND")
	n.syncZones()
}

func (n *sizedNode) replaceInZones() {
	n.syncZones()
	n.since = time.Now()
	n.shell(replaceLine)
}

func (n *sizedNode) writeRecords() { n.write("records", n.lines("r%d-%d.many.test. 60 TXT x\n")) }

func (n *sizedNode) addOwnedRecords() {
	n.writeRecords()
	n.shell("eider record add --owner script --file records")
}

// changeOneByOne returns a function that adds names with this type and data, each in a change of its own.
func changeOneByOne(data string) func(*sizedNode) {
	return func(n *sizedNode) {
		for line := range strings.Lines(n.lines("ADD: h%d-%d.many.test. " + data + "\n")) { // pipelined lines would share changes
			WantLines(n.t, n.node, strings.TrimSpace(line))
		}
	}
}
