package deployment_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// office is the network of docs/office.md, on the hosts of testdata/machines.sh.
type office struct {
	t   *testing.T
	dir string // contains the package
}

const (
	officeWitness = "192.168.2.13"
	officeLaptop  = "192.168.2.14" // identifies the host; its address comes from DHCP
	officeDesktop = "192.168.2.15"
)

// officeServer is one of the two full hosts.
type officeServer struct{ host, resolver, poolPrefix string }

var officeServers = [2]officeServer{{"192.168.2.11", "192.168.2.21", "192.168.2.1"}, {"192.168.2.12", "192.168.2.22", "192.168.2.2"}}

// try runs a script in the shell in which the commands of the page ran.
func (o office) try(script string) (string, error) {
	return RunProgram(o.t, nil, "", "bash", "-c", "set -euo pipefail; cd "+o.dir+"; . ./env; "+script)
}

func (o office) run(script string) string {
	o.t.Helper()
	out, err := o.try(script)
	require.NoError(o.t, err, "%s failed: %v\n%s", script, err, out)
	return out
}

// kill disconnects a host and kills its processes.
func (o office) kill(host string) {
	o.t.Helper()
	o.run("ip link set port" + strings.TrimPrefix(host, "192.168.2.") + " down; kill -9 $(ip netns pids " + host + ") || true")
}

func (o office) restart(host, services string) {
	o.t.Helper()
	o.run("ip link set port" + strings.TrimPrefix(host, "192.168.2.") + " up; ssh " + host +
		" 'systemctl start eider && systemctl start " + services + "'; ssh " + host + " eider cluster wait --all")
}

// restartBeforeSwitch is like restart for a full host, but Kea starts while the link is down, as after a
// power cut. The link comes up when the log has a text.
func (o office) restartBeforeSwitch(host, text string) {
	o.t.Helper()
	o.run("ssh " + host + " ': > /var/log/services.log; systemctl start kea-dhcp4-server'")
	testenv.Until(o.t, "Kea logs "+text, func() bool {
		log, _ := os.ReadFile("/run/machines/" + host + "/root/var/log/services.log")
		return strings.Contains(string(log), text)
	})
	o.restart(host, "unbound kea-dhcp-ddns-server")
	o.waitListening(host)
}

// waitListening waits until the DHCP server of a host has opened its port.
func (o office) waitListening(host string) {
	o.t.Helper()
	testenv.Until(o.t, "Kea listens on "+host, func() bool {
		return strings.Contains(o.run("ssh "+host+" ss -Hlun sport = :67"), host)
	})
}

// waitResolved waits until the laptop has an address with a prefix, and both the laptop and the
// resolvers find its name and its address. It returns the address.
func (o office) waitResolved(prefix string, resolvers ...string) (address string) {
	o.t.Helper()
	testenv.Until(o.t, "the laptop resolves with an address in "+prefix, func() bool {
		text, _ := os.ReadFile("/run/machines/" + officeLaptop + "/root/run/address")
		address = strings.TrimSpace(string(text))
		reverse, err := dns.ReverseAddr(address)
		if err != nil || !strings.HasPrefix(address, prefix) {
			return false
		}
		for _, resolver := range resolvers {
			if !resolves(resolver+":53", "laptop.home.arpa.", dns.TypeA, address) ||
				!resolves(resolver+":53", reverse, dns.TypePTR, "laptop.home.arpa.") {
				return false
			}
		}
		out, _ := o.try("ssh " + officeLaptop + " 'getent ahostsv4 laptop | grep STREAM; getent hosts " + address + "'")
		return strings.Join(strings.Fields(out), " ") == address+" STREAM laptop.home.arpa "+address+" laptop.home.arpa"
	})
	return address
}

