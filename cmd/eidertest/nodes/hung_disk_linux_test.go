package nodes_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// ioctl(2) requests. A frozen file system blocks every write and sync until it is thawed, like a
// hung disk.
const (
	fiFreeze = 0xc0045877
	fiThaw   = 0xc0045878
)

// mountDiskImages mounts a separate ext4 image on each data directory. The caller must stop the
// nodes before the images are unmounted.
func mountDiskImages(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	for _, node := range c.Nodes {
		mountDiskImage(t, node.DataDir)
	}
}

// mountDiskImage mounts a new ext4 image on a directory.
func mountDiskImage(t *testing.T, dir string) {
	t.Helper()
	image := dir + ".img"
	require.NoError(t, os.MkdirAll(dir, 0o700))
	f, err := os.Create(image)
	require.NoError(t, err)
	require.NoError(t, f.Truncate(64<<20))
	require.NoError(t, f.Close())
	if out, err := exec.Command("mkfs.ext4", "-q", "-F", "-m", "0", image).CombinedOutput(); err != nil {
		t.Skipf("a disk image needs mkfs.ext4: %v: %s", err, out)
	}
	if out, err := exec.Command("mount", "-o", "loop", image, dir).CombinedOutput(); err != nil {
		t.Skipf("no permission to mount a disk image: %v: %s", err, out)
	}
	t.Cleanup(func() {
		assert.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH))
	})
	require.NoError(t, os.Chmod(dir, 0o700))
}

// freezeDisk makes the file system of a directory hang until thaw is called or the test ends.
func freezeDisk(t *testing.T, path string) (thaw func()) {
	t.Helper()
	dir, err := os.Open(path)
	require.NoError(t, err)
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, dir.Fd(), fiFreeze, 0); errno != 0 {
		dir.Close()
		t.Skipf("the file system cannot be frozen: %v", errno)
	}
	thaw = sync.OnceFunc(func() {
		defer dir.Close()
		_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, dir.Fd(), fiThaw, 0)
		assert.Zero(t, errno, "the file system cannot be thawed")
	})
	t.Cleanup(thaw)
	return thaw
}

// A leader whose disk hangs without an error steps down. It keeps answering queries, reports the
// problem and recovers with its disk.
func TestLongHungDisk(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c := startClusterOnDiskImages(t)
	hangLeaderDisk(t, c)
	RequireSameStores(t, c)
}

// A leader whose disk hangs is replaced within three seconds.
func TestMeasureHungDisk(t *testing.T) {
	eidertest.Measurement(t)
	const limit = 3 * time.Second
	took := hangLeaderDisk(t, startClusterOnDiskImages(t))
	t.Logf("a new leader was elected after %v", took)
	assert.LessOrEqual(t, took, limit, "a new leader was elected %v after the disk hung, want at most %v", took, limit)
}

func TestHungAuditFileIsReported(t *testing.T) {
	t.Parallel()
	c, err := eidertest.New(Binary, t.TempDir(), 1, nil)
	require.NoError(t, err)
	node := c.Nodes[0]
	dir := filepath.Join(t.TempDir(), "audit")
	mountDiskImage(t, dir)
	t.Cleanup(c.StopAll)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, node.Own(map[string]any{"audit_file": filepath.Join(dir, "audit.log")}))
	require.NoError(t, c.StartAll("-z", ZoneFile(c)))
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	WantLine(t, node, "ADD: a.zone.test A 192.0.2.1", "OK")
	waitReport := func(what string, want bool) {
		testenv.Until(t, what, func() bool {
			status, err := node.Fetch("/eider/v1/cluster", eidertest.Patience)
			return err == nil && strings.Contains(string(status), "node 0: a write to audit_file has been blocked") == want
		})
	}

	thaw := freezeDisk(t, dir)
	conn, err := net.Dial("unix", node.Socket)
	require.NoError(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, "ADD: b.zone.test A 192.0.2.2\n")
	require.NoError(t, err)
	waitReport("the hung file is reported", true)
	thaw()
	waitReport("the report ends", false)
}

func startClusterOnDiskImages(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c, err := eidertest.New(Binary, t.TempDir(), 3, nil)
	require.NoError(t, err)
	mountDiskImages(t, c)
	t.Cleanup(func() {
		c.StopAll()
		if t.Failed() {
			for _, node := range c.Nodes {
				t.Logf("log of node %s (end):\n%s", node.ID, Tail(node.Log(), 4000))
			}
		}
	})
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	for _, node := range c.Nodes {
		require.NoError(t, node.Start("-z", ZoneFile(c)))
	}
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
		WaitVoters(t, node, "0 1 2")
	}
	return c
}

