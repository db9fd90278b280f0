package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

var jobsWorkloads = []string{"signed", "restart"}

const (
	// The numbers of signed zones that are compared. -scale changes only the larger one.
	fewSignedZones, manySignedZones = 200, 20_000
	restartedZones                  = 200_000

	// hourlyPolls is a policy with which the leader queries the parent zone once an hour.
	hourlyPolls = "dnssec=on,propagation=60h"
	// restTime is the time after the last change of a signed zone within which the leader checks it again.
	restTime = 70 * time.Second

	// The measurement of signed zones has otherChanges changes, at intervals of otherChangeInterval.
	otherChanges        = 30
	otherChangeInterval = 2 * time.Second
)

// jobsBench measures the work that a node does for zones that do not change.
func jobsBench(s *session) error {
	wanted, err := parseSelection(s.workloads, jobsWorkloads, "workload")
	if err != nil {
		return err
	}

	// The base comes first, since it may not be able to read the data of a newer binary.
	binaries := s.eiderNames()
	slices.Reverse(binaries)

	if slices.Contains(wanted, "signed") {
		for _, binary := range binaries {
			if err := s.compareSignedZones(binary); err != nil {
				return fmt.Errorf("signed, %s: %w", binary, err)
			}
		}
	}
	if slices.Contains(wanted, "restart") {
		return s.measureRestarts(binaries)
	}
	return nil
}

// startWithZones starts one node of a binary, and loads the zones.
func (s *session) startWithZones(binary string, zones smallZones) (*eidertest.Cluster, error) {
	dir := filepath.Join(s.dir, fmt.Sprintf("zones-%d", int(zones)))
	if _, err := zones.writeDir(dir, zones.writeMinimal); err != nil {
		return nil, err
	}

	c, err := s.withBinary(binary).newCluster(1, "jobs", map[string]any{"secret_file": "secret.key"})
	if err != nil {
		return nil, err
	}
	if err := runEider(c, "key", "init-secret"); err != nil {
		return nil, err
	}
	if err := startUp(c); err != nil {
		return nil, err
	}

	if err := runLong(c, "", "zone", "load", "--quiet", dir); err != nil {
		c.StopAll()
		return nil, err
	}
	return c, nil
}

// runLong is runEider without a time limit, and with a text as standard input.
func runLong(c *eidertest.Cluster, input, group, command string, args ...string) error {
	run := exec.Command(c.Bin, append([]string{group, command, "-c", c.Config}, args...)...)
	run.Stdin = strings.NewReader(input)
	_, _, err := runCommand(run)
	return err
}

func (s *session) compareSignedZones(binary string) error {
	parent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer parent.Close()
	go serveParentWithoutDS(parent)

	sizes := []int{fewSignedZones, s.scaled(manySignedZones)}
	var shares []float64
	for _, zones := range sizes {
		share, err := s.measureSignedZones(binary, smallZones(zones), parent.LocalAddr())
		if err != nil {
			return err
		}
		shares = append(shares, share)
		s.note(fmt.Sprintf("%s, %d signed zones", binary, zones), "%.2f %% of a core", 100*share)
	}

	s.note(fmt.Sprintf("%s, %d beside %d", binary, sizes[1], sizes[0]), "%.1f times the CPU time", shares[1]/shares[0])
	return nil
}

// serveParentWithoutDS answers each query with an empty answer section, until conn is closed.
func serveParentWithoutDS(conn net.PacketConn) {
	soa := &dns.SOA{Hdr: dns.RR_Header{Name: "test.", Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: 60}, Ns: "ns.test.", Mbox: "h.test."}
	server := dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		response := new(dns.Msg).SetReply(query)
		response.Authoritative = true
		response.Ns = []dns.RR{dns.Copy(soa)}
		_ = w.WriteMsg(response) // the node repeats its query
	})}
	_ = server.ActivateAndServe() // it fails when conn is closed
}

// measureSignedZones returns the share of a core that a node with signed zones needs while another zone changes.
func (s *session) measureSignedZones(binary string, zones smallZones, parent net.Addr) (float64, error) {
	c, err := s.startWithZones(binary, zones)
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(c.Dir)
	defer c.StopAll()
	node := c.Nodes[0]

	var names strings.Builder
	for i := range int(zones) {
		fmt.Fprintln(&names, zones.apex(i))
	}
	setting := "parent=" + strings.Replace(parent.String(), ":", "@", 1)
	if err := runLong(c, names.String(), "zone", "set", "-", hourlyPolls, setting); err != nil {
		return 0, err
	}
	if err := waitUnchanged(node, restTime); err != nil {
		return 0, err
	}

	admin, err := dialAdmin(node)
	if err != nil {
		return 0, err
	}
	defer admin.conn.Close()

	defer s.profileContinuously(node, fmt.Sprintf("jobs-%s-%d", binary, int(zones)))()
	cpu, elapsed, err := cpuDuring([]int{node.Pid()}, func() error {
		for i := range otherChanges {
			if err := admin.change(fmt.Sprintf("ADD: h%d.bench.test A 192.0.2.1", i)); err != nil {
				return err
			}
			time.Sleep(otherChangeInterval)
		}
		return nil
	})
	return cpu.Seconds() / elapsed.Seconds(), err
}

// waitUnchanged waits until a node has applied no log entry for some time.
func waitUnchanged(node *eidertest.Node, d time.Duration) error {
	var status struct {
		Applied uint64 `json:"applied"`
	}
	begin := time.Now()
	for changed := begin; time.Since(changed) < d; time.Sleep(5 * time.Second) {
		if time.Since(begin) > manyZonesTimeout {
			return errors.New("the zones do not stop changing")
		}

		before := status.Applied
		if err := node.Get("/v1/status", &status); err != nil || status.Applied != before { // a busy node may respond too late
			changed = time.Now()
		}
	}
	return nil
}

// measureRestarts reports the time from the start of a node with many unsigned zones to its first change.
func (s *session) measureRestarts(binaries []string) error {
	zones := smallZones(s.scaled(restartedZones))
	c, err := s.startWithZones(binaries[0], zones)
	if err != nil {
		return err
	}
	defer os.RemoveAll(c.Dir)
	defer c.StopAll()
	node := c.Nodes[0]
	if err := runEider(c, "zone", "create", "new0.test"); err != nil { // measureRestart changes it
		return err
	}

	for _, binary := range binaries {
		c.Bin = s.withBinary(binary).eider
		for round := range s.rounds {
			if _, err := node.Stop(); err != nil {
				return err
			}
			if err := s.measureRestart(node, zones, fmt.Sprintf("%s, restart %d", binary, round+1)); err != nil {
				return err
			}
		}
	}
	return nil
}
