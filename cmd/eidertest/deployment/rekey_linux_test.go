package deployment_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The four commands of docs/theft.md lock a host out, during signed updates.
func TestLongRekeyLocksHostOut(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	h := setUpCluster(t)
	if h == nil {
		return
	}
	h.run(installPackage(t, "ns4"))
	h.invite("ns1", "ns4", "ns4=192.0.2.4")
	h.signZone()
	stop := h.startTraffic()
	const asThief = "ssh ns4 eider token list --ca /ca.pem --cert /etc/eider/tls/operator-thief.pem --socket "
	h.run("ssh ns4 'eider certificate operator thief && cp /etc/eider/tls/ca.pem /ca.pem && eider token add backdoor'",
		asThief+ns2+":8053", "ssh ns1 eider backup /before.backup")

	// Mistakes and a dry run change nothing.
	h.wantRefusal("ssh ns1 eider cluster rekey finish", "no rekey has started")
	h.wantRefusal("ssh ns1 eider cluster rekey --stolen ns5", "unknown node")
	h.wantRefusal("ssh ns1 eider cluster rekey --stolen ns1", "of this host")
	h.wantOutput("ssh ns1 eider cluster rekey --stolen ns4 --dry-run", "ns4 (192.0.2.4)", "would remove node ns4", "each of: ns2, ns3\n")
	h.run("ssh ns1 'eider cluster members | grep ns4 && ! ls /etc/eider/secret.key.*'")

	out := h.runConsole(ManualBlock(t, "rekey:"))
	CheckShownOutput(t, "rekey", out)
	for _, want := range []string{
		"off-site", "token backdoor added", "eider dnssec roll example.org", "eider key rotate dhcp", "token rotate backdoor", "\nOK\n",
	} {
		assert.Contains(t, out, want)
	}

	// The thief stays locked out after restarts and the loss of a data directory.
	names := stop()
	h.run("ssh ns4 systemctl disable --now eider", "ssh ns2 cat /etc/eider/tls/ca.pem | ssh ns4 'cat > /ca.pem'")
	wantLockedOut := func() {
		t.Helper()
		for _, host := range threeHosts {
			h.waitOutput(asThief+host+":8053", "rejects the client certificate")
		}
	}

	wantLockedOut()
	for _, host := range threeHosts {
		h.run("ssh " + host + ` 'test "$(ls /var/lib/eider-ca)" = ca.key && test -z "$(find /etc/eider ! -user root)"'`)
		h.run("ssh " + host + " 'mv /etc/eider/secret.key /stolen.key; systemctl restart eider'")
	}
	h.run("ssh ns1 eider cluster wait --all")
	h.emptyDataDir("ns3")
	wantLockedOut()
	for _, name := range names {
		WaitData(t, h.node(ns3), name, dns.TypeA, "192.0.2.77")
	}

	// Health warns until each key is replaced or accepted, and again if a restore brings one back.
	h.waitOutput("ssh ns2 eider cluster health", "WARNING keys_stolen")
	h.run("ssh ns1 eider key rotate dhcp", "ssh ns1 eider token rotate backdoor --keep 0")
	out = h.run("ssh ns1 eider cluster rekey finish")
	assert.Contains(t, out, "eider dnssec roll example.org", "a repeated finish must list only the zone")
	assert.NotContains(t, out, " rotate ")

	h.wantOutput("ssh ns2 eider zone list --problem keys_stolen", "example.org.")
	out = ""
	for line := range strings.Lines(ManualBlock(t, "stolen zone keys:")) {
		host, command, _ := strings.Cut(strings.TrimSpace(line), "$ ")
		out += h.run("ssh " + host + " '" + command + "'") // both ends of the pipe run on the host
	}
	assert.Contains(t, out, "example.org.  signed", "the commands of the manual must start a rollover of example.org")

	h.run("ssh ns1 eider key accept-stolen --all")
	h.waitOutput("ssh ns2 eider cluster health && echo healthy", "healthy\n")
	h.run("ssh ns1 'eider backup verify --deep --secret-file /etc/eider/secret.key.* /var/backups/eider/rekey-*.backup'",
		"ssh ns1 eider restore --without-keys --with-settings --with-credentials /before.backup")
	wantLockedOut()

	for _, host := range threeHosts {
		h.run("ssh " + host + " eider key new-secret --from /stolen.key")
	}
	h.run("ssh ns1 eider restore --exact /before.backup")
	h.waitOutput("ssh ns2 eider cluster health", "1 key from a stolen host (TSIG key dhcp.)")
}