// hungDiskWarning matches a node's warning about any blocked write.
var hungDiskWarning = regexp.MustCompile(`a write to (raft\.db|raft\.wal|commit-hint) has been blocked for`)

// hangLeaderDisk freezes the leader's disk and returns the time until another node was elected.
func hangLeaderDisk(t *testing.T, c *eidertest.Cluster) time.Duration {
	t.Helper()
	index := LeaderIndex(t, c)
	leader := c.Nodes[index]
	other := c.Nodes[(index+1)%3]
	pid := leader.Pid()
	probe, err := leader.Probe(100, "www.zone.test.", dns.TypeA, func(m *dns.Msg) bool {
		return m.Rcode == dns.RcodeSuccess && len(m.Answer) == 1 && strings.HasSuffix(m.Answer[0].String(), "192.0.2.80")
	})
	require.NoError(t, err)

	// Changes continue while the disk freezes, so any of their writes may be the one that blocks.
	stop := make(chan struct{})
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				_, _ = other.Line(fmt.Sprintf("ADD: t%d.zone.test A 192.0.2.9", i))
			}
		}
	}()

	thaw := freezeDisk(t, leader.DataDir)
	start := time.Now()
	change := make(chan bool, 1)
	go func() { // without a change nothing is written, and nothing hangs
		got, err := other.Line("ADD: hung.zone.test A 192.0.2.9")
		change <- err == nil && strings.HasPrefix(got, "OK")
	}()

	testenv.Until(t, "another leader", func() bool {
		var s NodeStatus
		return other.Get("/v1/status", &s) == nil && s.Leader != "" && s.Leader != leader.ID
	})

	took := time.Since(start)
	close(stop)
	<-stopped
	acknowledged := <-change

	waitWritable(t, other, "ADD: meanwhile.zone.test A 192.0.2.9")

	// Readiness, status and metrics report the hung disk.
	var code int
	var text string
	err = eidertest.Until("/ready returns 200 and names the blocked write", func() bool {
		code, text = Readiness(leader)
		return code == http.StatusOK && hungDiskWarning.MatchString(text)
	})
	require.NoError(t, err, "got %d, %s", code, text)

	testenv.Until(t, "cluster status reports the blocked write", func() bool {
		out, err := c.Run("cluster", "status", "--socket", other.Socket)
		return err == nil && hungDiskWarning.MatchString(out) && strings.Contains(out, "node "+leader.ID+": a write to ")
	})
	assert.NotZero(t, MetricValue(t, leader, "eider_disk_troubles"), "the metrics do not report the hung disk")

	// The same process continues when the disk responds again.
	thaw()
	WaitData(t, leader, "meanwhile.zone.test.", dns.TypeA, "192.0.2.9")
	testenv.Until(t, "the node is ready", func() bool {
		code, text := Readiness(leader)
		return code == http.StatusOK && text == "ready"
	})

	WantLine(t, leader, "ADD: after.zone.test A 192.0.2.9", "OK")
	require.NoError(t, probe.Stop())
	if acknowledged {
		WaitData(t, leader, "hung.zone.test.", dns.TypeA, "192.0.2.9")
	}
	assert.Equal(t, pid, leader.Pid(), "the process exited:\n%s", Tail(leader.Log(), 2000))
	return took
}

// A hung backup directory, such as a mount of an unreachable server, does not block shutdown.
func TestHungBackupDirDoesNotBlockStop(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	mountDiskImage(t, dir)
	c := NewCluster(t, 1, map[string]any{"backup": map[string]any{"dir": dir, "every": "1s"}})
	thaw := freezeDisk(t, dir)
	t.Cleanup(thaw) // runs before the cleanup waits for the process
	node := c.Nodes[0]
	require.NoError(t, node.Start())
	LeaderIndex(t, c)
	hung := 0
	testenv.Until(t, "a thread is blocked on the backup directory", func() bool {
		hung++
		if !waitsForDisk(node.Pid()) {
			hung = 0
		}
		return hung == 50 // waits for other disks are brief
	})
	node.Signal(syscall.SIGTERM)
	testenv.Until(t, "the node has stopped", func() bool { return strings.Contains(node.Log(), "msg=stopped") })
	thaw()
	node.Wait(eidertest.Patience) // a second SIGTERM would kill the process
	_, err := node.Stop()
	assert.NoError(t, err)
}

// waitsForDisk reports whether a thread of a process is in uninterruptible sleep.
func waitsForDisk(pid int) bool {
	stats, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	for _, path := range stats {
		b, _ := os.ReadFile(path) // the thread may have exited
		if strings.Contains(string(b), ") D ") {
			return true
		}
	}
	return false
}
