package nodes_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// With 1,000 zones, a witness needs less than 80 MB of memory and 100 MB of disk space, also after
// more changes than its log and the stored results of requests hold. The history of zones is
// replicated state, so the zones limit it as docs/install.md recommends.
func TestMeasureWitnessSize(t *testing.T) {
	eidertest.Measurement(t)
	const zones, changes, batch, rate = 1000, 100_000, 50, 500 // rate is in changes per second
	c, witness, _ := NewWitnessCluster(t)
	StartWitnessCluster(t, c)
	leader, _ := WaitFullLeader(t, c)
	dir := t.TempDir()

	for z := range zones {
		text := fmt.Sprintf("$ORIGIN z%d.test.\n$TTL 300\n@ SOA ns1 hostmaster 1 7200 900 1209600 300\n"+
			"@ NS ns1\n@ NS ns2\n@ MX 10 mail\n@ TXT \"v=spf1 mx -all\"\n",
			z)
		for _, name := range []string{"@", "ns1", "ns2", "mail", "www"} {
			text += name + " A 192.0.2.1\n"
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("z%d.test.zone", z)), []byte(text), 0o644))
	}

	RunEider(t, c, "zone", "load", dir, SocketOption(leader))
	for z := range zones {
		RunEider(t, c, "zone", "set", fmt.Sprintf("z%d.test", z), "journal=count:10", SocketOption(leader))
	}

	var peakMemory, peakDisk int64
	measure := func(changes int) {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", witness.Pid()))
		require.NoError(t, err)
		field := func(name string) int64 {
			kb, err := strconv.ParseInt(regexp.MustCompile(name + `:\s+(\d+) kB`).FindStringSubmatch(string(status))[1], 10, 64)
			require.NoError(t, err)
			return kb << 10
		}

		disk := directorySize(witness.DataDir)
		peakMemory = field("VmHWM")
		peakDisk = max(peakDisk, disk)
		t.Logf("%6d changes: RSS %d MB (%d MB of mapped files), peak %d MB; disk %d MB (log %d MB)", changes,
			field("VmRSS")/1e6, field("RssFile")/1e6, peakMemory/1e6, disk/1e6,
			directorySize(filepath.Join(witness.DataDir, "raft.wal"))/1e6)
	}

	RunEider(t, c, "cluster", "wait", "--all", SocketOption(leader))
	measure(0)
	tick := time.NewTicker(time.Second * batch / rate)
	defer tick.Stop()

	for done := 0; done < changes; {
		<-tick.C
		var wg sync.WaitGroup
		for i := done; i < done+batch; i++ {
			wg.Go(func() {
				line := fmt.Sprintf("SET: www.z%d.test A 10.0.0.%d", i%zones, i/zones)
				err := eidertest.Until(line, func() bool {
					got, _ := leader.Line(line)
					return strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED")
				})
				assert.NoError(t, err)
			})
		}

		wg.Wait()
		done += batch
		if done%10_000 == 0 {
			measure(done)
		}
	}

	assert.Less(t, peakMemory, int64(80e6), "bytes of memory")
	assert.Less(t, peakDisk, int64(100e6), "bytes on disk")
}

// directorySize returns the size of the files in a directory, which may change in the meantime.
func directorySize(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			if info, err := d.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return size
}
