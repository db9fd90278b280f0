package deployment_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// healthSite is an installed cluster of three hosts, and the computer of its operator.
type healthSite struct {
	*testing.T
	dir string // of `eider cluster init`
}

const ns1, ns2, ns3 = "192.0.2.1", "192.0.2.2", "192.0.2.3"

// Ten failures are induced on installed hosts. `eider cluster health` names each, and its advice or
// that of docs/problems.md repairs it.
func TestManualProblems(t *testing.T) {
	t.Parallel()
	if runtime.GOARCH != "amd64" {
		t.Skip("shifts the clock of amd64 binaries only")
	}
	RequireTools(t, "setpriv", "nsenter", "nsupdate")
	RequireServers(t, otherservers.NSD)
	if !RunInNamespaces(t) {
		return
	}
	s := startHealthSite(t)
	s.failingServices()
	s.failingHosts(t)
	s.wrongClocks()
}

func startHealthSite(t *testing.T) healthSite {
	s := healthSite{T: t, dir: t.TempDir()}
	hosts, err := filepath.Abs("testdata/machines.sh")
	require.NoError(t, err)
	unit, err := filepath.Abs("../../../examples/eider.service")
	require.NoError(t, err)
	s.run("bash "+hosts, "ip addr add 10.77.0.254/24 dev switch") // pools do not check documentation addresses
	s.run(s.shiftedBinary(-10*24*time.Hour) + " cluster init --node ns1=" + ns1 + " --node ns2=" + ns2 + " --node ns3=" + ns3)
	s.run(`sed -i '1s|{|{ "check_allow": ["10.77.0.0/24"],|' cluster-config.json`)

	for i, host := range []string{ns1, ns2, ns3} {
		s.installBinary(host, Binary)
		s.run("ssh " + host + " 'install -D /dev/stdin /usr/lib/systemd/system/eider.service' < " + unit)
		s.on(host, "useradd --system eider; mkdir -p /etc/eider /var/lib/eider; mount -t tmpfs -o size=64m data /var/lib/eider; "+
			"ip route add 10.77.0.0/24 dev eth0")
		s.run(fmt.Sprintf("eider cluster files ns%d | ssh %s 'tar -C /etc/eider -xpf - && chown -R eider: /etc/eider'", i+1, host))
		s.on(host, "systemctl start eider")
	}

	s.run("eider cluster wait --all",
		"eider zone create example.org --ns ns1.example.org="+ns1, "eider zone set example.org dnssec=on",
		"eider record add shop.example.org 300 A 192.0.2.20",
		"eider key add dhcp", "eider key export dhcp > dhcp.key", "eider acl add --zone example.org --key dhcp --allow update --own",
		"eider zone mname example.org update.example.org")
	s.waitHealthy()
	assert.Equal(t, "OK: no problems\n", s.run("eider cluster health"), "a healthy cluster")
	return s
}

// failingServices induces four failures at once, since two of them take seconds to appear.
func (s healthSite) failingServices() {
	s.run("eider token add acme --role rules --expires 1h",
		"eider record set www.example.org 60 POOL 10.77.0.254 check=tcp:8443 every=2s",
		"eider acl add --zone example.org --prefix 192.0.2.254 --allow transfer", "eider zone set example.org notify=192.0.2.254")
	_, _ = s.update(ns1, "shop") // refused

	s.waitProblem(ns1, "token_expiring")
	s.run(ManualBlock(s.T, "token:"))
	s.run(s.command(s.waitProblem(ns2, "writer_conflict"), "eider owner set"))

	s.run(s.command(s.waitProblem(ns1, "pool_down"), "eider check") + " | grep 'connection refused'")
	server, err := net.Listen("tcp", "10.77.0.254:8443")
	require.NoError(s.T, err)
	s.Cleanup(func() { server.Close() })

	s.waitProblem(ns1, "secondary_behind")
	otherservers.NSD.StartForTest(s.T, otherservers.Setup{
		Dir: s.TempDir(), Addr: "192.0.2.254", Port: 53,
		Zones: []otherservers.Zone{{Apex: "example.org", File: "example.org", Primaries: []string{ns1 + ":53", ns2 + ":53", ns3 + ":53"}}},
	})
	s.waitHealthy()
	s.run("eider record remove www.example.org POOL", "eider zone set example.org notify=off")
}