// The advice succeeds with a member that is down throughout, and after a restart of the leader at each step.
func TestLongRekeyContinuesAfterInterruptions(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	h := setUpCluster(t)
	if h == nil {
		return
	}
	killNS1 := func() {
		h.run("ssh ns1 'kill -9 $(cat /run/eider.pid); systemctl restart eider && eider cluster wait --leader'")
	}

	// An interrupted start is repeated.
	h.run("ssh ns1 eider key add k", "ssh ns3 systemctl disable --now eider", "ssh ns1 eider cluster rekey",
		"ssh ns1 'rm /etc/eider/secret.key.*'") // as if it was killed before its last write
	killNS1()
	h.wantRefusal("ssh ns1 eider cluster rekey finish", "start over")
	h.wantOutput("ssh ns1 eider cluster rekey", "starts over")
	killNS1()

	// While the rekey waits for other hosts, conflicting commands are refused.
	h.waitOutput("ssh ns2 eider cluster health", "commands on ns2, ns3 (")
	h.wantRefusal("ssh ns1 eider cluster rekey finish", "too few voters")
	h.wantOutput("ssh ns1 eider cluster rekey --stolen ns2 --dry-run 2>&1", "too few voters respond for these steps")
	h.wantRefusal("ssh ns1 eider certificate rotate-ca", "rekey finish")
	h.run("ssh ns2 rm /var/lib/eider-ca/ca.key") // like a witness
	h.wantRefusal("ssh ns2 eider cluster rekey finish", "on the host of node ns1")
	h.wantRefusal("ssh ns1 eider cluster invite ns4=192.0.2.4", "rekey finish")

	// It finishes without ns3, which then needs an invitation.
	tokens := tokenPattern.FindAllString(h.run("ssh ns1 eider cluster rekey"), -1)
	h.run("ssh ns2 eider setup --join " + tokens[0])
	h.wantRefusal("ssh ns2 eider cluster rekey finish", "would lock it out")
	h.wantOutput("ssh ns1 eider cluster rekey finish 2>&1 || true", "done: end the trust", "eider cluster invite ns3")
	h.wantRefusal("ssh ns3 eider setup --join "+tokens[1], "was retired")
	killNS1()
	h.invite("ns1", "ns3", "ns3")
	h.run("ssh ns1 eider cluster wait --all", "ssh ns2 eider cluster rekey finish", "ssh ns3 eider key export k")
	h.waitOutput("ssh ns3 eider cluster health && echo healthy", "healthy\n")
	h.wantOutput("ssh ns1 eider cluster rekey finish", "already finished")

	// A host is stolen with the files of the next rekey. Then the first host and the quorum are lost, too.
	h.runConsole("ns1$ eider cluster rekey\nns2$ eider setup --join TOKEN\nns3$ eider setup --join TOKEN")
	h.run("ssh ns1 touch /var/lib/eider-ca/rekey") // the command fails after the removal, as if it was killed
	h.wantRefusal("ssh ns1 eider cluster rekey --stolen ns3", "done: remove node ns3", "create a CA and a secret: ")
	h.wantRefusal("ssh ns1 eider cluster rekey finish", "after the theft of ns3")
	h.runConsole("ns1$ eider cluster rekey\nns2$ eider setup --join TOKEN")
	h.wantRefusal("cmp /run/machines/192.0.2.[23]/root/var/lib/eider-ca/ca.key", "differ")
	h.destroy("ns1")
	h.waitOutput("ssh ns2 eider cluster recover --yes", "OK epoch=1")
	h.run("ssh ns2 eider cluster wait --leader")
	h.wantOutput("ssh ns2 eider cluster rekey finish", "done: finish the rekey", "move its files away")
	h.run("ssh ns2 'eider cluster rekey --stolen ns1 && eider cluster rekey finish && eider key export k'")
}

