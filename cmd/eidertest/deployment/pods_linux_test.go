package deployment_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// headlessService resolves to all pods. Each pod has its own name below it.
const headlessService = "eider-nodes.dns.svc"

// imageEnv passes the path of the image archive to the process inside the namespaces.
const imageEnv = "EIDER_TEST_IMAGE"

// imageUID is the user ID in the image.
const imageUID = 65532

// pods simulates a StatefulSet. Each pod runs the image unprivileged with a read-only root, and has
// its own network and volume, a stable name and a changing address.
type pods struct {
	t           *testing.T
	c           *eidertest.Cluster
	image       imageConfig
	root        string // root file system of all containers
	clusterDNS  *eidertest.Node
	lastAddress int // last byte of the most recently assigned address
}

// newPods sets up a bridge and the cluster DNS server. The process must be in its own namespaces.
func newPods(t *testing.T, archive string) *pods {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o755))
	p := &pods{t: t, c: &eidertest.Cluster{Bin: Binary, Dir: dir}, root: filepath.Join(dir, "root"), lastAddress: 9}
	p.image = unpackImage(t, archive, p.root)
	p.run("mount", "-t", "tmpfs", "tmpfs", "/run")
	require.NoError(t, os.Mkdir("/run/netns", 0o755))
	for _, line := range []string{
		"link set lo up", "link add name switch type bridge", "addr add 192.0.2.254/24 dev switch", "link set switch up",
	} {
		p.run("ip", strings.Fields(line)...)
	}
	require.NoError(t, os.WriteFile(p.path("resolv.conf"), []byte("nameserver 192.0.2.254\n"), 0o644))

	kube := NewCluster(t, 1,
		map[string]any{"nodes": map[string]any{"0": map[string]any{"raft_loc": "127.0.0.1:4321", "query_loc": "192.0.2.254:53"}}})
	p.clusterDNS = kube.Nodes[0]
	p.clusterDNS.Query = "192.0.2.254:53"
	require.NoError(t, p.clusterDNS.Start("-d", p.clusterDNS.DataDir))
	WaitLeader(t, p.clusterDNS)
	RunEider(t, kube, "zone", "create", "svc", SocketOption(p.clusterDNS))

	nodes := []string{"cluster", "init", "init", "--cluster", "eider"}
	for i := range 4 {
		nodes = append(nodes, "--node", fmt.Sprintf("eider-%d=eider-%d.%s:4321:%d", i, i, headlessService, 10053+i))
	}
	RunEider(t, p.c, nodes...)
	p.run("chgrp", "-R", fmt.Sprint(imageUID), p.path("init")) // as fsGroup sets it
	p.run("chmod", "-R", "g+rX", p.path("init"))
	return p
}

func (p *pods) path(parts ...string) string {
	return filepath.Join(append([]string{p.c.Dir}, parts...)...)
}

func (p *pods) run(name string, args ...string) string {
	p.t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	require.NoError(p.t, err, "%s %s\n%s", name, strings.Join(args, " "), out)
	return string(out)
}

// add creates and starts the next pod with a freshly formatted volume. expect is the number of
// replicas.
func (p *pods) add(expect int) *eidertest.Node {
	p.t.Helper()
	i := len(p.c.Nodes)
	n := &eidertest.Node{ID: fmt.Sprintf("eider-%d", i)}
	n.DataDir = p.path(n.ID, "data")
	n.Socket = filepath.Join(n.DataDir, "admin.sock")
	p.c.Nodes = append(p.c.Nodes, n)
	require.NoError(p.t, os.MkdirAll(filepath.Join(n.DataDir, "lost+found"), 0o700))
	require.NoError(p.t, os.Chown(n.DataDir, 0, imageUID)) // as fsGroup sets it
	require.NoError(p.t, os.Chmod(n.DataDir, 0o775|os.ModeSetgid))

	config, err := json.Marshal(map[string]any{
		"cluster": "eider", "join": []string{headlessService + ":4321"}, "expect": expect, "auto_join": true,
		"tls": map[string]any{"ca_file": "/etc/eider/tls/ca.pem"}, "secret_file": "/etc/eider/secret.key",
		"limits": map[string]any{"rrl": 0}, // all queries come from one client
		"nodes": map[string]any{n.ID: map[string]any{
			"raft_loc":    n.ID + "." + headlessService + ":4321",
			"raft_listen": ":4321",
			"query_loc":   ":10053",
			"http_loc":    ":9153",
			"data_dir":    "/var/lib/eider",
		}},
	})
	require.NoError(p.t, err)
	require.NoError(p.t, os.WriteFile(p.path("init", n.ID+".json"), config, 0o644))
	p.writeSpec(n)

	port := fmt.Sprintf("port%d", i)
	p.run("ip", "netns", "add", n.ID)
	p.run("ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", n.ID)
	p.run("ip", "link", "set", port, "master", "switch", "up")
	p.run("ip", "-n", n.ID, "link", "set", "lo", "up")
	p.run("ip", "-n", n.ID, "link", "set", "eth0", "up")
	p.assignAddress(n)
	p.start(n)
	return n
}

