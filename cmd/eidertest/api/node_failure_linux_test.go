package api_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

const (
	updateName      = "update.example.com"
	resolverAddress = "127.0.0.1:53"
	routerAddress   = "203.0.113.9"
)

// Real clients keep working with the texts of `eider connect`, whichever node fails. Node 0 is the
// leader. Each row has its own cluster, resolver and CA, in its own namespaces.
func TestLongClientsSurviveAnyNode(t *testing.T) {
	eidertest.Long(t)
	SkipIfSigned(t, "the names are the same in a signed zone")
	RequireTools(t, "certbot", "curl", "inadyn", "lego", "nft", "nsupdate", "unbound")
	RequireProgram(t, "pebble", "make clients")
	RequireNamespaces(t)
	t.Parallel()

	// The rows mostly wait, so they share the slot of this test, and do not call t.Parallel.
	var rows sync.WaitGroup
	for _, fault := range []string{"killed", "black-holed"} {
		for victim := range 3 {
			rows.Go(func() {
				t.Run(fmt.Sprintf("node-%d-%s", victim, fault), func(t *testing.T) {
					if RunInNamespaces(t) {
						failNodeUnderClients(t, victim, fault)
					}
				})
			})
		}
	}
	rows.Wait()
}

func failNodeUnderClients(t *testing.T, index int, fault string) {
	c := startClusterWithResolver(t)
	serveOwnAddress(t, routerAddress)
	clients := c.connectClients()
	testenv.Until(t, "node 0 is the leader", func() bool {
		c.Run("cluster", "transfer-leader", "0", "-c", c.Config)
		return LeaderIndex(t, c.Cluster) == 0
	})
	c.waitResolved(c.Nodes) // the resolver now has all nodes in its cache

	victim := c.Nodes[index]
	survivors := slices.Delete(slices.Clone(c.Nodes), index, index+1)
	begin := time.Now()
	if fault == "killed" {
		victim.Kill()
	} else {
		// On one interface, a rule cannot identify the packets that the node sends, so it is stopped.
		c.shell("nft 'add table ip hole; add chain ip hole in { type filter hook input priority 0; }; "+
			"add rule ip hole in ip daddr %s drop'", publicHost(victim))
		victim.Signal(syscall.SIGSTOP)
	}
	c.waitResolved(survivors)
	t.Logf("after %v, the resolver returns only the other nodes", time.Since(begin).Round(time.Second))

	var running sync.WaitGroup
	for _, client := range clients {
		running.Go(func() { c.runClient(client, survivors[0]) })
	}
	running.Wait()

	status := Run(t, c.Cluster, "cluster", "status", "--json", SocketOption(survivors[0]))
	assert.Contains(t, status, publicHost(victim)+":53")
	assert.NotContains(t, status, "outdated_mnames")

	if fault == "killed" {
		require.NoError(t, victim.Start())
	} else {
		c.shell("nft delete table ip hole")
		victim.Signal(syscall.SIGCONT)
	}
	for _, name := range []string{updateName, sharedName} {
		WaitData(t, survivors[0], name+".", dns.TypeA, publicHosts(c.Nodes)...)
	}
}