func (s healthSite) failingHosts(t *testing.T) {
	s.on(ns2, "cat /dev/zero > /var/lib/eider/ballast || true")
	if out := s.on(ns2, s.command(s.waitProblem(ns1, "disk_full"), "sudo du")); !strings.Contains(out, "ballast") {
		s.Errorf("the advice does not find the file:\n%s", out)
	}
	s.on(ns2, "rm /var/lib/eider/ballast")
	s.waitHealthy()

	s.on(ns3, "kill -KILL $(cat /run/eider.pid)")
	start := s.command(s.waitProblem(ns1, "node_unreachable", "not running"), "sudo systemctl")
	CheckShownOutput(t, "health", s.on(ns1, "eider cluster health; test $? = 2"))
	s.waitProblem(ns3, "no_connection", "sudo systemctl start eider")
	s.run("export EIDER_SOCKET="+ns3+":8053",
		"(eider cluster health || true) | grep -z 'this node does not respond.*-n OTHER'",
		"(eider cluster health -n ns1 || true) | grep ^CRITICAL.node_unreachable")
	s.on(ns2, "kill -STOP $(cat /run/eider.pid)")
	s.waitProblem(ns1, "no_quorum", "eider cluster recover")
	s.run("eider context add prod "+ns2+" "+ns3+" "+ns1+" --ca tls/ca.pem --cert tls/operator-admin.pem",
		"(eider cluster health --context prod || test $? = 2) | grep ^CRITICAL.no_quorum")
	s.run("eider cluster status") // its exit status does not depend on problems
	s.on(ns2, "eider cluster health --timeout 1s | grep systemctl.restart; kill -CONT $(cat /run/eider.pid)")
	s.on(ns3, start)
	s.waitHealthy()

	s.on(ns2, "rm /etc/eider/secret.key; systemctl restart eider")
	s.waitProblem(ns1, "secret_missing")
	s.run(ManualBlock(s.T, "secret:"))
	s.waitHealthy()

	s.run(s.shiftedBinary(-5*24*time.Hour)+" certificate node ns2 --force --days 4",
		"eider cluster files ns2 | ssh "+ns2+" 'tar -C /etc/eider -xpf - && chown -R eider: /etc/eider && systemctl restart eider'")
	s.waitProblem(ns1, "certificate_expired", "node ns2")
	s.waitProblem(ns2, "certificate_expired", "node ns2")
	s.waitProblem(ns2, "no_quorum", "do not recover")
	s.run(ManualBlock(s.T, "renew:"))
	s.waitHealthy()

	earlier := s.shiftedBinary(-9 * 24 * time.Hour)
	s.run(earlier+" certificate operator bob --days 10",
		"eider zone list --cert tls/operator-bob.pem")
	s.run(s.command(s.waitProblem(ns2, "operator_certificate_expiring", "operator bob"), "eider certificate"),
		"eider zone list --cert tls/operator-bob.pem")
	s.run(earlier+" certificate operator carol --days 10", "eider zone list --cert tls/operator-carol.pem")
	s.waitProblem(ns1, "operator_certificate_expiring", "operator carol")
	s.run("eider certificate revoke carol")
	s.waitHealthy()
}

func (s healthSite) wrongClocks() {
	setClock := func(offset time.Duration) {
		s.installBinary(ns3, s.shiftedBinary(offset))
		s.on(ns3, "systemctl restart eider")
	}
	waitLog := func(pattern string) {
		testenv.Until(s.T, "the log has "+pattern, func() bool {
			return regexp.MustCompile(pattern).MatchString(s.on(ns3, "cat /var/log/eider.log"))
		})
	}
	setClock(2 * time.Hour)
	s.waitProblem(ns3, "clock_wrong", "node ns3", "ahead of")
	waitLog(`local clock differs.* ahead=[12]h`)
	testenv.Until(s.T, "the node accepts a signed update", func() bool { _, err := s.update(ns3, "laptop"); return err == nil })

	setClock(-20 * 24 * time.Hour)
	s.waitProblem(ns1, "clock_wrong", "node ns3")
	s.waitProblem(ns3, "clock_wrong", "node ns3")
	if p := s.waitProblem(ns3, "dnssec_invalid", "Check the clock"); regexp.MustCompile("data directory|NODE").MatchString(p.Text) {
		s.Errorf("the advice destroys data, or has a placeholder: %s", p.Text)
	}
	if log := s.on(ns1, "cat /var/log/eider.log"); strings.Contains(log, "not a node of an Eider cluster: remote error") {
		s.Errorf("the log does not name the clock:\n%s", log)
	}
	setClock(0)
	s.waitHealthy()
}