// officeCommands returns the commands of docs/office.md, with those of the installation that it
// refers to. Like a reader, the script copies tokens and the secret from the output of commands.
func officeCommands(t *testing.T) string {
	t.Helper()
	onHosts := strings.NewReplacer(
		"ns1$", "> printed ssh "+officeServers[0].host,
		"ns2$", "ssh "+officeServers[1].host,
		"nas$", "ssh "+officeWitness,
		"TOKEN", `$(grep -o 'eider1_.*' printed)`,
	)
	const findSecret = `$(eider key export dhcp | sed -n 's/.*secret "\(.*\)".*/\1/p')`

	script := strings.Join([]string{
		ManualBlocks(t, "install:")[0],
		onHosts.Replace(ManualBlock(t, "office cluster:")),
		ManualBlock(t, "context:"),
		"eider cluster wait --all",
		strings.Join(ManualBlocks(t, "office:"), ""),
	}, "\n")
	return strings.NewReplacer("192.0.2.", "192.168.2.1", "SECRET", findSecret).Replace(script)
}

// The commands of docs/office.md give a DHCP client a name that resolves in both directions, survives
// the loss of any host, and disappears after its lease. nsupdate finds a running node.
func TestManualOffice(t *testing.T) {
	t.Parallel()
	RequireTools(t, "dpkg", "dig", "nsupdate", "setpriv", "nsenter", "unbound", "dnsmasq", "kea-dhcp4", "kea-dhcp-ddns", "dhclient")
	o := office{t: t, dir: os.Getenv(packagesEnv)}
	if o.dir == "" {
		o.dir = makePackages(t)
	}
	if !RunInNamespaces(t, packagesEnv+"="+o.dir) {
		return
	}

	testdata, err := filepath.Abs("testdata")
	require.NoError(t, err)
	defer func() {
		if t.Failed() {
			out, _ := o.try("tail -n 30 /run/machines/*/root/var/log/{services,eider}.log")
			t.Log(out)
		}
	}()

	adapt := strings.NewReplacer("amd64", runtime.GOARCH, ": 3600,", ": 10,", "--expires 2h", "--expires 12s", "ttl=60", "ttl=1",
		`retries": 5`, `retries": 1`)
	page := adapt.Replace(strings.Join([]string{
		"export -p > env", ". " + testdata + "/office.sh",
		officeCommands(t),
		"eider key add desktop; eider acl add --zone home.arpa --key desktop --allow update",
		"eider key export desktop | ssh " + officeDesktop + " 'cat > /root/key'",
		"ssh " + officeLaptop + " 'dhclient -nw -sf /run/tools/configure eth0 > /dev/null 2>&1'",
	}, "\n"))
	require.NoError(t, os.WriteFile(filepath.Join(o.dir, "page"), []byte(page), 0o644))
	env := []string{
		"PATH=" + timelimit.Dir(Binary) + ":" + os.Getenv("PATH"), "EIDER_CONTEXTS_FILE=" + filepath.Join(o.dir, "contexts.json"),
		"HOSTS=" + strings.Join([]string{officeServers[0].host, officeServers[1].host, officeWitness, officeLaptop, officeDesktop}, " "),
	}

	out, err := RunProgram(t, env, "cd "+o.dir+"; . ./page", "bash", testdata+"/machines.sh")
	require.NoError(t, err, "machines.sh failed:\n%s", out)

	allResolvers := []string{officeServers[0].resolver, officeServers[1].resolver, officeWitness}
	address := o.waitResolved("", allResolvers...)
	check := strings.Replace(ManualBlock(t, "office check:"), "192.168.2.100", address, 1)
	var answers string
	testenv.Until(t, "the check of the page succeeds", func() bool { // a renewal removes the name for a moment
		answers, _ = o.try(check)
		return answers == address+"\nlaptop.home.arpa.\n"
	})
	CheckShownOutput(t, "office check", answers)
	assert.True(t, resolves(officeServers[0].resolver+":53", "12.2.168.192.in-addr.arpa.", dns.TypePTR, "ns2.home.arpa."),
		"the address of ns2 does not have its name")

	checkMNAMENotice(o)

	// startUpdate starts nsupdate without a server. The result waits for it.
	startUpdate := func(name string) (wait func()) {
		done := make(chan string, 1)
		go func() {
			out, _ := o.try(`printf 'add ` + name + ` 60 TXT ok\nsend\n' | ssh ` + officeDesktop +
				" nsupdate -k /root/key && echo succeeded")
			done <- out
		}()
		return func() {
			assert.Contains(t, <-done, "succeeded", "nsupdate for %s", name)
		}
	}

	// Each host fails in turn.
	leasing := officeServers[0]
	other := officeServers[1]
	if strings.HasPrefix(address, other.poolPrefix) {
		leasing, other = other, leasing
	}

	// The first link returns while Kea tries again, and the second one after Kea has given up.
	for _, logged := range []string{"DHCPSRV_OPEN_SOCKET_FAIL", "kea-dhcp4-server has failed"} {
		o.kill(leasing.host)
		checkDnsmasqNeedsNoRetry(t, leasing.host)
		waitUpdate := startUpdate(leasing.host + ".home.arpa")
		o.waitResolved(other.poolPrefix, other.resolver, officeWitness)
		waitUpdate()
		o.restartBeforeSwitch(leasing.host, logged)
		leasing, other = other, leasing
	}
	o.kill(officeWitness)
	startUpdate("witness.home.arpa")()
	o.restart(officeWitness, "dnsmasq")

	// Without its Kea, only the lease in Eider can remove the name.
	address = o.waitResolved("", allResolvers...)
	o.kill(officeLaptop)
	o.run("rm -r /run/machines/*/root/etc/systemd/system/kea-*.d; kill -9 $(cat /run/machines/*/root/run/kea/*dhcp4.pid)")
	reverse, err := dns.ReverseAddr(address)
	require.NoError(t, err)

	for _, resolver := range allResolvers {
		for _, name := range []string{"laptop.home.arpa.", reverse} {
			testenv.Until(t, name+" disappears at "+resolver, func() bool {
				r, err := dns.Exchange(new(dns.Msg).SetQuestion(name, dns.TypeTXT), resolver+":53")
				return err == nil && r.Rcode == dns.RcodeNameError
			})
		}
	}
}

