package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// recordsNode is a cluster of one node in the process of the test, and a primary for its transfers.
type recordsNode struct {
	*eidertest.Node
	config, logFile string
	token           string
	client          *client.Client
	stop            func()

	primary      string   // address and port
	primaryZones sync.Map // the records of each zone ([]dns.RR), by name; the SOA and base records come first
}

func startRecordsNode(t *testing.T, secretFile string) *recordsNode {
	dir, err := os.MkdirTemp("", "eider") // socket paths must be short
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	c, err := eidertest.New("", dir, 1, object{
		"secret_file": secretFile, "limits": object{"tune_threads": false, "workers": 1}, "timeouts": object{"propose": "1m"},
		"resolvers": []string{"127.0.0.1:9"}, // instead of those of the host
	})
	require.NoError(t, err)
	if _, err := os.Stat(secretFile); err != nil {
		status := runConcurrently(t.Context(), io.Discard, "key", "init-secret", "-c", c.Config)
		require.Equal(t, exit.OK, status, "key init-secret exited with status %d", status)
	}

	n := &recordsNode{Node: c.Nodes[0], config: c.Config, logFile: filepath.Join(dir, "log")}
	n.startPrimary(t)
	n.start(t)
	t.Cleanup(func() { n.stop() })

	n.mustRun(t, "", "view", "set", "office", "198.51.100.0/24")
	n.mustRun(t, "", "acl", "add", "--zone", "*", "--prefix", "127.0.0.1", "--allow", "update")
	n.token = strings.Fields(n.mustRun(t, "", "token", "add", "test"))[0]
	return n
}

// start starts the node with an empty log file, and waits until it accepts changes.
func (n *recordsNode) start(t *testing.T, flags ...string) {
	log, err := os.Create(n.logFile)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context())) // the node can outlive a subtest
	var running sync.WaitGroup
	running.Go(func() { runConcurrently(ctx, log, append([]string{"node", "-c", n.config, "-n", n.ID}, flags...)...) })

	n.client = client.New(n.Socket)
	n.stop = func() {
		n.client.Close()
		cancel()
		running.Wait()
		log.Close()
	}

	testenv.Until(t, "the node is the leader", func() bool {
		st, err := n.client.Status(ctx)
		hasStarted := st.Leader != "" && !st.AnsweringSince.IsZero()
		return err == nil && hasStarted && st.ClusterLevel == st.Level
	})
}

func (n *recordsNode) startPrimary(t *testing.T) {
	free, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	n.primary = fmt.Sprintf("127.0.0.1:%d", free[0])
	for _, network := range []string{"udp", "tcp"} {
		resolvertest.Start(t, &dns.Server{Net: network, Addr: n.primary, Handler: dns.HandlerFunc(n.servePrimary)})
	}
}

// servePrimary answers SOA queries and transfers. An IXFR adds everything after the base records.
func (n *recordsNode) servePrimary(w dns.ResponseWriter, query *dns.Msg) {
	stored, ok := n.primaryZones.Load(query.Question[0].Name)
	if !ok {
		_ = w.WriteMsg(new(dns.Msg).SetRcode(query, dns.RcodeRefused))
		return
	}
	records := stored.([]dns.RR)
	soa := records[:1]

	answer := soa
	switch query.Question[0].Qtype {
	case dns.TypeAXFR:
		answer = slices.Concat(records, soa)
	case dns.TypeIXFR:
		if query.Ns[0].(*dns.SOA).Serial != soa[0].(*dns.SOA).Serial {
			answer = slices.Concat(soa, query.Ns, soa, records[1+len(baseRecords):], soa)
		}
	}

	const recordsPerMessage = 15 // the largest ones have 4 kB
	for part := range slices.Chunk(answer, recordsPerMessage) {
		response := new(dns.Msg).SetReply(query)
		response.Authoritative = true
		response.Answer = part
		_ = w.WriteMsg(response) // the node reports an incomplete transfer
	}
}

// A reply is the response of any way.
type reply struct {
	text      string
	isRefused bool
	warnings  []string
	results   []jsonResult
}

// jsonResult has the fields in which commands and the API report a change.
type jsonResult struct {
	client.ZoneSerial
	Status        string
	Index, Change uint64
	Zones         []client.ZoneSerial
	Note, Reason  string
	Warnings      []struct{ Text string }
	Results       []jsonResult // of zone sync
	Text          string       // of an input line
}

func (r jsonResult) serials() []client.ZoneSerial {
	if r.Zone != "" {
		return []client.ZoneSerial{r.ZoneSerial}
	}
	return r.Zones
}

