package deployment_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// serviceClient uses the zone and the generated key of the manual through the Service of the release.
type serviceClient struct {
	k       *kubernetes
	address string
	secret  string
}

const (
	chartZone = "example.org."
	chartKey  = "external-dns."
)

func (k *kubernetes) serviceAddress() string {
	k.t.Helper()
	return k.run("kubectl -n dns get service eider -o jsonpath={.spec.clusterIP}")
}

func (k *kubernetes) newServiceClient() *serviceClient {
	k.t.Helper()
	secret, err := k.try("kubectl -n dns get secret eider-key-external-dns -o jsonpath={.data.secret} | base64 -d")
	require.NoError(k.t, err)
	return &serviceClient{k: k, address: k.serviceAddress(), secret: secret}
}

// nsupdate adds an address with that program.
func (c *serviceClient) nsupdate(label string) {
	c.k.t.Helper()
	c.k.write("update.key", fmt.Sprintf("key %q { algorithm hmac-sha256; secret %q; };\n", chartKey, c.secret))
	c.k.run(fmt.Sprintf("printf '%%s\\n' 'server %s' 'zone %s' 'add %s.%[2]s 60 A 192.0.2.99' send | nsupdate -k update.key",
		c.address, chartZone, label))
}

// exchange sends a message. The caller must be in the network of the cluster.
func (c *serviceClient) exchange(m *dns.Msg, network string) (*dns.Msg, error) {
	sender := dns.Client{Net: network, Timeout: 5 * time.Second, TsigSecret: map[string]string{chartKey: c.secret}}
	response, _, err := sender.Exchange(m, c.address+":53")
	return response, err
}

// requireSignedWith checks the chain from a DS record to the address of a name.
func (c *serviceClient) requireSignedWith(ds *dns.DS, name string) {
	c.k.t.Helper()
	keys, keySignatures := c.signedRRset(chartZone, dns.TypeDNSKEY)
	addresses, addressSignatures := c.signedRRset(name, dns.TypeA)

	var anchors []dns.RR
	for _, key := range keys {
		if key.(*dns.DNSKEY).ToDS(ds.DigestType).Digest == ds.Digest {
			anchors = append(anchors, key)
		}
	}
	require.True(c.k.t, isSignedBy(anchors, keys, keySignatures), "no key of %v signs %v", ds, keys)
	require.True(c.k.t, isSignedBy(keys, addresses, addressSignatures), "%v has no valid signature", addresses)
}

func (c *serviceClient) signedRRset(name string, qtype uint16) (records []dns.RR, signatures []*dns.RRSIG) {
	c.k.t.Helper()
	var response *dns.Msg
	var err error
	c.k.inNetwork(func() { response, err = c.exchange(new(dns.Msg).SetQuestion(name, qtype).SetEdns0(1232, true), "tcp") })
	require.NoError(c.k.t, err)

	for _, rr := range response.Answer {
		if signature, ok := rr.(*dns.RRSIG); ok {
			signatures = append(signatures, signature)
		} else {
			records = append(records, rr)
		}
	}
	return records, signatures
}

func isSignedBy(keys, records []dns.RR, signatures []*dns.RRSIG) bool {
	for _, signature := range signatures {
		for _, key := range keys {
			if signature.ValidityPeriod(time.Now()) && signature.Verify(key.(*dns.DNSKEY), records) == nil {
				return true
			}
		}
	}
	return false
}

// serviceTraffic adds names through the Service, and queries those that the cluster has acknowledged.
type serviceTraffic struct {
	*serviceClient
	cancel  context.CancelFunc
	senders sync.WaitGroup

	mu           sync.Mutex
	acknowledged []acknowledgedName
	answered     int
	unanswered   int
	denied       []string
}

type acknowledgedName struct {
	name string
	at   time.Time
}

// replicationDelay is the time after which each pod must have a change. A change is acknowledged once a majority has it.
const replicationDelay = 2 * time.Second

