package main

import (
	"bufio"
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

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The workload "xdp" compares Eider with AF_XDP to Knot with sockets. Loopback has no XDP, so each server
// gets a veth pair, whose other end is in a network namespace of the probe.
//
// The kernel normally receives from a veth pair in the time of the sender. That would hide the work of the
// network stack, which is what AF_XDP avoids. The end of the server therefore gets a receiving thread of
// the kernel (threaded NAPI), which counts as a process of the server.

const (
	xdpWorkload = "xdp"
	// vethData is the data set "100k", with servers that each have a vethLink.
	vethData = "veth"
)

// mountSysfs is the command that shows the links in /sys, which otherwise has the interfaces of the host. It
// runs in a mount namespace of its own.
const mountSysfs = "mount -t sysfs sysfs /sys"

// vethServers are the servers that take part in xdpWorkload.
var vethServers = []string{"eider", baseName, "knot"}

// vethLink connects a server with a network namespace for its client.
type vethLink struct {
	name   string     // of the server's end
	server netip.Addr // of that end
	holder *exec.Cmd  // the process that keeps the namespace in existence
}

// checkVeth returns the reason why xdpWorkload cannot run on this host, or nil.
func checkVeth() error {
	for _, program := range [][2]string{{"ip", "iproute2"}, {"ethtool", "ethtool"}, {"nsenter", "util-linux"}, {"taskset", "util-linux"}} {
		if _, err := exec.LookPath(program[0]); err != nil {
			return fmt.Errorf("%s is not installed (Debian: %s)", program[0], program[1])
		}
	}

	// Without the namespace of eidertest.Alone, the links and the servers would be on the network of the host.
	interfaces, err := net.Interfaces()
	isExternal := func(i net.Interface) bool { return i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0 }
	if err != nil || os.Getuid() != 0 || slices.ContainsFunc(interfaces, isExternal) {
		return errors.New("it needs root, with the privilege to create network namespaces")
	}
	return nil
}

// newVethLink creates the link of one of vethServers. The caller must close it.
func newVethLink(server string) (*vethLink, error) {
	number := byte(slices.Index(vethServers, server))
	link := &vethLink{
		name:   fmt.Sprintf("bench%d-%d", number, os.Getpid()),
		server: netip.AddrFrom4([4]byte{198, 18, number, 1}), // reserved for benchmarks (RFC 2544)
	}
	if err := link.startHolder(); err != nil {
		return nil, fmt.Errorf("create a network namespace: %w", err)
	}

	// A packet reaches the receiving thread only if the server's end has GRO, and the other end does not
	// offload segmentation.
	inClient := strings.Join(link.enterClient(), " ")
	for _, line := range []string{
		fmt.Sprintf("ip link add %s type veth peer name client netns %d", link.name, link.holder.Process.Pid),
		fmt.Sprintf("ip address add %v/24 dev %s", link.server, link.name),
		"ethtool -K " + link.name + " gro on",
		"ip link set " + link.name + " up",
		fmt.Sprintf("%s ip address add %v/24 dev client", inClient, link.server.Next()),
		inClient + " ethtool -K client tso off tx-udp-segmentation off",
		inClient + " ip link set client up",
	} {
		words := strings.Fields(line)
		if _, _, err := runCommand(exec.Command(words[0], words[1:]...)); err != nil {
			link.close()
			return nil, err
		}
	}
	return link, nil
}

// startHolder starts a process in a new network namespace, and waits until it is there.
func (l *vethLink) startHolder() error {
	l.holder = exec.Command("unshare", "--net", "sh", "-c", "echo && exec sleep infinity")
	output, err := l.holder.StdoutPipe()
	if err != nil {
		return err
	}
	if err := eidertest.StartBound(l.holder); err != nil {
		return err
	}

	if _, err := bufio.NewReader(output).ReadString('\n'); err != nil {
		return errors.Join(err, l.holder.Wait())
	}
	return nil
}

// enterClient returns the prefix of a command that runs in the namespace of the client.
func (l *vethLink) enterClient() []string {
	return []string{"nsenter", "--net", "--target", strconv.Itoa(l.holder.Process.Pid)}
}

// close removes the link. The end of the namespace would remove it, too, but perhaps only after the next
// round needs its name.
func (l *vethLink) close() {
	_ = exec.Command("ip", "link", "delete", l.name).Run() // it may not exist yet
	_ = l.holder.Process.Kill()
	_ = l.holder.Wait()
}

// startReceiver starts the receiving thread of the server's end, and returns its PID. Call it after the server has
// started, since attaching an XDP program can replace the thread.
func (l *vethLink) startReceiver() (pid int, err error) {
	script := mountSysfs + " && echo 1 > /sys/class/net/" + l.name + "/threaded"
	if _, _, err := runCommand(exec.Command("unshare", "--mount", "sh", "-c", script)); err != nil {
		return 0, err
	}

	paths, _ := filepath.Glob("/proc/[0-9]*/comm") // the pattern is valid
	for _, path := range paths {
		if name, err := os.ReadFile(path); err == nil && strings.HasPrefix(string(name), "napi/"+l.name+"-") {
			return strconv.Atoi(filepath.Base(filepath.Dir(path)))
		}
	}
	return 0, fmt.Errorf("the receiving thread of %s is not in /proc; run the benchmark outside of a container", l.name)
}

// enableXDP makes a node, which has not started yet, serve the link of in with AF_XDP. It also listens on
// loopback, where its responses are verified.
func (in *instance) enableXDP(dir string) error {
	node := in.nodes.Nodes[0]
	node.Bin = filepath.Join(dir, "eider-with-sysfs") // it finds the receive queues there
	command := fmt.Sprintf(`unshare --mount sh -c '%s && exec "$@"' sh %s "$@"`, mountSysfs, shellQuote(in.nodes.Bin))
	if err := os.WriteFile(node.Bin, []byte("#!/bin/sh\nexec "+command+"\n"), 0o755); err != nil {
		return err
	}
	return node.Own(map[string]any{"query_loc": fmt.Sprint("0.0.0.0:", in.port), "query_xdp": []string{in.link.name}})
}

// checkUsesXDP fails if a node behind a link has fallen back to sockets.
func (in *instance) checkUsesXDP() error {
	if in.nodes == nil {
		return nil
	}

	node := in.nodes.Nodes[0]
	taken, err := node.Figure(`eider_dns_xdp_packets_total{interface="` + in.link.name + `",outcome="taken"}`)
	if err != nil || taken == 0 {
		return errors.Join(fmt.Errorf("%s received no query with AF_XDP\n%s", in.name, tail(node.Log())), err)
	}
	return nil
}