// shiftedBinary returns a copy of eider whose wall clock is off.
func (s healthSite) shiftedBinary(offset time.Duration) string {
	path := filepath.Join(s.dir, "shifted")
	newClockPatch(s.T).writeBinary(path, offset)
	return path
}

func (s healthSite) installBinary(host, path string) {
	s.run("ssh " + host + " 'install /dev/stdin /usr/bin/eider' < " + path)
}

// try runs a script on the computer of the operator, which connects to ns1.
func (s healthSite) try(lines ...string) (string, error) {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", strings.Join(lines, "\n"))
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "PATH=/run/tools:"+timelimit.Dir(Binary)+":"+os.Getenv("PATH"),
		"EIDER_SOCKET="+ns1+":8053", "EIDER_CA=tls/ca.pem", "EIDER_CERT=tls/operator-admin.pem")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s healthSite) run(lines ...string) string {
	s.Helper()
	out, err := s.try(lines...)
	if err != nil {
		s.Fatalf("%q: %v\n%s", lines, err, out)
	}
	return out
}

func (s healthSite) on(host, script string) string {
	s.Helper()
	return s.run("ssh " + host + " '" + script + "'")
}

// update replaces the address of a name with the limited key.
func (s healthSite) update(host, label string) (string, error) {
	name := label + ".example.org"
	return s.try(fmt.Sprintf("nsupdate -k dhcp.key <<END\nserver %s\nzone example.org\nupdate delete %s A\n"+
		"update add %s 60 A 192.0.2.77\nsend\nEND",
		host, name, name))
}

// waitFor runs `eider cluster health` on a host until its problems are as wanted.
func (s healthSite) waitFor(host, what string, isWanted func([]monitor.Problem) bool) {
	s.Helper()
	var out string
	err := eidertest.Until(what, func() bool {
		var err error
		out, err = s.try("ssh " + host + " sudo eider cluster health --json")
		var report struct {
			Status   string
			Problems []monitor.Problem
		}
		require.NoError(s.T, json.Unmarshal([]byte(out), &report))
		got := 0
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			got = exit.ExitCode()
		}
		if want := slices.Index([]string{"ok", "warning", "critical"}, report.Status); got != want {
			s.Fatalf("exit status %d with %s", got, out)
		}
		return isWanted(report.Problems)
	})
	if err != nil {
		s.Fatalf("%s: %v\n%s", host, err, out)
	}
}

func (s healthSite) waitHealthy() {
	s.Helper()
	for _, host := range []string{ns1, ns2, ns3} {
		s.waitFor(host, "no problems", func(list []monitor.Problem) bool { return len(list) == 0 })
	}
}

// waitProblem returns the problem with a code whose text contains all parts.
func (s healthSite) waitProblem(host, code string, parts ...string) (found monitor.Problem) {
	s.Helper()
	s.waitFor(host, code, func(list []monitor.Problem) bool {
		return slices.ContainsFunc(list, func(p monitor.Problem) bool {
			found = p
			return p.Code == code && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(p.Text, part) })
		})
	})
	return found
}

// command returns the first advised command with a prefix.
func (s healthSite) command(p monitor.Problem, prefix string) string {
	s.Helper()
	m := regexp.MustCompile("`(" + prefix + "[^`]*)`").FindStringSubmatch(p.Next)
	if m == nil {
		s.Fatalf("%s does not advise %s: %s", p.Code, prefix, p.Next)
	}
	return m[1]
}