func (c *serviceClient) startTraffic() *serviceTraffic {
	ctx, cancel := context.WithCancel(c.k.t.Context())
	traffic := &serviceTraffic{serviceClient: c, cancel: cancel}
	for _, send := range []func(n int){traffic.add, traffic.query} {
		traffic.senders.Go(func() {
			c.k.inNetwork(func() {
				for n := 0; Pause(ctx, 50*time.Millisecond); n++ {
					send(n)
				}
			})
		})
	}

	c.k.t.Cleanup(traffic.senders.Wait)
	return traffic
}

func (tr *serviceTraffic) add(n int) {
	name := fmt.Sprintf("host%d.%s", n, chartZone)
	update := new(dns.Msg).SetUpdate(chartZone)
	update.Insert([]dns.RR{&dns.A{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeA, Ttl: 60}, A: []byte{192, 0, 2, 99}}})

	response, err := tr.exchange(update.SetTsig(chartKey, dns.HmacSHA256, 300, time.Now().Unix()), "tcp")
	if err == nil && response.Rcode == dns.RcodeSuccess {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		tr.acknowledged = append(tr.acknowledged, acknowledgedName{name, time.Now()})
	}
}

// query asks for the newest name that each pod must have. A pod that stops may leave it unanswered.
func (tr *serviceTraffic) query(int) {
	wanted, ok := tr.newestReplicated()
	if !ok {
		return
	}
	start := time.Now()
	response, err := tr.exchange(new(dns.Msg).SetQuestion(wanted.name, dns.TypeA), "udp")

	tr.mu.Lock()
	defer tr.mu.Unlock()
	switch {
	case err != nil || response.Rcode == dns.RcodeServerFailure:
		tr.unanswered++
	case len(response.Answer) == 0:
		tr.denied = append(tr.denied, fmt.Sprintf("%s: %s at %s, %v after its acknowledgment",
			wanted.name, dns.RcodeToString[response.Rcode], start.Format(time.TimeOnly), start.Sub(wanted.at)))
	default:
		tr.answered++
	}
}

func (tr *serviceTraffic) newestReplicated() (acknowledgedName, bool) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	for i := len(tr.acknowledged) - 1; i >= 0; i-- {
		if time.Since(tr.acknowledged[i].at) >= replicationDelay {
			return tr.acknowledged[i], true
		}
	}
	return acknowledgedName{}, false
}

// awaitProgress waits until further updates and queries have succeeded.
func (tr *serviceTraffic) awaitProgress() {
	tr.k.t.Helper()
	counts := func() (updates, queries int) {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		return len(tr.acknowledged), tr.answered
	}

	const step = 20
	updatesBefore, queriesBefore := counts()
	require.Eventually(tr.k.t, func() bool {
		updates, queries := counts()
		return updates >= updatesBefore+step && queries >= queriesBefore+step
	}, kubernetesTimeout, 100*time.Millisecond, "the Service takes no updates, or answers no queries")
}

// stop ends the traffic, and checks that no acknowledged name was denied.
func (tr *serviceTraffic) stop() {
	tr.k.t.Helper()
	tr.cancel()
	tr.senders.Wait()

	tr.k.t.Logf("%d acknowledged updates, %d answered and %d unanswered queries", len(tr.acknowledged), tr.answered, tr.unanswered)
	assert.Empty(tr.k.t, tr.denied, "acknowledged names were denied")
}

// requireNamesAt checks that a pod has all acknowledged names.
func (tr *serviceTraffic) requireNamesAt(pod string) {
	tr.k.t.Helper()
	dump, err := tr.k.try("kubectl -n dns exec " + pod + " -- eider record list --consistency linearizable --zone " + chartZone)
	require.NoError(tr.k.t, err, dump)

	names := map[string]bool{}
	for word := range strings.FieldsSeq(dump) {
		names[word] = true
	}
	for _, wanted := range tr.acknowledged {
		require.True(tr.k.t, names[wanted.name], "%s has lost %s", pod, wanted.name)
	}
}
