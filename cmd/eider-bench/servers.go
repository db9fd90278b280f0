package main

import (
	_ "embed"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// serverNames lists the servers in output order.
var serverNames = []string{"eider", noNiceName, "gdnsd", "nsd", "knot", "bind", "echo"}

// noNiceName labels an Eider node without CAP_SYS_NICE, as in a container.
const noNiceName = "eider-no-nice"

func isEider(name string) bool { return name == "eider" || name == noNiceName || name == baseName }

// ownPrograms lists the program and the Debian package of each server that package otherservers does not know.
var ownPrograms = map[string][2]string{noNiceName: {"setpriv", "util-linux"}, "gdnsd": {"gdnsd", "gdnsd"}, "echo": {"cc", "gcc"}}

//go:embed echo/echo.c
var echoSource []byte

// instance is a running server with a data set.
type instance struct {
	name  string
	port  int
	other *otherservers.Server
	nodes *eidertest.Cluster // eider
	link  *vethLink          // nil if the probe uses loopback

	FirstAnswer time.Duration
	FullSpeed   time.Duration // eider: until everything is in memory
	pids        []int

	encrypted
}

// missingProgram returns the program that a server needs and its Debian package, or empty strings
// if it is installed.
func missingProgram(name string) (program, debian string) {
	if name == "eider" || name == baseName {
		return "", ""
	}
	if own, ok := ownPrograms[name]; ok {
		if _, err := exec.LookPath(own[0]); err != nil {
			return own[0], own[1]
		}
		return "", ""
	}
	m := otherservers.Named(name)
	if _, err := m.Path(); err != nil {
		return m.Program, m.Debian
	}
	return "", ""
}

// start starts a server on all cores, waits for its first correct response and then pins it.
func (q *querySession) start(name string, d *dataset) (*instance, error) {
	dir := filepath.Join(q.dir, d.name+"-"+name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	in := &instance{name: name}
	err := q.setUpTLS(in, dir)
	if err != nil {
		return nil, err
	}
	if d.name == vethData {
		if in.link, err = newVethLink(name); err != nil {
			return nil, err
		}
	}

	if isEider(name) {
		err = q.startEider(in, dir, d)
	} else {
		err = q.startOther(in, dir, d)
	}
	if err != nil {
		in.stop()
		return nil, fmt.Errorf("%s with %s: %w", name, d.name, err)
	}

	in.pids = processTree(in.pid())
	if in.link != nil {
		receiver, err := in.link.startReceiver()
		if err != nil {
			in.stop()
			return nil, err
		}
		in.pids = append(in.pids, receiver)
	}
	if err := q.pin(in.pids); err != nil {
		in.stop()
		return nil, err
	}
	return in, nil
}

// supports reports whether the server can run a workload. gdnsd does not follow aliases.
func (in *instance) supports(w *workload) bool {
	switch in.name {
	case "echo":
		return w.transport == "udp"
	case "gdnsd":
		return w.transport == "udp" && !slices.ContainsFunc(w.mix, func(s share) bool { return s.kind == alias })
	}
	return in.portFor(w.transport) != 0
}

func (in *instance) pid() int {
	if in.nodes != nil {
		return in.nodes.Nodes[0].Pid()
	}
	return in.other.Pid()
}

func (in *instance) stop() {
	if in.nodes != nil {
		in.nodes.StopAll()
	}
	if in.other != nil {
		in.other.Stop()
	}
	if in.link != nil {
		in.link.close()
	}
}

// startEider loads the zones into a single node with one UDP worker and no rate limit, then
// restarts it to measure a start from its store.
func (q *querySession) startEider(in *instance, dir string, d *dataset) error {
	c, err := eidertest.New(q.eider, dir, 1, map[string]any{"limits": map[string]any{"workers": 1, "rrl": 0}})
	if err != nil {
		return err
	}
	in.nodes = c
	n := c.Nodes[0]
	in.port = portOf(n.Query)

	switch in.name {
	case baseName:
		c.Bin = q.base
	case noNiceName:
		if n.Bin, err = withoutNice(dir, q.eider); err != nil {
			return err
		}
	}
	if in.ports != nil {
		if err := n.Own(in.nodeConfig()); err != nil {
			return err
		}
	}
	if in.link != nil {
		if err := in.enableXDP(dir); err != nil {
			return err
		}
	}

	if err := n.Start(); err != nil {
		return err
	}
	if err := waitAll(c); err != nil {
		return err
	}
	if err := d.loadInto(c); err != nil {
		return err
	}
	return in.restartEider(d)
}

// restartEider restarts a single node that has loaded d, and measures FirstAnswer and FullSpeed.
func (in *instance) restartEider(d *dataset) error {
	c := in.nodes
	n := c.Nodes[0]
	if _, err := n.Stop(); err != nil {
		return fmt.Errorf("stop after the load: %w\n%s", err, tail(n.Log()))
	}

	begin := time.Now()
	logged := len(n.Log())
	if err := n.Start(); err != nil {
		return err
	}

	var err error
	if in.FirstAnswer, err = firstAnswer(in.port, d, begin); err != nil {
		return fmt.Errorf("%w\n%s", err, tail(n.Log()))
	}
	if in.FullSpeed, err = allInMemory(n, begin, logged); err != nil {
		return err
	}
	return eidertest.Until("eider is leader", func() bool { return leader(c) == 0 })
}

// withoutNice returns a program that runs bin without CAP_SYS_NICE. Only root has it to begin with.
func withoutNice(dir, bin string) (string, error) {
	if os.Getuid() != 0 {
		return bin, nil
	}
	path := filepath.Join(dir, noNiceName)
	script := "#!/bin/sh\nexec setpriv --bounding-set=-sys_nice " + shellQuote(bin) + " \"$@\"\n"
	return path, os.WriteFile(path, []byte(script), 0o755)
}

// shellQuote returns text as one word for sh.
func shellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// allInMemory waits until a restarted node has loaded its store into memory and returns the time
// since begin. It skips the first logged bytes of the log, which earlier processes wrote.
func allInMemory(n *eidertest.Node, begin time.Time, logged int) (time.Duration, error) {
	err := eidertest.Until("the store is in memory", func() bool { return strings.Contains(n.Log()[logged:], `msg="state restored"`) })
	return time.Since(begin), err
}

// startOther starts a third-party server with the data set, or echo.
func (q *querySession) startOther(in *instance, dir string, d *dataset) error {
	ports, err := eidertest.FreePorts(1)
	if err != nil {
		return err
	}
	in.port = ports[0]
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(in.port))
	switch in.name {
	case "echo":
		d = nil
		program, err := buildEcho(dir)
		if err != nil {
			return err
		}
		if in.other, err = otherservers.Run("echo", dir, addr, program, strconv.Itoa(in.port)); err != nil {
			return err
		}
	case "gdnsd":
		if in.other, err = startGdnsd(dir, addr, d); err != nil {
			return err
		}
	default:
		s := queryOptions[in.name]
		s.Dir = dir
		s.Port = in.port
		s.Quiet = true
		if in.link != nil {
			s.Addr = "0.0.0.0" // the responses are verified over loopback
		}
		in.configure(in.name, &s)
		for _, z := range d.zones {
			s.Zones = append(s.Zones, otherservers.Zone{Apex: z.apex, File: z.file})
		}
		if in.other, err = otherservers.Named(in.name).Launch(s); err != nil {
			return err
		}
	}
	if in.FirstAnswer, err = firstAnswer(in.port, d, in.other.Began); err != nil {
		return fmt.Errorf("%w\n%s", err, in.other.LogTail())
	}
	return nil
}

// queryOptions gives third-party servers minimal responses, no statistics and enough connections.
var queryOptions = map[string]otherservers.Setup{
	"nsd": {Options: "  minimal-responses: yes\n  statistics: 0\n  tcp-count: 1000\n  tcp-query-count: 0\n  tcp-timeout: 60\n"},
	"knot": {
		Options: "  tcp-idle-timeout: 60\n",
		Config: "template:\n  - id: default\n    semantic-checks: off\n    zonefile-sync: -1\n" +
			"    zonefile-load: whole\n    journal-content: none\n",
	},
	"bind": {
		Options: "  minimal-responses yes;\n  minimal-any yes;\n  notify no;\n  allow-transfer { none; };\n" +
			"  zone-statistics none;\n  querylog no;\n  tcp-clients 1000;\n  check-integrity no;\n",
	},
}

// startGdnsd starts gdnsd with one UDP thread. It takes the name of each zone from that of its file.
func startGdnsd(dir, addr string, d *dataset) (*otherservers.Server, error) {
	zones := filepath.Join(dir, "zones")
	config := fmt.Sprintf("options => {\n  listen => %q\n  udp_threads => 1\n  tcp_threads => 1\n  run_dir => %q\n  state_dir => %q\n}\n",
		addr, filepath.Join(dir, "run"), filepath.Join(dir, "state"))
	err := errors.Join(os.RemoveAll(zones), os.Mkdir(zones, 0o755), os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o644))
	for _, z := range d.zones {
		err = errors.Join(err, os.Link(z.file, filepath.Join(zones, strings.TrimSuffix(z.apex, "."))))
	}
	if err != nil {
		return nil, err
	}
	return otherservers.Run("gdnsd", dir, addr, "gdnsd", "-c", dir, "start")
}