// Invitations and the package keep a host from the wrong files.
func TestLongHostKeepsSafeFiles(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	h := emptyHosts(t)
	if h == nil {
		return
	}
	h.run(installPackage(t, "ns1 ns2 ns3"), "ssh ns1 eider setup ns1=192.0.2.1", "ssh ns1 eider key add k")
	outdated := h.token("ns1", "ns3=192.0.2.3")
	h.run("ssh ns1 'eider key new-secret && eider key switch-secret && eider key retire-secret'")
	h.wantRefusal("ssh ns3 eider setup --join "+outdated, "switched to the secret")
	h.invite("ns1", "ns2", "ns2=192.0.2.2 --no-ca-key")

	// The layout of earlier releases, in which the service has prepared a link.
	h.run("ssh ns1 'cd /etc/eider; cp cluster-config.json /config; echo x > foreign; ln -s /var/lib/eider-ca/ca.key tls/node-x.key; " +
		`sed -i "1s|^{|{ \"primary_ca_file\": \"tls/node-x.key\",|" cluster-config.json; chown -hR eider: .; chmod -R go= .'`)
	h.wantRefusal("ssh ns1 eider cluster invite ns2", "does not pass it on")
	h.run("ssh ns1 'cat /config > /etc/eider/cluster-config.json'", installPackage(t, "ns1"))
	h.wantOutput("ssh ns1 'cd /etc/eider; stat -c \"%n %U:%G %a\" . * tls/* /var/lib/eider-ca/ca.key'",
		". root:eider 750", "tls root:eider 750", "json root:eider 640", "secret.key root:eider 640", "ns1.key root:eider 640",
		"foreign eider:eider 600", "ca.key root:root 600")
	h.run("ssh ns1 'systemctl enable eider && dpkg -r eider && rm /etc/eider.enabled'", installPackage(t, "ns1"),
		"ssh ns1 systemctl is-enabled eider")
	h.run("ssh ns1 'systemctl start eider && eider cluster wait --all && eider certificate rotate-ca'")
	h.wantRefusal("ssh ns1 eider cluster invite ns3=192.0.2.3", "would reject a new voter: ns2")

	h.loseQuorum("ns2", "ns1")
	moved := "ssh ns2 eider setup --join " + h.token("ns1", "ns2=192.0.2.2:4400")
	h.wantOutput(moved, "--replace-config replaces it")
	h.run(moved+" --replace-config", "ssh ns2 grep 192.0.2.2:4400 /etc/eider/cluster-config.json", "ssh ns2 systemctl disable --now eider")
	h.waitOutput("ssh ns1 eider cluster recover --yes", "OK epoch=1")
	h.run("ssh ns1 eider cluster wait --leader")
	h.wantOutput("ssh ns1 eider cluster invite ns2=192.0.2.2 --json", `"no_ca_key":true`)

	// A second cluster at the same address has the same ID.
	h.destroy("ns1")
	h.run("ssh ns1 eider setup ns1=192.0.2.1", "ssh ns1 eider key add k")
	h.run("ssh ns3 eider setup --join " + h.token("ns1", "ns2=192.0.2.3 --non-voter"))
	foreign := "ssh ns2 eider setup --join " + h.token("ns1", "ns2")
	h.wantRefusal(foreign, "data of another cluster")
	h.run("ssh ns2 systemctl start eider")
	h.wantRefusal(foreign, "data of another cluster")
}
