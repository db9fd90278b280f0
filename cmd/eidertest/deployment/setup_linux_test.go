package deployment_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

var tokenPattern = regexp.MustCompile(`eider1_[\w-]+`)

// setUpCluster is like installCluster, with the four commands of docs/install.md.
func setUpCluster(t *testing.T) *installedHosts {
	t.Helper()
	h := emptyHosts(t)
	if h != nil {
		h.run(installPackage(t, "ns1 ns2 ns3"))
		CheckShownOutput(t, "setup", h.runConsole(ManualBlock(t, "setup:")))
	}
	return h
}

// runConsole runs lines of the form HOST$ COMMAND. TOKEN is the next token that they have printed.
func (h *installedHosts) runConsole(block string) (all string) {
	h.t.Helper()
	var tokens []string
	for line := range strings.Lines(block) {
		host, command, _ := strings.Cut(strings.TrimSpace(line), "$ ")
		if strings.Contains(command, "TOKEN") {
			all += h.run("ssh " + host + " " + strings.Replace(command, "TOKEN", tokens[0], 1))
			tokens = tokens[1:]
			continue
		}
		out := h.run("ssh " + host + " " + command)
		all += out
		tokens = append(tokens, tokenPattern.FindAllString(out, -1)...)
	}
	return all
}

// token runs `cluster invite` on a host.
func (h *installedHosts) token(from, arguments string) string {
	h.t.Helper()
	return tokenPattern.FindString(h.run("ssh " + from + " eider cluster invite " + arguments))
}

// invite runs `cluster invite` on one host, and `setup --join` on another.
func (h *installedHosts) invite(from, host, arguments string) string {
	h.t.Helper()
	return h.run("echo " + h.token(from, arguments) + " | ssh " + host + " eider setup --join -")
}

// wantOutput runs a command, whose output must contain each text.
func (h *installedHosts) wantOutput(command string, texts ...string) {
	h.t.Helper()
	out := h.run("set +x", command)
	for _, text := range texts {
		if !strings.Contains(out, text) {
			h.t.Errorf("%s: no %q in\n%s", command, text, out)
		}
	}
}

// wantRefusal is wantOutput for a command that must fail.
func (h *installedHosts) wantRefusal(command string, texts ...string) {
	h.t.Helper()
	h.wantOutput("if "+command+"; then exit 1; fi", texts...)
}

func (h *installedHosts) waitOutput(command, text string) {
	h.t.Helper()
	var out string
	if eidertest.Until(text, func() bool { out = h.run("set +x", command+" || true"); return strings.Contains(out, text) }) != nil {
		h.t.Fatalf("%s: no %q in\n%s", command, text, out)
	}
}

// destroy leaves a host as the package has installed it.
func (h *installedHosts) destroy(host string) {
	h.t.Helper()
	h.run("ssh " + host + " 'kill -9 $(cat /run/eider.pid); systemctl disable --now eider; " +
		"rm -rf /var/lib/eider /var/lib/eider-ca /var/backups/eider /etc/eider/* /etc/eider/.[a-z]*'")
}

// loseQuorum stops one of two voters, and leaves the other without a leader. Health alone does not show
// that: it reports no_quorum at once, while a leader stays in office for its lease, and can still admit nodes.
func (h *installedHosts) loseQuorum(lost, survivor string) {
	h.t.Helper()
	h.run("ssh "+survivor+" eider cluster wait --all",
		"ssh "+lost+" systemctl disable --now eider",
		"ssh "+survivor+" systemctl restart eider")
	h.waitOutput("ssh "+survivor+" eider cluster health", "no_quorum")
}

func (h *installedHosts) emptyDataDir(host string) {
	h.t.Helper()
	h.run("ssh " + host + " 'systemctl disable --now eider; rm -r /var/lib/eider; systemctl start eider'")
}