// checkDnsmasqNeedsNoRetry checks that dnsmasq answers the first query for uncached names while a
// host is down.
func checkDnsmasqNeedsNoRetry(t *testing.T, down string) {
	t.Helper()
	client := dns.Client{Timeout: 9 * time.Second} // dnsmasq never repeats a query
	for _, label := range []string{"a", "b", "c"} {
		query := new(dns.Msg).SetQuestion(label+"."+down+".home.arpa.", dns.TypeA)
		r, _, err := client.Exchange(query, officeWitness+":53")
		require.NoError(t, err, "dnsmasq without %s", down)
		assert.Equal(t, dns.RcodeNameError, r.Rcode, "dnsmasq without %s", down)
	}
}

// checkMNAMENotice checks that cluster status reports an MNAME that lacks a node, and that its command
// corrects it.
func checkMNAMENotice(o office) {
	o.t.Helper()
	const fix = "eider zone mname home.arpa update.home.arpa"
	assert.NotContains(o.t, o.run("eider cluster status"), "mname_outdated", "the MNAME of the page is reported")
	o.run("eider record remove update.home.arpa A 192.168.2.12")
	testenv.Until(o.t, "a notice that does not affect the health", func() bool {
		out, err := o.try("eider cluster health && eider cluster status")
		return err == nil && strings.Contains(out, "lacks the address of node ns2") && strings.Contains(out, fix)
	})
	assert.Contains(o.t, o.run(fix+" --dry-run"), "192.168.2.12", "the dry run lacks the other node")
	o.run(fix)
	testenv.Until(o.t, "the notice is gone", func() bool {
		return !strings.Contains(o.run("eider cluster status"), "mname_outdated")
	})
}
