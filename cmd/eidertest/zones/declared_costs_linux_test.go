package zones_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// syncCosts are CPU times of a command and its node together.
type syncCosts struct {
	first, unchanged, zoneSync, removal time.Duration
}

func TestMeasureSyncCosts(t *testing.T) {
	eidertest.Measurement(t)

	small := measureSync(t, 400)
	medium := measureSync(t, 1000)
	large := measureSync(t, 4000)

	ratio := func(what string, a, b time.Duration) float64 {
		t.Logf("%s: %v / %v = %.2f", what, a, b, a.Seconds()/b.Seconds())
		return a.Seconds() / b.Seconds()
	}
	assert.LessOrEqual(t, ratio("sync and zone sync --check", medium.unchanged, medium.zoneSync), 1.2)
	assert.LessOrEqual(t, ratio("4,000 and 400 zones without differences", large.unchanged, small.unchanged), 14.0)
	ratio("first sync of 4,000 and 400 zones", large.first, small.first)
	ratio("removal of 4,000 and 400 keys", large.removal, small.removal)
}

// measureSync declares zones of 20 records, with a key and a rule for each.
func measureSync(t *testing.T, zones int) (costs syncCosts) {
	var records strings.Builder
	for i := range 18 {
		fmt.Fprintf(&records, "host%d A 192.0.2.%d\n", i, i)
	}

	d := &declaration{zones: map[string]map[string]string{}, records: map[string]string{}, secrets: map[string]int{}}
	for i := range zones {
		apex := fmt.Sprintf("z%d.test", i)
		d.zones[apex] = nil
		d.records[apex] = records.String()
		d.secrets[fmt.Sprint("k", i)] = i
		d.rules = append(d.rules, fmt.Sprintf("--zone %s --key k%d --allow update --own --type A,AAAA", apex, i))
	}

	c := startClusterWithSecret(t)
	defer c.Nodes[0].Kill()
	d.write(t, c)
	costs.first = cpuTimeOf(t, c, "sync --yes eider.json")

	const rounds = 9
	var unchanged, zoneSync []time.Duration
	for range rounds {
		unchanged = append(unchanged, cpuTimeOf(t, c, "sync --yes eider.json"))
		zoneSync = append(zoneSync, cpuTimeOf(t, c, "zone sync --owner git --check zones"))
	}
	slices.Sort(unchanged)
	slices.Sort(zoneSync)
	costs.unchanged = unchanged[rounds/2]
	costs.zoneSync = zoneSync[rounds/2]

	d.secrets = nil
	d.rules = nil
	d.write(t, c)
	costs.removal = cpuTimeOf(t, c, "sync --yes eider.json")
	return costs
}

func cpuTimeOf(t *testing.T, c *eidertest.Cluster, line string) time.Duration {
	node := c.Nodes[0]
	cmd := exec.Command(Binary, append(strings.Fields(line), SocketOption(node))...)
	cmd.Dir = c.Dir

	before := cpuTimeOfProcess(t, node.Pid())
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, Tail(string(out), 2000))
	return cpuTimeOfProcess(t, node.Pid()) - before + cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

func cpuTimeOfProcess(t *testing.T, pid int) (total time.Duration) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	require.NoError(t, err)

	for _, path := range threads {
		var onCPU time.Duration
		if text, err := os.ReadFile(path); err == nil { // the thread may have exited
			_, err = fmt.Sscan(string(text), &onCPU)
			require.NoError(t, err)
		}
		total += onCPU
	}
	return total
}
