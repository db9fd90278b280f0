package protocol_test

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

var (
	lagTestZones   = flag.Int("arrival-zones", 1200, "number of zones in TestMeasureLaggingSecondaries")
	lagTestTimeout = flag.Duration("arrival-wait", 10*time.Minute,
		"time limit for the secondaries to transfer all zones and for the cluster to confirm it")
)

// lagTestChanges is the number of zones that change around the leader's death. All lagging zones
// must be reported within lagReportDeadline.
const (
	lagTestChanges    = 1000
	lagReportDeadline = 60 * time.Second
)

func lagTestZone(i int) string { return fmt.Sprintf("z%d.many.test.", i) }

// startLagTestSecondary starts a secondary for all zones of the catalog. Knot and BIND consume the
// catalog. NSD before 4.9 and the BIND backend of PowerDNS cannot, so their configuration lists the
// zones.
func startLagTestSecondary(t *testing.T, m *otherservers.Make, c *eidertest.Cluster, port, zones int) *otherservers.Server {
	t.Helper()
	s := otherservers.Setup{Dir: t.TempDir(), Port: port, Quiet: true}
	var primaries, knotAddrs []string
	for _, n := range c.Nodes {
		primaries = append(primaries, n.Query)
		knotAddrs = append(knotAddrs, strings.Replace(n.Query, ":", "@", 1))
	}
	switch m {
	case otherservers.Knot:
		common := fmt.Sprintf("    storage: %q\n    zonefile-sync: -1\n    zonefile-load: none\n"+
			"    journal-content: none\n    acl: n\n    master: eider\n    semantic-checks: off\n",
			s.Dir)
		s.Config = fmt.Sprintf("remote:\n  - id: eider\n    address: [%s]\nacl:\n  - id: n\n"+
			"    address: 127.0.0.1\n    action: [notify, transfer]\ntemplate:\n  - id: default\n%s  - id: member\n"+
			"%szone:\n  - domain: cat.test\n    catalog-role: interpret\n    catalog-template: member\n",
			strings.Join(knotAddrs, ", "), common, common)
	case otherservers.BIND:
		list := ""
		for _, p := range primaries {
			host, primaryPort, _ := net.SplitHostPort(p)
			list += fmt.Sprintf("%s port %s; ", host, primaryPort)
		}
		s.Options = fmt.Sprintf("  notify no;\n  allow-notify { 127.0.0.1; };\n  allow-transfer { 127.0.0.1; };\n"+
			"  serial-query-rate 1000;\n  transfers-in 100;\n  transfers-per-ns 100;\n"+
			"  catalog-zones { zone \"cat.test\" default-primaries { %s} in-memory yes min-update-interval 1s; };\n",
			list)
		s.Config = fmt.Sprintf("zone \"cat.test\" { type secondary; primaries { %s}; file \"cat.db\"; };\n", list)
	default:
		s.Options = "  xfrd-reload-timeout: 1\n"
		if m == otherservers.PowerDNS {
			s.Options = "secondary=yes\nallow-notify-from=127.0.0.1\nretrieval-threads=8\nxfr-cycle-interval=5\n"
		}
		for i := range zones {
			s.Zones = append(s.Zones,
				otherservers.Zone{Apex: lagTestZone(i), File: filepath.Join(s.Dir, fmt.Sprintf("z%d", i)), Primaries: primaries})
		}
	}
	return m.StartForTest(t, s)
}

// lagTestSerials queries a server for the serials of zones. Zones without an answer are omitted.
func lagTestSerials(addr string, zones []int) map[int]uint32 {
	out := map[int]uint32{}
	mu := sync.Mutex{}
	var wg sync.WaitGroup
	for list := range slices.Chunk(zones, len(zones)/8+1) {
		wg.Go(func() {
			conn, err := dns.DialTimeout("udp", addr, time.Second)
			if err != nil {
				return
			}
			defer conn.Close()

			client := dns.Client{Timeout: time.Second}
			timeouts := 0
			for _, i := range list {
				if timeouts == 3 {
					return
				}
				r, _, err := client.ExchangeWithConn(new(dns.Msg).SetQuestion(lagTestZone(i), dns.TypeSOA), conn)
				if err != nil {
					timeouts++
					continue
				}

				if len(r.Answer) == 1 {
					mu.Lock()
					out[i] = r.Answer[0].(*dns.SOA).Serial
					mu.Unlock()
				}
			}
		})
	}

	wg.Wait()
	return out
}