// startClusterWithResolver starts three nodes with both kinds of names for the nodes. The clients and
// the CA use a caching resolver, which knows only their zone.
func startClusterWithResolver(t *testing.T) *acmeCluster {
	c := &acmeCluster{Cluster: NewCluster(t, 3, map[string]any{"secret_file": "secret.key"}), t: t}
	c.shell(`ip link set lo up; ip address add 192.0.2.0/24 dev lo
		ip link add eth0 type veth peer name peer0; ip address add %s/24 dev eth0; ip link set eth0 up
		echo nameserver 127.0.0.1 > resolv.conf; mount --bind resolv.conf /etc/resolv.conf`, routerAddress)

	create := "zone create example.com"
	stubs := ""
	for _, node := range c.Nodes {
		node.Query = publicHost(node) + ":53"
		require.NoError(t, node.Own(map[string]any{"query_loc": node.Query}))
		create += fmt.Sprintf(" --ns ns%s.example.com=%s", node.ID, publicHost(node))
		stubs += "  stub-addr: " + publicHost(node) + "\n"
	}
	Run(t, c.Cluster, "key", "init-secret")
	require.NoError(t, c.StartAll())
	c.run("cluster wait --all")
	c.run(create)
	c.run("cluster wait --all")

	// Pebble opens three TCP connections for each challenge. If most of its ten default slots are in
	// use, unbound closes a connection after 200 ms, while it still waits for a silent node.
	WriteFile(t, filepath.Join(c.Dir, "unbound.conf"), `server:
  interface: 127.0.0.1
  incoming-num-tcp: 100
  username: ""
  chroot: ""
  directory: ""
  pidfile: ""
  use-syslog: no
  do-ip6: no
  module-config: iterator
  local-zone: "." refuse
  local-zone: "example.com." transparent
stub-zone:
  name: example.com
`+stubs)
	StartDaemon(t, nil, c.Dir, "unbound", "-d", "-c", "unbound.conf")
	WaitOutput(t, publicHost(c.Nodes[0]), func() string { return FirstAnswer(resolverAddress, "ns0.example.com.", dns.TypeA) })

	c.pebble = StartPebbleWith(t, resolverAddress, nil)
	c.enable("NEXT ORDER")
	for _, node := range c.Nodes {
		c.served(node)
	}
	c.shell("mount -t tmpfs tmpfs /etc/ssl/certs; cat %s %s > /etc/ssl/certs/ca-certificates.crt", c.pebble.Root, c.pebble.ServerCA)
	return c
}

func publicHosts(nodes []*eidertest.Node) (hosts []string) {
	for _, node := range nodes {
		hosts = append(hosts, publicHost(node))
	}
	return hosts
}

// waitResolved waits until the resolver returns exactly these nodes for both names.
func (c *acmeCluster) waitResolved(nodes []*eidertest.Node) {
	c.t.Helper()
	for _, name := range []string{updateName, sharedName} {
		testenv.Until(c.t, fmt.Sprint("the resolver returns ", publicHosts(nodes), " for ", name), func() bool {
			var addresses []string
			response, err := dns.Exchange(new(dns.Msg).SetQuestion(name+".", dns.TypeA), resolverAddress)
			if err != nil {
				return false
			}
			for _, rr := range response.Answer {
				addresses = append(addresses, rr.(*dns.A).A.String())
			}
			slices.Sort(addresses)
			return slices.Equal(addresses, publicHosts(nodes))
		})
	}
}

// realClient is a shell script that must create a file or a record.
type realClient struct {
	name, script string
	file         string
	record       string // its name
	recordType   uint16
}