// writeSpec writes the runc configuration of a pod.
func (p *pods) writeSpec(n *eidertest.Node) {
	mount := func(to, from string, options ...string) map[string]any {
		return map[string]any{"destination": to, "type": "bind", "source": from, "options": append(options, "rbind")}
	}
	spec, err := json.Marshal(map[string]any{
		"ociVersion": "1.0.2", "hostname": n.ID,
		"root": map[string]any{"path": p.root, "readonly": true},
		"process": map[string]any{
			"args": append(p.image.Config.Entrypoint, "node", "--node", n.ID, "--config", "/etc/eider/"+n.ID+".json"),
			"env":  p.image.Config.Env, "cwd": p.image.Config.WorkingDir,
			"user": map[string]any{"uid": imageUID, "gid": imageUID}, "noNewPrivileges": true, "capabilities": map[string]any{},
		},
		"mounts": []any{
			map[string]any{"destination": "/proc", "type": "proc", "source": "proc"},
			mount("/var/lib/eider", n.DataDir),
			mount("/etc/eider", p.path("init"), "ro"),
			mount("/etc/resolv.conf", p.path("resolv.conf"), "ro"),
		},
		"linux": map[string]any{"namespaces": []any{
			map[string]any{"type": "pid"},
			map[string]any{"type": "mount"},
			map[string]any{"type": "ipc"},
			map[string]any{"type": "uts"},
			map[string]any{"type": "network", "path": "/run/netns/" + n.ID},
		}},
	})
	require.NoError(p.t, err)
	require.NoError(p.t, os.WriteFile(p.path(n.ID, "config.json"), spec, 0o644))
}

// assignAddress gives a stopped pod a new address and updates its DNS records.
func (p *pods) assignAddress(n *eidertest.Node) {
	p.t.Helper()
	if n.Query != "" {
		old := strings.TrimSuffix(n.Query, ":10053")
		WantLine(p.t, p.clusterDNS, fmt.Sprintf("REMOVE: %s.%s A %s", n.ID, headlessService, old), "OK")
		WantLine(p.t, p.clusterDNS, fmt.Sprintf("REMOVE: %s A %s", headlessService, old), "OK")
		p.run("ip", "-n", n.ID, "addr", "flush", "dev", "eth0")
	}
	p.lastAddress++
	address := fmt.Sprintf("192.0.2.%d", p.lastAddress)
	p.run("ip", "-n", n.ID, "addr", "add", address+"/24", "dev", "eth0")
	WantLine(p.t, p.clusterDNS, fmt.Sprintf("ADD: %s.%s 1 A %s", n.ID, headlessService, address), "OK")
	WantLine(p.t, p.clusterDNS, fmt.Sprintf("ADD: %s 1 A %s", headlessService, address), "OK")
	n.Query = address + ":10053"
	n.HTTP = address + ":9153"
}

func (p *pods) start(n *eidertest.Node) {
	p.t.Helper()
	log, err := os.OpenFile(p.path(n.ID, "log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	require.NoError(p.t, err)
	defer log.Close()
	cmd := exec.Command("runc", "--root", "/run/runc", "run", "--detach", "--bundle", p.path(n.ID), n.ID)
	cmd.Stdout = log
	cmd.Stderr = log
	err = cmd.Run()
	require.NoError(p.t, err, "runc run %s\n%s", n.ID, p.log(n))
}

func (p *pods) log(n *eidertest.Node) string {
	text, err := os.ReadFile(p.path(n.ID, "log"))
	require.NoError(p.t, err)
	return Tail(string(text), 4000)
}

// stop signals a pod, waits for it to exit and deletes the container.
func (p *pods) stop(n *eidertest.Node, signal string) {
	p.t.Helper()
	p.run("runc", "--root", "/run/runc", "kill", n.ID, signal)
	p.waitExited(n)
}

func (p *pods) waitExited(n *eidertest.Node) {
	p.t.Helper()
	err := eidertest.Until(n.ID+" has exited", func() bool {
		out, err := exec.Command("runc", "--root", "/run/runc", "state", n.ID).Output()
		return err == nil && strings.Contains(string(out), `"status": "stopped"`)
	})
	require.NoError(p.t, err, p.log(n))
	p.run("runc", "--root", "/run/runc", "delete", n.ID)
}

// waitReady waits until the readiness probe succeeds.
func (p *pods) waitReady(n *eidertest.Node) {
	p.t.Helper()
	err := eidertest.Until(n.ID+" is ready", func() bool {
		code, _ := Readiness(n)
		return code == http.StatusOK
	})
	require.NoError(p.t, err, p.log(n))
}