func buildEcho(dir string) (string, error) {
	src := filepath.Join(dir, "echo.c")
	bin := filepath.Join(dir, "echo")
	if err := os.WriteFile(src, echoSource, 0o644); err != nil {
		return "", err
	}
	if out, err := exec.Command("cc", "-O2", "-o", bin, src).CombinedOutput(); err != nil {
		return "", fmt.Errorf("compile echo.c: %w\n%s", err, out)
	}
	return bin, nil
}

// firstAnswer repeats a query until the response is correct and returns the time since begin. If d
// is nil, any response is accepted.
func firstAnswer(port int, d *dataset, begin time.Time) (time.Duration, error) {
	return firstAnswerWithin(port, d, begin, 2*eidertest.Patience)
}

// firstAnswerWithin is firstAnswer with a timeout, counted from begin.
func firstAnswerWithin(port int, d *dataset, begin time.Time, timeout time.Duration) (time.Duration, error) {
	known := query{name: "echo.test.", qtype: dns.TypeA}
	if d != nil {
		known = d.known
	}
	c, err := dialDNS("udp", port)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for {
		m, err := c.exchange(&known, false, 20*time.Millisecond)
		if err == nil && (d == nil || known.checkResponse(m, false) == nil) {
			return time.Since(begin), nil
		}
		if time.Since(begin) > timeout {
			return 0, errors.New("no first answer")
		}
		if (err != nil && errors.Is(err, syscall.ECONNREFUSED)) || err == nil {
			time.Sleep(time.Millisecond)
		}
	}
}

// portOf returns the port of a loopback address that this program generated.
func portOf(addr string) int { return int(netip.MustParseAddrPort(addr).Port()) }

// tail returns the last ten lines of s.
func tail(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return strings.Join(lines[max(0, len(lines)-10):], "\n")
}
