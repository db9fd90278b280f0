package api_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

var leasedRecords = flag.Int("leased-records", 5000, "number of records that TestMeasureLeaseRenewals renews")

// One client renews every lease once, each with its own signed UPDATE to a follower. It waits for
// each response, so every renewal has a log entry of its own, as if they were spread over an hour.
// The test reports the cost, and requires that the serial stays.
func TestMeasureLeaseRenewals(t *testing.T) {
	eidertest.Measurement(t)
	const day = 86400
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key", "log_store": "wal"})
	for _, args := range []string{
		"key init-secret",
		"key add dhcp --secret " + UpdateSecret,
		"acl add --zone zone.test --key dhcp --allow update --own",
	} {
		Run(t, c, strings.Fields(args)...)
	}

	RequireSameStores(t, c)
	node := FollowerOf(t, c)
	client := dns.Client{Timeout: eidertest.Patience, TsigSecret: map[string]string{"dhcp.": UpdateSecret}}
	update := func(host int, lease uint32) *dns.Msg {
		return leaseUpdate(fmt.Sprintf("host%06d.zone.test.", host), fmt.Sprintf("10.%d.%d.%d", host>>16, host>>8&255, host&255), lease)
	}

	renew := func(host int) {
		r, _, err := client.Exchange(update(host, day).SetTsig("dhcp.", dns.HmacSHA256, 300, time.Now().Unix()), node.Query)
		require.NoError(t, err, "host %d", host)
		require.Equal(t, dns.RcodeSuccess, r.Rcode, "host %d: %+v", host, r)
	}

	figures := func(name string) (values []float64) {
		for _, node := range c.Nodes {
			value, err := node.Figure(name)
			require.NoError(t, err)
			values = append(values, value)
		}
		return values
	}

	const sample = 1000 // few enough for the first segment of the log
	renew(0)
	before := usedLogBytes(t, node)
	for range sample {
		renew(0)
	}
	t.Logf("log: %d bytes for each renewal", (usedLogBytes(t, node)-before)/sample)

	empty := figures("process_resident_memory_bytes")
	for first := 0; first < *leasedRecords; first += 500 {
		m := update(first, day/2)
		for host := first + 1; host < min(first+500, *leasedRecords); host++ {
			m.Ns = append(m.Ns, update(host, 0).Ns...)
		}
		require.NoError(t, sendWithKey(node, "dhcp", m))
	}

	RequireSameStores(t, c)
	soa := node.Data("zone.test.", dns.TypeSOA)
	loaded := figures("process_resident_memory_bytes")
	cpu := figures("process_cpu_seconds_total")
	entries := figures("eider_applied_index")

	start := time.Now()
	for host := range *leasedRecords {
		renew(host)
	}

	t.Logf("%d renewals through node %s in %v; leader: node %d",
		*leasedRecords, node.ID, time.Since(start).Round(time.Second), LeaderIndex(t, c))
	cpuAfter := figures("process_cpu_seconds_total")
	entriesAfter := figures("eider_applied_index")
	memory := figures("process_resident_memory_bytes")

	for i, node := range c.Nodes {
		t.Logf("node %s: %.1f s of CPU time, %.0f entries; "+
			"resident memory: %.0f MB empty, %.0f MB with the records, %.0f MB after the renewals",
			node.ID, cpuAfter[i]-cpu[i], entriesAfter[i]-entries[i], empty[i]/1e6, loaded[i]/1e6, memory[i]/1e6)
		waitLeases(t, node, float64(*leasedRecords))
		assert.Equal(t, soa, node.Data("zone.test.", dns.TypeSOA), "node %s", node.ID)
	}
}

// usedLogBytes returns the size of a node's log segments without the zeros that are preallocated.
func usedLogBytes(t *testing.T, node *eidertest.Node) (n int) {
	files, err := filepath.Glob(filepath.Join(node.DataDir, "raft.wal", "[0-9]*"))
	require.NoError(t, err)
	for _, file := range files {
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		n += len(bytes.TrimRight(b, "\x00"))
	}
	return n
}