// addResults adds the results and warnings of a sequence of JSON objects.
func (r *reply) addResults(t *testing.T, text string) {
	for decoder := json.NewDecoder(strings.NewReader(text)); decoder.More(); {
		var result jsonResult
		require.NoError(t, decoder.Decode(&result))
		switch {
		case result.Results != nil:
			r.results = append(r.results, result.Results...)
		case result.Status == "QUEUED" && result.Reason != "":
			r.warnings = append(r.warnings, result.Reason)
		case result.Status != "QUEUED" && result.Text != "OK begun":
			r.results = append(r.results, result)
		}
	}

	for _, result := range r.results {
		if note := cmp.Or(result.Note, result.Reason); note != "" {
			r.warnings = append(r.warnings, note)
		}
		for _, w := range result.Warnings {
			r.warnings = append(r.warnings, w.Text)
		}
	}
}

var printedWarning = regexp.MustCompile(`(?m)^eider: (?:warning|standard input:\d+): (.*)`)

func (n *recordsNode) run(t *testing.T, stdin string, args ...string) reply {
	var stdout, stderr strings.Builder
	args = slices.Concat(args, []string{"--socket", n.Socket})
	status := runConcurrentlyWith(t.Context(), strings.NewReader(stdin), &stdout, &stderr, args)

	r := reply{text: stdout.String() + stderr.String(), isRefused: status != exit.OK}
	if !r.isRefused && slices.Contains(args, "--json") {
		r.addResults(t, stdout.String())
	}
	for _, match := range printedWarning.FindAllStringSubmatch(stderr.String(), -1) {
		r.warnings = append(r.warnings, match[1])
	}
	return r
}

func (n *recordsNode) mustRun(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	r := n.run(t, stdin, args...)
	require.False(t, r.isRefused, "%q failed: %s", args, r.text)
	return r.text
}

func (n *recordsNode) request(t *testing.T, method, path, body string) reply {
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.HTTP+path, strings.NewReader(body))
	require.NoError(t, err)
	req.Header.Set("X-Api-Key", n.token)
	req.Close = true
	resp, err := http.DefaultTransport.RoundTrip(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)

	r := reply{text: string(text), isRefused: resp.StatusCode >= http.StatusBadRequest}
	if strings.HasPrefix(path, powerDNSZones) {
		r.warnings = resp.Header.Values("Eider-Warning")
	} else if !r.isRefused {
		r.addResults(t, r.text)
	}
	return r
}

// zoneListing is the state of a zone. It is empty if the zone does not exist.
type zoneListing struct {
	records       []string // sorted, in the format of expectation.state
	base, padding int      // numbers of the records that it omits
	serial        uint32
	isSigned      bool
}

func (n *recordsNode) zoneDetail(t *testing.T, zone string) (client.ZoneDetail, error) {
	apex, err := record.ParseName(zone)
	require.NoError(t, err)
	return n.client.Zone(t.Context(), apex)
}

func (n *recordsNode) serial(t *testing.T, zone string) uint32 {
	detail, err := n.zoneDetail(t, zone)
	require.NoError(t, err)
	return detail.Serial
}

func (n *recordsNode) listZone(t *testing.T, zone string) (z zoneListing) {
	detail, err := n.zoneDetail(t, zone)
	if err != nil {
		return z
	}
	z.serial = detail.Serial

	apex, _ := record.ParseName(zone)
	_, err = n.client.Records(t.Context(), client.Filter{Zone: apex}, func(r history.Record) error {
		switch {
		case r.Type == "RRSIG":
			z.isSigned = true
		case slices.Contains(bookkeepingTypes, r.Type):
		case strings.HasPrefix(r.Name, paddingPrefix):
			z.padding++
		case slices.ContainsFunc(baseRecords, func(base string) bool { return strings.HasPrefix(listedRecord(zone, r), base) }):
			z.base++ // with any owner
		default:
			z.records = append(z.records, listedRecord(zone, r))
		}
		return nil
	})
	require.NoError(t, err)
	slices.Sort(z.records)
	return z
}

// listResolvedZone lists a zone after the leader has resolved the ALIAS records that point to ns1.
func (n *recordsNode) listResolvedZone(t *testing.T, zone string) (z zoneListing) {
	isUnresolved := func(line string) bool {
		nameAndTTL, isAlias := strings.CutSuffix(line, " ALIAS ns1.ZONE")
		return isAlias && !slices.Contains(z.records, nameAndTTL+" A 192.0.2.1 generated")
	}
	testenv.Until(t, "the ALIAS records of "+zone+" have addresses", func() bool {
		z = n.listZone(t, zone)
		return !slices.ContainsFunc(z.records, isUnresolved)
	})
	return z
}

func listedRecord(zone string, r history.Record) string {
	line := strings.ReplaceAll(fmt.Sprintf("%s %d %s %s", r.Name, r.TTL, r.Type, r.RData), zone, "ZONE")
	if r.OwnerID != "" {
		line += " owner=" + string(r.OwnerID)
	}
	if !r.Expires.IsZero() {
		line += " leased"
	}
	if r.Generated {
		line += " generated"
	}
	return line
}
