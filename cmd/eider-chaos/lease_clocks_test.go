package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// skewedCluster is a cluster of three nodes in which the clock of node 0 can be set.
type skewedCluster struct {
	*upgrade
	skewed *node
}

// startSkewedCluster starts a cluster with correct clocks and the zone up.test.
func startSkewedCluster(t *testing.T, bin string) *skewedCluster {
	c, err := eidertest.New(bin, t.TempDir(), 3, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.StopAll)
	s := &skewedCluster{upgrade: &upgrade{T: t, c: c}, skewed: &node{Node: c.Nodes[0], controlFile: filepath.Join(c.Dir, "0.orders")}}
	s.skewed.Env = []string{"EIDER_CHAOS=" + s.skewed.controlFile}
	s.must(c.StartAll())
	s.run("cluster", "wait", "--all", "-c", c.Config)
	s.run("zone", "create", "-c", c.Config, "up.test")
	return s
}

// leaseClocks tracks the leases in a skewedCluster.
type leaseClocks struct {
	*skewedCluster
	count int      // of names
	long  []string // names whose lease outlasts the test
}

// One node's clock is an hour ahead or behind while that node leads or receives changes: after a
// jump, after a restart, and while only two nodes run. No lease ends early.
func TestLongWrongClockEndsNoLeaseEarly(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	bin, err := buildInstrumented(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, offset := range []int{3600, -3600} {
		for role, leader := range map[string]string{"leader": "0", "follower": "1"} {
			t.Run(fmt.Sprintf("%s is off by %ds", role, offset), func(t *testing.T) { wrongClock(t, bin, offset, leader) })
		}
	}
}

func wrongClock(t *testing.T, bin string, offset int, leader string) {
	t.Parallel()
	l := &leaseClocks{skewedCluster: startSkewedCluster(t, bin)}
	c := l.c
	l.elect(leader)
	l.addLongLeases()

	t.Log("the clock jumps")
	l.setClock(offset)
	l.addLongLeases()
	l.requireShortLeasesEnd()

	t.Log("the node restarts")
	l.skewed.Kill()
	l.must(l.skewed.Start())
	l.addLongLeases()
	l.elect(leader)
	l.requireShortLeasesEnd()

	t.Log("the clock jumps while two nodes run")
	l.setClock(0)
	l.addLongLeases()
	c.Nodes[2].Kill()
	l.setClock(offset)
	l.addLongLeases()
	l.elect(leader)
	l.requireLongLeasesStay()

	t.Log("both nodes restart")
	c.StopAll()
	l.must(c.Nodes[0].Start())
	l.must(c.Nodes[1].Start())
	l.addLongLeases()
	l.elect(leader)
	l.requireLongLeasesStay()

	t.Log("the third node returns")
	l.must(c.Nodes[2].Start())
	l.must(eidertest.Until("both nodes use the time of the majority", func() bool {
		names := []string{l.addLease(c.Nodes[0], time.Second), l.addLease(c.Nodes[1], time.Second)}
		return !l.staysFor(3*time.Second, names[0]) && !l.staysFor(time.Second, names[1])
	}))
	l.requireShortLeasesEnd()
}

// setClock shifts the clock of node 0, and waits until the node reports it.
func (c *skewedCluster) setClock(offset int) {
	c.must(c.skewed.setFaults(fmt.Sprint("clock ", offset)))
	c.must(eidertest.Until("the clock is set", func() bool {
		var st struct{ Clock time.Time }
		return c.skewed.Get("/v1/status", &st) == nil && (time.Until(st.Clock)-time.Duration(offset)*time.Second).Abs() < time.Minute
	}))
}

func (c *skewedCluster) elect(id string) {
	c.must(eidertest.Until("node "+id+" leads", func() bool {
		var st struct{ Leader string }
		if c.c.Nodes[1].Get("/v1/status", &st) == nil && st.Leader == id {
			return true
		}
		_, _ = c.c.Run("cluster", "transfer-leader", id, "-c", c.c.Config, "-n", "1")
		return false
	}))
}

// addLease adds a new name through a node, and waits until node 1 has applied the change.
func (l *leaseClocks) addLease(through *eidertest.Node, lease time.Duration) string {
	l.count++
	name := fmt.Sprintf("n%d.up.test.", l.count)
	l.must(eidertest.Until("a lease for "+name, func() bool {
		got, err := through.Lines(fmt.Sprintf("BEGIN expires=%ds", lease/time.Second), "ADD: "+name+" 60 A 192.0.2.1", "COMMIT")
		return err == nil && (strings.HasPrefix(got[len(got)-1], "OK") || strings.HasPrefix(got[len(got)-1], "UNCHANGED"))
	}))
	l.line(l.c.Nodes[1], "ADD: fixed.up.test A 192.0.2.1")
	return name
}

// addLongLeases adds leases that an error of one hour would end at once.
func (l *leaseClocks) addLongLeases() {
	for _, through := range l.c.Nodes[:2] {
		l.long = append(l.long, l.addLease(through, 50*time.Minute))
	}
}

// staysFor reports whether node 1 serves a name for some time.
func (l *leaseClocks) staysFor(d time.Duration, name string) bool {
	for end := time.Now().Add(d); ; time.Sleep(50 * time.Millisecond) {
		if data := l.c.Nodes[1].Data(name, dns.TypeA); data != nil && len(data) == 0 {
			return false
		}
		if time.Now().After(end) {
			return true
		}
	}
}

func (l *leaseClocks) requireLongLeasesStay() {
	l.Helper()
	wait := 3 * time.Second // the leader looks for ended leases every second
	for _, name := range l.long {
		if !l.staysFor(wait, name) {
			l.Fatalf("the lease of %s ended early", name)
		}
		wait = 0
	}
}

// requireShortLeasesEnd requires that leases end neither early nor an hour late.
func (l *leaseClocks) requireShortLeasesEnd() {
	l.Helper()
	const lease = 2 * time.Second
	for _, through := range l.c.Nodes[:2] {
		start := time.Now()
		if name := l.addLease(through, lease); l.staysFor(eidertest.Patience, name) {
			l.Fatalf("the lease of %s, added through node %s, does not end", name, through.ID)
		}
		elapsed := time.Since(start)
		if elapsed < lease {
			l.Fatalf("a lease of %v, added through node %s, ended after %v", lease, through.ID, elapsed)
		}
		l.Logf("a lease of %v through node %s ended after %v", lease, through.ID, elapsed.Round(time.Millisecond))
	}
	l.requireLongLeasesStay()
}
