package deployment_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// With the files of examples/anycast, BIRD announces the anycast address to a router only while the
// node is ready and announce.sh is running.
func TestAnycast(t *testing.T) {
	t.Parallel()
	RequireTools(t, "bird", "birdc", "curl")
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	dir := t.TempDir()
	ports, err := eidertest.FreePorts(2)
	require.NoError(t, err)

	text, err := os.ReadFile("../../../examples/anycast/bird.conf")
	require.NoError(t, err)
	const bgpOptions = "; multihop; strict bind; connect delay time 1; connect retry time 1;"
	start := func(name, config string) {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path+".conf", []byte(config), 0o644))
		cmd := exec.Command("bird", "-f", "-c", path+".conf", "-s", path+".ctl", "-P", path+".pid")
		startUntilCleanup(t, cmd)
	}

	start("node", strings.NewReplacer(
		"local 192.0.2.1 as", fmt.Sprintf("local 127.0.0.1 port %d as", ports[0]),
		"neighbor 192.0.2.254 as 65000;", fmt.Sprintf("neighbor 127.0.0.2 port %d as 65000", ports[1])+bgpOptions,
	).Replace(string(text)))
	start("router", fmt.Sprintf(`router id 192.0.2.254;
protocol device {}
protocol bgp node { local 127.0.0.2 port %d as 65000; neighbor 127.0.0.1 port %d as 65001%s ipv4 { import all; export none; }; }
`, ports[1], ports[0], bgpOptions))

	waitAnnounced := func(want bool, why string) {
		t.Helper()
		var out []byte
		err := eidertest.Until(why, func() bool {
			out, err = exec.Command("birdc", "-s", filepath.Join(dir, "router.ctl"), "show", "route").CombinedOutput()
			return err == nil && strings.Contains(string(out), "198.51.100.53/32") == want
		})
		require.NoError(t, err, "the router has\n%s", out)
	}

	bin := filepath.Join(dir, "bin") // contains a birdc wrapper for the node's BIRD
	require.NoError(t, os.Mkdir(bin, 0o755))
	birdc, err := exec.LookPath("birdc")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(bin, "birdc"),
		fmt.Appendf(nil, "#!/bin/sh\nexec %s -s %s/node.ctl \"$@\"\n", birdc, dir), 0o755))
	announcer := exec.Command("sh", "../../../examples/anycast/announce.sh", "http://"+node.HTTP+"/ready")
	announcer.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	startUntilCleanup(t, announcer)
	waitAnnounced(true, "the node is ready")

	routes, err := exec.Command("birdc", "-s", filepath.Join(dir, "node.ctl"), "show", "route").CombinedOutput()
	require.NoError(t, err, "%s", routes)
	unit, err := os.ReadFile("../../../examples/anycast/eider-anycast.service")
	require.NoError(t, err)
	for _, prefix := range regexp.MustCompile(`(?m)^\S+/\d+`).FindAllString(string(routes), -1) {
		require.Contains(t, string(unit), "\nExecStartPre=ip address replace "+prefix, "BIRD has a route to an address that the host lacks")
	}

	node.Signal(syscall.SIGSTOP)
	waitAnnounced(false, "the node hangs")
	node.Signal(syscall.SIGCONT)
	waitAnnounced(true, "the node resumes")

	node.Kill()
	waitAnnounced(false, "the node is killed")
	require.NoError(t, node.Start())
	waitAnnounced(true, "the node is restarted")

	node.Kill()
	waitAnnounced(false, "the node is stopped to get a certificate")
	cert := NewServerCertificate(t)
	require.NoError(t, node.Own(map[string]any{"http_cert_file": cert.Cert, "http_key_file": cert.Key}))
	require.NoError(t, node.Start())
	waitAnnounced(true, "the node uses TLS at http_loc")

	require.NoError(t, announcer.Process.Signal(syscall.SIGTERM))
	waitAnnounced(false, "announce.sh is stopped")
}

// startUntilCleanup starts a program and stops it at the end of the test.
func startUntilCleanup(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	var out strings.Builder
	cmd.Stdout = &out
	cmd.Stderr = &out
	require.NoError(t, eidertest.StartBound(cmd))
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("%s:\n%s", filepath.Base(cmd.Path), out.String())
		}
	})
}