// Four commands set up three hosts. The first one can lose its data, and two commands replace it.
func TestSetupSurvivesFirstHost(t *testing.T) {
	t.Parallel()
	h := setUpCluster(t)
	if h == nil {
		return
	}
	h.run(installPackage(t, "ns4"), "ssh ns3 eider zone create example.org --ns ns.example.net",
		"ssh ns2 eider record add www.example.org A 192.0.2.10")
	for _, host := range []string{"ns1", "ns3"} {
		h.run("ssh " + host + " systemctl restart eider") // an empty node postpones its first backup by a minute
		h.waitOutput("ssh "+host+" ls /var/backups/eider", ".backup")
		h.run("ssh " + host + " test -s /var/lib/eider-ca/ca.key")
		h.wantRefusal("ssh "+host+" setpriv --reuid eider --regid eider --init-groups cat /var/lib/eider-ca/ca.key", "Permission denied")
		h.wantRefusal("ssh " + host + ` 'grep -rF -- "$(sed -n 3p /var/lib/eider-ca/ca.key)" /etc/eider /var/lib/eider /var/backups/eider'`)
	}
	h.wantOutput("ssh ns1 eider setup ns1=192.0.2.1", "node ns1 is ready")
	h.emptyDataDir("ns1")
	WaitData(t, h.node("192.0.2.1"), "www.example.org.", dns.TypeA, "192.0.2.10")
	h.run("ssh ns2 eider cluster wait --all")

	h.destroy("ns1")
	CheckShownOutput(t, "replace a host", h.runConsole(ManualBlock(t, "replace a host:")))
	WaitData(t, h.node("192.0.2.4"), "www.example.org.", dns.TypeA, "192.0.2.10")
	h.waitOutput("ssh ns4 eider cluster members | cut -d' ' -f1 | xargs", "NODE ns2 ns3 ns4")
	h.wantOutput("ssh ns4 eider changes --all", "invitation ns4", "voter in place of ns1, used by 192.0.2.4")

	h.run("ssh ns3 cp -r /etc/eider /root/before")
	h.runConsole(ManualBlock(t, "renew a host:"))
	h.run("ssh ns3 'cd /etc/eider; cmp cluster-config.json /root/before/*.json && ! cmp tls/node-ns3.pem /root/before/tls/node-ns3.pem'")
	h.waitOutput("ssh ns4 eider cluster health", "OK")
}

func TestSetupFoundsNoClusterNextToSurvivor(t *testing.T) {
	t.Parallel()
	h := emptyHosts(t)
	if h == nil {
		return
	}
	h.run(installPackage(t, "ns1"), installPackage(t, "ns2"), "ssh ns1 'eider setup --dir /own a=192.0.2.1 && rm -r /own/eider-data'")
	h.wantRefusal("ssh ns1 eider setup --dir /own --new-cluster", "start it")

	h.run("ssh ns1 eider setup ns1=192.0.2.1")
	h.run("ssh ns2 eider setup --join " + h.token("ns1", "ns2=192.0.2.2"))
	h.loseQuorum("ns1", "ns2")
	h.emptyDataDir("ns1")
	h.waitOutput("ssh ns1 eider cluster health", "no leader to admit")
	h.wantRefusal("ssh ns1 eider setup --new-cluster", "still has data", "#when-the-quorum-is-lost")
	h.run("ssh ns1 test ! -e /var/lib/eider/new-cluster")

	// After a recovery, an empty node with files joins without its token.
	h.run("ssh ns1 systemctl disable --now eider", "ssh ns2 eider cluster recover --yes")
	token := h.token("ns2", "ns1=192.0.2.1")
	h.run(`ssh ns1 "sed -i 's/^{/{ \"join\": [\"192.0.2.2:4321\"],/' /etc/eider/cluster-config.json && systemctl start eider"`)
	h.waitOutput("ssh ns1 eider cluster status", "leader ns")
	h.waitOutput("ssh ns1 eider setup --join "+token, "has already joined")
}

// A single node keeps its zones, history and keys when it becomes the first node of a cluster.
func TestSetupTakesOverTrial(t *testing.T) {
	t.Parallel()
	h := emptyHosts(t)
	if h == nil {
		return
	}
	h.run(installPackage(t, "ns1 ns4"),
		"ssh ns1 'mkdir /eider-data; eider node </dev/null >/trial.log 2>&1 & echo $! > /run/eider.pid.trial'",
		"ssh ns1 'eider cluster wait && eider zone create example.org && eider zone set example.org dnssec=on && eider key add k'",
		"ssh ns1 eider record add www.example.org A 192.0.2.10 --reason during-the-trial", "ssh ns1 eider key export k > key")
	const takeOver = "ssh ns1 eider setup ns1=192.0.2.1 --from eider-data"
	h.wantRefusal(takeOver, "in use", "stop")
	h.wantRefusal("ssh ns1 eider setup ns1=127.0.0.1:4322:10053", "in use by eider (process ")
	h.wantRefusal("ssh ns1 eider setup ns1=198.51.100.1", "does not have the address", "--listen 192.0.2.1")
	h.run("ssh ns1 'mv /run/eider.pid.trial /run/eider.pid; systemctl disable --now eider'", takeOver, takeOver)

	out := h.runConsole(ManualBlock(t, "add a host:"))
	CheckShownOutput(t, "add a host", out)
	if strings.Count(out, "two voters") != 2 {
		t.Errorf("both commands must warn of two voters:\n%s", out)
	}
	h.run("ssh ns4 eider key export k | cmp - key")
	h.wantOutput("ssh ns4 eider changes", "during-the-trial")
	h.waitOutput("dig @192.0.2.4 +dnssec www.example.org A", "RRSIG")
	h.wantRefusal("ssh ns4 eider cluster members | grep '^0'")

	h.run("ssh ns1 'eider backup /all.backup && eider key new-secret'")
	h.wantRefusal("ssh ns1 eider setup --new-cluster", "belongs to a cluster")
	h.destroy("ns4")
	h.emptyDataDir("ns1")
	h.waitOutput("ssh ns1 eider cluster health", "eider setup --new-cluster")
	h.wantRefusal("ssh ns1 eider setup --new-cluster", "add --secret")
	h.run("ssh ns1 'eider setup --new-cluster --secret /etc/eider/secret.key.* && eider restore /all.backup'",
		"ssh ns1 eider key export k | cmp - key")
	h.wantOutput("ssh ns1 eider key list-secrets", "previous")
}