// changeLagTestZones applies the operations that steps returns for each zone, 250 zones per
// transaction.
func changeLagTestZones(t *testing.T, a APIClient, zones []int, steps func(zone string) string) {
	t.Helper()
	for list := range slices.Chunk(zones, 250) {
		var ops []string
		for _, i := range list {
			ops = append(ops, steps(lagTestZone(i)))
		}
		status, body, _ := a.DoWithRetry("POST", "/eider/v1/changes", `{"ops":[`+strings.Join(ops, ",")+`]}`,
			"Idempotency-Key", rand.Text())
		require.Equal(t, http.StatusOK, status, "posting the changes: got %d %s, want 200", status, body)
	}
}

// While one secondary is down, member zones change, half before and half after the leader
// dies. The cluster then reports exactly the lagging zones of each of four secondaries.
func TestLongLaggingSecondariesAreReported(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	checkLagIsReported(t, 100, t.Logf)
}

// A minute is enough for that, even if 1,000 zones change.
func TestMeasureLaggingSecondaries(t *testing.T) {
	eidertest.Measurement(t)
	checkLagIsReported(t, *lagTestZones, t.Errorf)
}

// wrongLagReports compares a report with the lag before and after it. It ignores the transfers that
// finished in between.
func wrongLagReports(before, reported, after map[string]bool) (missed, falseReports []string) {
	for zoneAndTarget := range before {
		if after[zoneAndTarget] && !reported[zoneAndTarget] {
			missed = append(missed, zoneAndTarget)
		}
	}
	for zoneAndTarget := range reported {
		if !before[zoneAndTarget] && !after[zoneAndTarget] {
			falseReports = append(falseReports, zoneAndTarget)
		}
	}
	return missed, falseReports
}

