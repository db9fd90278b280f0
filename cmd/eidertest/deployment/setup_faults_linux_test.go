package deployment_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// setupSteps returns the files that `eider setup` puts in place, in order, and the program that it then runs.
func setupSteps(id string) []string {
	return []string{
		"/var/lib/eider-ca/ca.key", "/etc/eider/tls/ca.pem", "/etc/eider/tls/node-" + id + ".pem", "/etc/eider/secret.key",
		"/etc/eider/cluster-config.json", "systemctl",
	}
}

// killSetupAt runs `eider setup`, and kills it before it writes a file, or when it has started the service.
func (h *installedHosts) killSetupAt(host, step, arguments string) {
	h.t.Helper()
	wrapper := "strace -fqq -o /dev/null -e inject=renameat,renameat2,linkat:signal=KILL -P " + step
	if step == "systemctl" {
		const script = "#!/bin/sh\n/run/tools/systemctl \"$@\" || exit\n[ $1 != enable ] || kill -9 $PPID"
		h.run("echo '" + script + "' | ssh " + host + " 'cat > /root/systemctl; chmod +x /root/systemctl'")
		wrapper = "env PATH=/root:$PATH"
	}
	h.wantOutput(fmt.Sprintf("ssh %s '%s eider setup %s; echo status $?'", host, wrapper, arguments), "status 137")
}

// A killed `eider setup` can be repeated. If the inviting node or the leader dies, too, its advice works.
// With EIDER_TEST_ALL_STEPS=1, the test covers every step instead of one.
func TestLongSetupSurvivesKills(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	RequireTools(t, "strace")
	h := emptyHosts(t)
	if h == nil {
		return
	}

	stepsOf := func(id string, more ...string) []string {
		if os.Getenv("EIDER_TEST_ALL_STEPS") == "" {
			return []string{"/etc/eider/cluster-config.json"}
		}
		return append(more, setupSteps(id)...)
	}
	h.run(installPackage(t, "ns1 ns2 ns3 ns4"))

	// The set-up of a new cluster is killed.
	for _, step := range stepsOf("ns1", "/var/lib/eider/new-cluster") {
		h.destroy("ns1")
		h.killSetupAt("ns1", step, "ns1=192.0.2.1")
		h.wantOutput("ssh ns1 eider setup ns1=192.0.2.1", "is ready")
		h.token("ns1", "ns2=192.0.2.2")
	}

	// The set-up from old data is killed.
	h.run("ssh ns1 'eider zone create example.org && systemctl disable --now eider && cp -r /var/lib/eider /old'",
		"ssh ns1 cp /etc/eider/secret.key /old")
	for _, step := range stepsOf("first", "/var/lib/eider/store.db", "/var/lib/eider/identity.json.tmp") {
		h.destroy("ns1")
		h.killSetupAt("ns1", step, "first=192.0.2.1 --from /old")
		h.run("ssh ns1 'eider setup first=192.0.2.1 --from /old && eider zone show example.org'")
	}

	// A join is killed, together with another node.
	h.invite("ns1", "ns2", "ns2=192.0.2.2")
	h.invite("ns2", "ns3", "ns3=192.0.2.3")
	for _, step := range stepsOf("ns4", "/etc/eider/.invitation") {
		for _, victim := range []string{"ns1", "ns2"} { // the inviting node, and the leader
			h.waitOutput("ssh ns3 eider cluster transfer-leader ns2 >/dev/null 2>&1 || true; ssh ns3 eider cluster status", "leader ns2")
			join := "--join " + h.token("ns1", "ns4=192.0.2.4")
			h.killSetupAt("ns4", step, join)
			h.run("ssh " + victim + " 'kill -9 $(cat /run/eider.pid); systemctl disable --now eider'")

			out := h.run("ssh ns4 eider setup " + join + " || true")
			if victim == "ns1" && strings.Contains(out, "get a new token with `eider cluster invite`") {
				out = h.invite("ns3", "ns4", "ns4=192.0.2.4")
			}
			require.Contains(t, out, "node ns4 is ready", "%s killed at %s", victim, step)

			h.run("ssh "+victim+" systemctl start eider", "ssh ns3 eider cluster wait --all")
			h.destroy("ns4")
			h.waitOutput("ssh ns3 eider cluster remove --force ns4", `there is no node "ns4"`)
		}
	}
}

// One host takes the proposal on its terminal. One is behind NAT, and one has a name that it maps to loopback.
func TestLongSetupOnRealNetworks(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	RequireTools(t, "nft", "script")
	h := emptyHosts(t)
	if h == nil {
		return
	}
	const nat = "table ip nat { chain out { type nat hook output priority -100; ip daddr 192.0.2.102 dnat to 192.0.2.2; }; }"
	h.run(installPackage(t, "ns1 ns2 ns3"), "for host in ns1 ns3; do ssh $host \"nft '"+nat+"'\"; done",
		"for host in ns1 ns2; do ssh $host 'echo 192.0.2.3 ns3.test > /etc/hosts'; done", "ssh ns3 'echo 127.0.1.1 ns3.test > /etc/hosts'")
	onTerminal := func(host, answer, command string) string {
		return fmt.Sprintf(`echo %s | ssh %s "unshare --uts script -qec 'hostname %[2]s.test; %s' /dev/null"`, answer, host, command)
	}
	h.wantRefusal(onTerminal("ns1", "n", "eider setup"), "nothing was changed")
	h.wantOutput(onTerminal("ns1", "y", "eider setup"), "as ns1=192.0.2.1?", "node ns1 is ready")
	h.wantOutput(onTerminal("ns2", "y", "eider setup --join "+h.token("ns1", "ns2=192.0.2.102")), "behind NAT", "node ns2 is ready")
	h.invite("ns2", "ns3", "ns3=ns3.test")
	h.run("ssh ns3 eider zone create example.org", "ssh ns3 eider record add www.example.org A 192.0.2.10")
	for _, address := range []string{"192.0.2.102", "ns3.test"} {
		h.waitOutput("ssh ns1 dig @"+address+" +short www.example.org", "192.0.2.10\n")
	}
	h.waitOutput("ssh ns1 eider cluster status --json", `"public_addrs":["192.0.2.102:53"]`)
}