// connectClients saves the texts of `eider connect`, and returns the clients that use them. Their
// options are those of the printed usage, and those that select the CA and the directories.
func (c *acmeCluster) connectClients() []realClient {
	t := c.t
	connect := func(file string, args ...string) (text string, options []string) {
		var out struct{ Text, Usage string }
		require.NoError(t, json.Unmarshal([]byte(Connect(t, c.Cluster, append(args, "--json")...)), &out))
		require.NoError(t, os.WriteFile(filepath.Join(c.Dir, file), []byte(out.Text), 0o700))
		for _, quoted := range regexp.MustCompile("`(--[^`]+)`").FindAllStringSubmatch(out.Usage, -1) {
			options = append(options, quoted[1])
		}
		return out.Text, options
	}

	// These hooks get only addresses, as in a cluster without a name for the nodes.
	hooks, _ := connect("by-address.sh", "certbot", "hook.example.com", "--hooks")
	require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "by-address.sh"), []byte(strings.Replace(hooks, sharedName+"@53 ", "", 1)), 0o700))

	c.run("zone mname example.com " + updateName + " --follow-nodes")
	c.run("cluster wait --all")
	_, legoOptions := connect("lego.env", "lego", "lego.example.com")
	_, certbotOptions := connect("eider-hook.sh", "certbot", "certbot.example.com", "*.certbot.example.com", "--hooks")
	connect("inadyn.conf", "router", "home.example.com")
	c.run("key add admin")
	c.run("acl add --zone example.com --key admin --allow update")
	WriteFile(t, filepath.Join(c.Dir, "admin.key"), regexp.MustCompile(`(?s)key ".*};`).FindString(c.run("key export admin")))
	token := regexp.MustCompile(`eider_\S+`).FindString(c.run("token add curl"))
	const change = `{"ops":[{"do":"add","name":"curl.example.com.","type":"A","ttl":60,"records":["192.0.2.80"]}]}`

	return []realClient{
		{
			name: "lego", file: "lego/certificates/lego.example.com.crt",
			script: fmt.Sprintf("set -a; . ./lego.env; lego %s --server %s --path lego -a -m admin@example.com -d lego.example.com run",
				strings.Join(legoOptions, " "), c.pebble.Directory),
		},
		{
			name: "certbot", file: "certbot/live/certbot.example.com/cert.pem",
			script: fmt.Sprintf("certbot certonly %s --server %s --no-verify-ssl -n --agree-tos --register-unsafely-without-email "+
				"--config-dir certbot --work-dir certbot --logs-dir certbot -d certbot.example.com -d '*.certbot.example.com'",
				strings.Join(certbotOptions, " "), c.pebble.Directory),
		},
		{
			name: "the hooks without a name", record: "_acme-challenge.hook.example.com.", recordType: dns.TypeTXT,
			script: "CERTBOT_DOMAIN=hook.example.com CERTBOT_VALIDATION=x CERTBOT_REMAINING_CHALLENGES=1 ./by-address.sh add",
		},
		{
			name: "nsupdate", record: "nsupdate.example.com.", recordType: dns.TypeA,
			script: `printf 'update add nsupdate.example.com 60 A 192.0.2.80\nsend\n' | nsupdate -k admin.key`,
		},
		{
			name: "inadyn", record: "home.example.com.", recordType: dns.TypeA,
			script: `inadyn --once --force --foreground --no-pidfile --config "$PWD/inadyn.conf" --cache-dir "$PWD"`,
		},
		{
			name: "curl", record: "curl.example.com.", recordType: dns.TypeA,
			script: fmt.Sprintf(`curl -fsS -m 60 --cacert %s -H 'Authorization: Bearer %s' --json '%s' https://%s/eider/v1/changes`,
				c.pebble.Root, token, change, sharedName),
		},
	}
}

// runClient runs a client, which gets a second attempt only if a busy host has caused an election.
func (c *acmeCluster) runClient(client realClient, survivor *eidertest.Node) {
	term := func() uint64 {
		var status struct{ Term uint64 }
		assert.NoError(c.t, survivor.Get("/v1/status", &status))
		return status.Term
	}
	run := func() (string, error) {
		return RunProgram(c.t, []string{"HOME=" + c.Dir, "no_proxy=*"}, "", "sh", "-ec", "cd; "+client.script)
	}

	before := term()
	out, err := run()
	if err != nil && term() != before {
		c.t.Logf("%s has failed during an election: %v\n%s", client.name, err, out)
		out, err = run()
	}

	if err == nil && client.file != "" {
		_, err = os.Stat(filepath.Join(c.Dir, client.file))
	} else if err == nil {
		err = eidertest.Until("its record", func() bool { return len(survivor.Data(client.record, client.recordType)) > 0 })
	}
	assert.NoError(c.t, err, "%s did not create its record: %v\n%s\n%s", client.name, err, client.script, out)
}
