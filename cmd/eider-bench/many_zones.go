package main

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

const (
	// manyZones is the number of zones, with four records each.
	manyZones = 1_000_000
	// Idle resource use is measured for idleMeasureTime, after a pause of idleWarmup.
	idleMeasureTime, idleWarmup = 30 * time.Second, 20 * time.Second
	// manyZonesTimeout limits a server's startup time.
	manyZonesTimeout = 30 * time.Minute
	// zoneChanges is the number of times that each fast command is run.
	zoneChanges = 20
)

// manyZonesServers lists the servers in output order.
var manyZonesServers = []string{"eider", "bind", "nsd", "knot", "powerdns"}

// zones measures startup and idle resource use with a million small zones, and for Eider the
// latency of operator commands.
func zones(s *session) error {
	wanted, err := parseSelection(s.servers, manyZonesServers, "server")
	if err != nil {
		return err
	}
	n := smallZones(s.scaled(manyZones))
	zoneDir := filepath.Join(s.dir, fmt.Sprintf("zones-%d", int(n)))
	list, err := n.writeDir(zoneDir, n.writeMinimal)
	if err != nil {
		return err
	}
	for _, name := range manyZonesServers {
		program, debian := missingProgram(name)
		switch {
		case !slices.Contains(wanted, name):
		case program != "":
			s.note(name, "skipped: %s is not installed (Debian: %s)", program, debian)
		case name == "eider":
			err = s.zonesOnEider(zoneDir, n)
		default:
			err = s.zonesOnOther(name, list, n)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// writeMinimal writes a zone of four records.
func (z smallZones) writeMinimal(i int, path string) error {
	return writeFile(path, func(w *bufio.Writer) {
		fmt.Fprintf(w,
			"$TTL 3600\n@ SOA ns1.example.net. hostmaster.example.net. 1 3600 900 1209600 300\n@ NS ns1.example.net.\n@ A %s\nwww A %s\n",
			hostA(i), hostA(i))
	})
}

// zonesOnOther measures a third-party server with all zone files.
func (s *session) zonesOnOther(name string, list []zone, zones smallZones) error {
	dir, err := os.MkdirTemp(s.dir, name)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	o := queryOptions[name]
	o.Dir = dir
	o.Quiet = true
	for _, z := range list {
		o.Zones = append(o.Zones, otherservers.Zone{Apex: z.apex, File: z.file})
	}

	begin := time.Now()
	server, err := otherservers.Named(name).Launch(o)
	if err != nil {
		return err
	}
	defer server.Stop()

	port := portOf(server.Addr)
	if err := zones.waitServed(port, begin); err != nil {
		return fmt.Errorf("%w\n%s", err, server.LogTail())
	}
	up := time.Since(begin)
	cpu, err := cpuTime(processTree(server.Pid()))
	if err != nil {
		return err
	}
	s.note(name+", a start", "serves all zones after %v, %v of CPU time", up.Round(10*time.Millisecond), cpu.Round(10*time.Millisecond))
	return s.measureIdle(name, server.Pid())
}

// sampledZones is the number of randomly drawn zones that must answer before all zones count as
// served.
const sampledZones = 100

// waitServed waits until a random sample of zones is served.
func (z smallZones) waitServed(port int, begin time.Time) error {
	r := rand.New(rand.NewPCG(5, 6))
	for range sampledZones {
		known := z.query(r, positive)
		if _, err := firstAnswerWithin(port, &dataset{known: known}, begin, manyZonesTimeout); err != nil {
			return fmt.Errorf("%s: %w", known.name, err)
		}
	}
	return nil
}

// measureIdle reports a server's memory and CPU use without queries.
func (s *session) measureIdle(name string, pid int) error {
	time.Sleep(idleWarmup)
	cpu, elapsed, err := cpuDuring(processTree(pid), func() error { time.Sleep(idleMeasureTime); return nil })
	if err != nil {
		return err
	}
	_, anonymous := memory(processTree(pid))
	s.note(name+", at rest", "%.0f MB, %.2f %% of a core", anonymous, 100*cpu.Seconds()/elapsed.Seconds())
	return nil
}

// zonesOnEider loads all zones into one node and times operator commands and restarts.
func (s *session) zonesOnEider(zoneDir string, zones smallZones) error {
	c, err := s.startCluster(1, "zones", nil)
	if err != nil {
		return err
	}
	defer os.RemoveAll(c.Dir)
	defer c.StopAll()
	node := c.Nodes[0]
	err = s.timeCommand(c, "eider, zone load", 1, func(int) []string { return []string{"zone", "load", "--quiet", zoneDir} })
	if err != nil {
		return err
	}
	if err := s.measureIdle("eider", node.Pid()); err != nil {
		return err
	}
	for _, row := range []struct {
		name  string
		times int
		args  func(i int) []string
	}{
		{"eider, a command that does nothing", zoneChanges, func(int) []string { return []string{"--version"} }},
		{"eider, zone create", zoneChanges, func(i int) []string { return []string{"zone", "create", fmt.Sprintf("new%d.test", i)} }},
		{"eider, zone list --limit 200", zoneChanges, func(int) []string { return []string{"zone", "list", "--limit", "200"} }},
		{"eider, zone list", 3, func(int) []string { return []string{"zone", "list"} }},
		{"eider, cluster status", zoneChanges, func(int) []string { return []string{"cluster", "status"} }},
	} {
		if err := s.timeCommand(c, row.name, row.times, row.args); err != nil {
			return err
		}
	}
	if _, err := node.Stop(); err != nil {
		return err
	}
	if err := s.measureRestart(node, zones, "eider, a restart"); err != nil {
		return err
	}
	node.Kill()
	return s.measureRestart(node, zones, "eider, killed and started")
}

// measureRestart starts a node and reports when it serves all zones and when it accepts a change.
func (s *session) measureRestart(node *eidertest.Node, zones smallZones, name string) error {
	begin := time.Now()
	if err := node.Start(); err != nil {
		return err
	}
	port := portOf(node.Query)
	if err := zones.waitServed(port, begin); err != nil {
		return err
	}
	answers := time.Since(begin)
	record := fmt.Sprintf("ADD: new%d.new0.test A 192.0.2.1", begin.UnixNano())
	// An earlier attempt may have been applied.
	for answer := ""; !strings.HasPrefix(answer, "OK") && !strings.HasPrefix(answer, "UNCHANGED"); {
		if time.Since(begin) > 2*eidertest.Patience {
			return fmt.Errorf("no change succeeded after a restart: %s", answer)
		}
		time.Sleep(time.Millisecond)
		if c, err := dialAdmin(node); err == nil {
			answer, _ = c.line(record)
			_ = c.conn.Close()
		}
	}
	changed := time.Since(begin)
	cpu, err := cpuTime([]int{node.Pid()})
	s.note(name, "serves all zones after %v, first change after %v, %v of CPU time by then",
		answers.Round(time.Millisecond), changed.Round(time.Millisecond), cpu.Round(time.Millisecond))
	return err
}

// timeCommand runs a command repeatedly and reports its duration and the CPU time of the command
// and the node.
func (s *session) timeCommand(c *eidertest.Cluster, name string, times int, args func(i int) []string) error {
	var took []time.Duration
	var command time.Duration
	node, _, err := cpuDuring([]int{c.Nodes[0].Pid()}, func() error {
		for i := range times {
			run := exec.Command(s.eider, args(i)...)
			run.Env = append(os.Environ(), "EIDER_SOCKET="+c.Nodes[0].Socket)

			begin := time.Now()
			_, cpu, err := runCommand(run)
			if err != nil {
				return err
			}
			took = append(took, time.Since(begin))
			command += cpu
		}
		return nil
	})
	if err != nil {
		return err
	}

	each := func(d time.Duration) time.Duration { return (d / time.Duration(times)).Round(100 * time.Microsecond) }
	s.note(name, "%v; CPU time: command %v, node %v", median(took).Round(100*time.Microsecond), each(command), each(node))
	return nil
}

// writeDir writes one file per zone to path, unless an earlier run left them.
func (z smallZones) writeDir(path string, write func(i int, path string) error) ([]zone, error) {
	list := make([]zone, z)
	for i := range list {
		list[i] = zone{z.apex(i), filepath.Join(path, z.apex(i)+"zone")}
	}
	return list, generateOnce(path, func(dir string) error {
		for i := range list {
			if err := write(i, filepath.Join(dir, filepath.Base(list[i].file))); err != nil {
				return err
			}
		}
		return nil
	})
}
