package deployment_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The steps of docs/theft.md lock a stolen host out, during signed updates and changes of leader.
func TestLongStolenHost(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	h := setUpCluster(t)
	if h == nil {
		return
	}
	h.run(installPackage(t, "ns4"))
	h.invite("ns1", "ns4", "ns4=192.0.2.4")
	anchor := h.signZone()
	steps := ManualBlocks(t, "stolen:")
	stop := h.startTraffic()
	h.waitOutput("ssh ns1 eider certificate list", "ns4")
	h.wantRefusal("ssh ns1 eider certificate revoke --node-id ns4", "still uses")
	h.runConsole(steps[0])
	h.run("ssh ns1 eider cluster wait --all")
	h.emptyDataDir("ns4")
	h.waitOutput("ssh ns1 cat /var/log/eider.log", "is revoked")
	h.wantRefusal("ssh ns1 eider cluster members | grep ns4")
	h.run("ssh ns4 systemctl disable --now eider", "ssh ns4 eider certificate operator old")
	const withOldCA = "ssh ns4 eider zone list --ca /ca.pem --cert /etc/eider/tls/operator-old.pem --socket "
	const copyCA = "ssh ns1 cat /etc/eider/tls/ca.pem | ssh ns4 'cat > /ca.pem'"
	h.run(copyCA, withOldCA+ns1+":8053")

	lines := strings.SplitAfter(ManualBlock(t, "new CA:"), "\n")
	out := h.runConsole(lines[0])
	assert.Contains(t, out, "eider cluster invite ns2 ns3", "rotate-ca does not print the next step")
	h.wantRefusal("ssh ns1 eider certificate retire-ca", "ns2, ns3")
	h.wantRefusal("ssh ns1 eider certificate node ns1 --force", "lack the new CA")
	h.waitOutput("ssh ns2 eider certificate retire-ca", "nothing to retire")
	h.runConsole(strings.Join(lines[1:4], ""))
	h.waitOutput("ssh ns1 eider cluster transfer-leader ns2", "OK")
	h.run("ssh ns3 rm /var/lib/eider-ca/ca.key") // like a witness
	h.waitOutput("ssh ns1 eider cluster health", "ca_not_retired")
	h.runConsole(strings.Join(lines[4:], ""))
	h.run(copyCA)
	for _, host := range threeHosts {
		h.waitOutput(withOldCA+host+":8053", "rejects the client certificate")
	}
	h.waitOutput("ssh ns1 eider cluster transfer-leader ns3", "OK")

	h.run("ssh ns1 eider key new-secret")
	h.waitOutput("ssh ns2 eider cluster health", "secret_not_switched")
	h.invite("ns1", "ns2", "ns2")
	h.invite("ns1", "ns3", "ns3")
	h.run("ssh ns1 eider key switch-secret", "ssh ns1 eider key retire-secret")
	h.runConsole(steps[1])
	names := stop()
	h.run("ssh ns2 rm /etc/eider/secret.key", "ssh ns2 systemctl restart eider", "ssh ns1 eider cluster wait --all")
	for _, name := range names {
		WaitData(t, h.node(ns2), name, dns.TypeA, "192.0.2.77")
	}
	wantValidated(t, StartResolver(t, unbound, anchor, [2]string{"example.org", ns2 + ":53"}), names...)
	h.waitOutput("ssh ns2 eider cluster health && echo healthy", "healthy\n")
}

// startTraffic sends queries and TSIG updates to three hosts. No query may fail, and an update only
// with SERVFAIL, as in an election. stop returns the names of the acknowledged updates.
func (h *installedHosts) startTraffic() (stop func() []string) {
	const secret = "c2VjcmV0IG9mIHRoZSB0ZXN0LCAzMiBieXRlcyBsb25n"
	h.run("ssh ns1 eider key add dhcp --secret "+secret,
		"ssh ns1 eider acl add --zone example.org --key dhcp --allow update", "ssh ns1 eider cluster wait --all")
	h.run("ssh ns1 eider zone mname example.org update.example.org")

	ctx, cancel := context.WithCancel(h.t.Context())
	var running sync.WaitGroup
	h.t.Cleanup(running.Wait)
	repeat := func(interval time.Duration, send func(server string)) {
		running.Go(func() {
			for i, tick := 0, time.Tick(interval); ctx.Err() == nil; i++ {
				send(threeHosts[i%3] + ":53")
				<-tick
			}
		})
	}

	client := &dns.Client{Timeout: eidertest.Patience, TsigSecret: map[string]string{"dhcp.": secret}}
	var names []string
	queries := 0
	failedUpdates := 0
	repeat(10*time.Millisecond, func(server string) {
		queries++
		r, _, err := client.Exchange(new(dns.Msg).SetQuestion("www.example.org.", dns.TypeA).SetEdns0(1232, true), server)
		if assert.NoError(h.t, err, server) {
			assert.GreaterOrEqual(h.t, len(r.Answer), 2, "no signed answer from %s:\n%v", server, r)
		}
	})

	repeat(200*time.Millisecond, func(server string) {
		name := fmt.Sprintf("host%d.example.org.", len(names))
		m := new(dns.Msg).SetUpdate("example.org.")
		rr, _ := dns.NewRR(name + " 60 A 192.0.2.77")
		m.Insert([]dns.RR{rr})
		switch r, _, err := client.Exchange(m.SetTsig("dhcp.", dns.HmacSHA256, 300, time.Now().Unix()), server); {
		case err == nil && r.Rcode == dns.RcodeSuccess:
			names = append(names, name)
		case err == nil && r.Rcode == dns.RcodeServerFailure:
			failedUpdates++
		default:
			assert.Fail(h.t, "the update has failed", "at %s: %v\n%v", server, err, r)
		}
	})

	return func() []string {
		cancel()
		running.Wait()
		h.t.Logf("%d queries, %d updates, %d failed updates", queries, len(names), failedUpdates)
		assert.Greater(h.t, len(names), failedUpdates, "most updates have failed")
		return names
	}
}