// checkLagIsReported runs the scenario with n member zones. It calls late if the report is not exact
// after a minute, and then waits for it unless the test has failed.
func checkLagIsReported(t *testing.T, n int, late func(format string, args ...any)) {
	SkipIfSigned(t, "it compares the serials of many zones")
	products := []*otherservers.Make{otherservers.NSD, otherservers.Knot, otherservers.BIND, otherservers.PowerDNS}
	RequireServers(t, products...)
	c := StartCluster(t, 3, nil)
	Run(t, c, "acl", "add", "--zone", "*", "--prefix", "127.0.0.1", "--allow", "transfer")
	ports, err := eidertest.FreePorts(len(products))
	require.NoError(t, err)
	var targets []string
	for _, p := range ports {
		targets = append(targets, fmt.Sprintf("127.0.0.1@%d", p))
	}
	notify := "only:" + strings.Join(targets, ",")
	Run(t, c, "zone", "create", "cat.test", "--ns", "invalid", "catalog=producer", "notify=only:"+targets[1]+","+targets[2])

	token := APIToken(t, c, "robot", "admin")
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	start := time.Now()

	changeLagTestZones(t, APIClient{T: t, Node: c.Nodes[LeaderIndex(t, c)], Token: token}, all, func(zone string) string {
		return fmt.Sprintf(`{"do":"create-zone","name":%q,"servers":["ns1.zone.test."]},`+
			`{"do":"set-zone","name":%q,"settings":{"member":"cat.test","notify":%q}}`,
			zone, zone, notify)
	})
	t.Logf("%d zones created in %v", n, time.Since(start).Round(time.Second))

	// Wait until every secondary has all zones and the cluster has confirmed it.
	servers := map[string]*otherservers.Server{}
	for i, m := range products {
		servers[targets[i]] = startLagTestSecondary(t, m, c, ports[i], n)
	}
	start = time.Now()
	incomplete := maps.Clone(servers)
	loadedZones := map[string]int{} // number of leading zones that each server has

	for len(incomplete) > 0 && time.Since(start) < *lagTestTimeout && Pause(t.Context(), 50*time.Millisecond) {
		for target, s := range incomplete {
			batch := all[loadedZones[target]:min(n, loadedZones[target]+2000)] // a slow server must not delay the others
			for got := lagTestSerials(s.Addr, batch); len(batch) > 0 && got[batch[0]] != 0; batch = batch[1:] {
				loadedZones[target]++
			}
			if loadedZones[target] == n {
				t.Logf("%s has all zones after %v", s.Name, time.Since(start).Round(time.Second))
				delete(incomplete, target)
			}
		}
	}
	for target, s := range incomplete {
		t.Logf("%s lacks zone %d of %d after %v", s.Name, loadedZones[target], n, time.Since(start).Round(time.Second))
	}

	reportedLag := func(node *eidertest.Node) (got map[string]bool, complete bool) {
		got = map[string]bool{}
		for after := ""; ; {
			var page struct {
				Behind   []struct{ Zone, Secondary string }
				Next     string
				Complete bool
			}

			client := APIClient{T: t, Node: node, Token: token}
			status, body, _ := client.Do("GET", "/eider/v1/behind?limit=10000&after="+url.QueryEscape(after), "")
			if status != http.StatusOK || json.Unmarshal([]byte(body), &page) != nil {
				return got, false // an election
			}
			for _, row := range page.Behind {
				got[row.Zone+" "+row.Secondary] = true
			}

			after = page.Next
			if after == "" {
				return got, page.Complete
			}
		}
	}

	waitNoLag := func(node *eidertest.Node) {
		t.Helper()
		for deadline := time.Now().Add(*lagTestTimeout); ; {
			got, complete := reportedLag(node)
			if len(got) == 0 && complete {
				return
			}
			require.False(t, time.Now().After(deadline), "%d zones still lag; list complete: %v", len(got), complete)
			select {
			case <-t.Context().Done():
			case <-time.After(time.Second):
			}
		}
	}

	waitNoLag(c.Nodes[0])
	t.Logf("the cluster confirmed all transfers after %v", time.Since(start).Round(time.Second))
	known := time.Now() // nodes poll the leader every 5 s and report too many zones until then
	testenv.Until(t, "all nodes have polled the leader", func() bool { return time.Since(known) > 8*time.Second })

	// One secondary is down while zones change and the leader dies.
	down := targets[0]
	servers[down].Stop()
	changed := all[:min(lagTestChanges, n*5/6)]
	add := func(zone string) string {
		return fmt.Sprintf(`{"do":"replace","name":"new.%s","type":"A","ttl":60,"records":["192.0.2.9"]}`, zone)
	}
	leader := LeaderIndex(t, c)
	changeLagTestZones(t, APIClient{T: t, Node: c.Nodes[leader], Token: token}, changed[:len(changed)/2], add)
	c.Nodes[leader].Signal(syscall.SIGKILL)
	c.Nodes[leader].Wait(eidertest.Patience)
	died := time.Now()
	survivor := c.Nodes[(leader+1)%3]
	changeLagTestZones(t, APIClient{T: t, Node: survivor, Token: token}, changed[len(changed)/2:], add)
	t.Logf("changed %d zones, the last %v after the leader died", len(changed), time.Since(died).Round(time.Millisecond))
	testenv.Until(t, "a minute has passed", func() bool { return time.Since(died) >= lagReportDeadline })

	actualLag := func() map[string]bool {
		out := map[string]bool{}
		primarySerials := lagTestSerials(survivor.Query, all)
		for target, s := range servers {
			secondarySerials := lagTestSerials(s.Addr, all)
			for i, serial := range primarySerials {
				if secondarySerials[i] != serial && (target != down || i < len(changed)) {
					out[lagTestZone(i)+" "+target] = true
				}
			}
		}
		return out
	}

	testenv.Until(t, "exactly the lagging zones are reported", func() bool {
		before := actualLag()
		reported, complete := reportedLag(survivor)
		after := actualLag()
		missed, falseReports := wrongLagReports(before, reported, after)
		t.Logf("%v after the leader died: %d lagging, %d reported", time.Since(died).Round(time.Second), len(after), len(reported))
		if !complete || len(missed) > 0 || len(after) < len(changed) || len(falseReports) > len(reported)/100 {
			late("missed: %.300s; false reports: %.300s; list complete: %v", fmt.Sprint(missed), fmt.Sprint(falseReports), complete)
			return t.Failed()
		}

		out, err := c.Run("cluster", "status", SocketOption(survivor))
		if err != nil || !strings.Contains(out, fmt.Sprintf("secondary %s is behind on %d zones", down, len(changed))) {
			late("cluster status does not report the number of lagging zones of %s: %v\n%s", down, err, out)
			return t.Failed()
		}
		return true
	})

	// The lag ends when both return.
	require.NoError(t, c.Nodes[leader].Start())
	require.NoError(t, servers[down].Restart())
	waitNoLag(survivor)
	t.Logf("all secondaries caught up %v after the leader died", time.Since(died).Round(time.Second))
}