// The advice works for a host that has founded a cluster by mistake, next to the data of a trial.
func TestSetupOnUsedHost(t *testing.T) {
	t.Parallel()
	h := emptyHosts(t)
	if h == nil {
		return
	}
	h.run(installPackage(t, "ns1 ns2"), "ssh ns1 eider setup ns1=192.0.2.1", "ssh ns2 mkdir /eider-data")
	h.wantOutput("ssh ns2 eider setup ns2=192.0.2.2", "use the node in ./eider-data")
	h.wantRefusal("ssh ns2 eider cluster invite ns3=192.0.2.3", "hides the service")
	join := "ssh ns2 eider setup --join " + h.token("ns1", "ns2=192.0.2.2")
	h.wantRefusal(join, "move that directory and /etc/eider away")
	h.run("ssh ns2 'systemctl disable --now eider; mkdir -p /old/eider-data; mv /var/lib/eider /old/eider-data/ns2'",
		"ssh ns2 'cp /etc/eider/*.json /old; mv /etc/eider/secret.key /etc/eider/tls/ca.pem /old'")
	for i, from := range []string{"/old", "/old/eider-data", "/old/eider-data/ns2"} {
		h.run(fmt.Sprintf("ssh ns2 'eider setup a=192.0.2.2 --dir /%d --from %s && cmp /%[1]d/secret.key /old/secret.key'", i, from))
	}
	h.wantRefusal(join, "names no other member", "--replace-config")
	h.wantOutput(join+" --replace-config", "node ns2 is ready")
}

func TestSetupRefusesBadTokens(t *testing.T) {
	t.Parallel()
	h := emptyHosts(t)
	if h == nil {
		return
	}
	h.run(installPackage(t, "ns1 ns2 ns3"), "ssh ns1 eider setup ns1=192.0.2.1")
	foreign := h.token("ns1", "ns2=192.0.2.2")
	h.destroy("ns1")
	h.wantRefusal("ssh ns2 eider setup --join "+foreign, "cannot reach the inviting node")
	h.run("ssh ns1 eider setup ns1=192.0.2.1")
	expired := h.token("ns1", "a=192.0.2.2 --expires 1ns")
	canceled := h.token("ns1", "b=192.0.2.2")
	h.run("ssh ns1 eider cluster invite --cancel b")
	valid := h.token("ns1", "ns2=192.0.2.2 --no-ca-key")
	for token, refusal := range map[string]string{
		foreign: "another cluster", expired: "has expired", canceled: "was canceled", valid[:len(valid)-5]: "incomplete",
	} {
		h.waitOutput("ssh ns2 eider setup --join "+token, refusal)
	}
	h.wantRefusal("ssh ns3 eider setup --join "+valid, "does not have the address 192.0.2.2")
	h.run("ssh ns2 eider setup --join "+valid, "ssh ns2 eider setup --join "+valid)
	h.wantRefusal("ssh ns3 eider setup --listen 0.0.0.0 --join "+valid, "already used, by the host at 192.0.2.2")
	h.invite("ns1", "ns2", "ns2")
	h.wantRefusal("ssh ns2 eider cluster invite ns3=192.0.2.3", "read the CA key")

	for _, role := range []string{"witness", "non-voter"} {
		setup := " eider setup --listen 0.0.0.0 --dir /" + role + " --join " + h.token("ns1", role+"=192.0.2.3:4400:5400 --"+role)
		h.waitOutput("ssh ns2 eider cluster invite --list", role)
		h.run("ssh ns2"+setup+" & ssh ns3"+setup+" & wait",
			"test $(find /run/machines/*/root/"+role+" -name secret.key -o -name ca.key | wc -l) = 1")
	}
}
