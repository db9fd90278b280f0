package migration_test

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// importCase is the configuration of another server. After an import, clients that it denied must
// still be denied.
type importCase struct {
	name           string
	make           *otherservers.Make
	files          map[string]string // by path; DIR, PORT and SECRET are placeholders
	flags          []string          // for `eider import`
	keys           []string          // TSIG keys to try
	zones          []string          // zones to test
	owners         []string          // relative names to query and update, in addition to the apex
	stricterReason string            // why Eider may deny what the old server allows; empty if it must not
	wantOutput     []string          // fragments of the import's output

	signed bool // the old server signs the zones
}

// mainConfigNames are the file names of the servers' main configuration files.
var mainConfigNames = []string{"named.conf", "nsd.conf", "knot.conf", "pdns.conf"}

// importClientAddrs are the source addresses of the requests.
var importClientAddrs = []string{"127.0.0.1", "127.0.0.2", "127.0.1.1", "127.9.9.9"}

// accessAttempt is a request that a server allows or denies.
type accessAttempt struct {
	zone, owner string
	operation   string // "query TYPE", "transfer", or the type of a record to update
	from, key   string
}

func (a accessAttempt) String() string {
	return fmt.Sprintf("%s of %s in %s from %s with key %q", a.operation, a.owner, a.zone, a.from, a.key)
}

// request returns the message of the attempt. An update deletes a nonexistent record, so it changes nothing.
func (a accessAttempt) request() (*dns.Msg, error) {
	owner := a.owner + "." + a.zone + "."
	if a.owner == "@" {
		owner = a.zone + "."
	}

	if qtype, isQuery := strings.CutPrefix(a.operation, "query "); isQuery {
		return new(dns.Msg).SetQuestion(owner, dns.StringToType[qtype]), nil
	}
	if a.operation == "transfer" {
		return new(dns.Msg).SetAxfr(a.zone + "."), nil
	}

	rdata := map[string]string{"A": "192.0.2.99", "TXT": "absent", "NS": "absent.example."}[a.operation]
	rr, err := dns.NewRR(owner + " 0 " + a.operation + " " + rdata)
	if err != nil {
		return nil, err
	}
	update := new(dns.Msg).SetUpdate(a.zone + ".")
	update.Remove([]dns.RR{rr})
	return update, nil
}

// send sends the request and returns whether it was allowed, and the answer section.
func (a accessAttempt) send(server string, timeout time.Duration) (allowed bool, answer string, err error) {
	m, err := a.request()
	if err != nil {
		return false, "", err
	}

	c := dns.Client{Net: "udp", Timeout: timeout, Dialer: &net.Dialer{Timeout: timeout}}
	c.Dialer.LocalAddr = &net.UDPAddr{IP: net.ParseIP(a.from)}
	if a.operation == "transfer" {
		c.Net = "tcp"
		c.Dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(a.from)}
	}
	if a.key != "" {
		c.TsigSecret = map[string]string{a.key + ".": UpdateSecret}
		m.SetTsig(a.key+".", dns.HmacSHA256, 300, time.Now().Unix())
	}

	r, _, err := c.Exchange(m, server)
	if r == nil {
		return false, "", cmp.Or(err, errors.New("no response"))
	}
	if r.Rcode == dns.RcodeServerFailure { // not a denial: Knot returns it for an unfinished update
		return false, "", errors.New("server failure")
	}

	isQuery := strings.HasPrefix(a.operation, "query ")
	allowed = r.Rcode == dns.RcodeSuccess || (isQuery && r.Rcode == dns.RcodeNameError)
	if a.operation == "transfer" {
		return allowed && len(r.Answer) > 0, "", nil
	}

	var texts []string
	for _, rr := range r.Answer {
		if t := rr.Header().Rrtype; t != dns.TypeRRSIG && t != dns.TypeNSEC {
			texts = append(texts, strings.ToLower(rr.String()))
		}
	}

	slices.Sort(texts)
	return allowed, strings.Join(texts, "\n"), nil
}

// attempts returns all combinations of zone, client, key, name and operation.
func (ic *importCase) attempts() (list []accessAttempt) {
	for _, zone := range ic.zones {
		for _, from := range importClientAddrs {
			for _, key := range append([]string{""}, ic.keys...) {
				list = append(list, accessAttempt{zone, "@", "transfer", from, key})
				for _, owner := range append([]string{"@"}, ic.owners...) {
					for _, t := range []string{"A", "TXT", "NS"} {
						list = append(list, accessAttempt{zone, owner, "query " + t, from, key})
						if ic.make != otherservers.NSD { // NSD does not support UPDATE
							list = append(list, accessAttempt{zone, owner, t, from, key})
						}
					}
				}
			}
		}
	}
	return list
}

// Various configurations are imported into one cluster. The old server and the cluster receive the
// same requests from several addresses and keys. The cluster denies what the old server denies, and
// gives the same answers.
func TestImportKeepsAccessOfBINDAndNSD(t *testing.T) {
	SkipIfSigned(t, "it imports zone keys and compares records")
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	for _, ic := range slices.Concat(bindImportCases, nsdImportCases) {
		t.Run(ic.make.Name+" "+ic.name, func(t *testing.T) { ic.test(t, c) })
	}
}

func (ic *importCase) test(t *testing.T, c *eidertest.Cluster) {
	RequireServers(t, ic.make)
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	dir := t.TempDir()
	replacer := strings.NewReplacer("DIR", dir, "PORT", strconv.Itoa(ports[0]), "SECRET", UpdateSecret)
	conf := ""

	for name, content := range ic.files {
		path := WriteFile(t, dir+"/"+name, replacer.Replace(content))
		if slices.Contains(mainConfigNames, name) {
			conf = path
		}
	}

	old := ic.make.StartForTest(t, otherservers.Setup{Dir: dir, Port: ports[0], Own: conf})
	if ic.signed {
		testenv.Until(t, "all zones are signed", func() bool {
			return !slices.ContainsFunc(ic.zones, func(zone string) bool { return !servesDenialOfExistence(old.Addr, zone) })
		})
	}

	out := runImport(t, c, false, append(ic.flags, "--yes", conf)...)
	WantTexts(t, out, ic.wantOutput...)

	if ic.signed {
		for _, zone := range ic.zones {
			WantTexts(t, Run(t, c, "dnssec", "check", zone), "OK zone="+zone)
			before := publicKeysOfZone(t, old.Addr, zone)
			after := publicKeysOfZone(t, c.Nodes[0].Query, zone)
			assert.Equal(t, before, after, "the keys of %s", zone)
			assert.NotEmpty(t, before, "the keys of %s", zone)
		}
	}

	ic.compareAccess(t, old.Addr, c.Nodes[0].Query)
	if t.Failed() {
		t.Logf("import output:\n%s", out)
	}
}

// compareAccess sends all attempts to both servers. The node may be stricter only if the case gives a reason.
func (ic *importCase) compareAccess(t *testing.T, old, node string) {
	allowedByBoth := 0
	allowedOnlyBefore := 0
	compared := make(map[string]bool)

	for _, a := range ic.attempts() {
		allowedNow, answer, err := a.send(node, eidertest.Patience)
		require.NoError(t, err)

		timeout := 50 * time.Millisecond // some denied requests get no response
		if allowedNow {
			timeout = eidertest.Patience
		}
		allowedBefore, want, err := a.send(old, timeout)
		if err != nil {
			assert.False(t, allowedNow, "%v is allowed now, but asking the old server failed: %v", a, err)
		}

		// NOKEY matches unsigned requests, and any client can omit its key.
		isNewAccess := allowedNow && !allowedBefore
		if isNewAccess && a.key != "" && ic.make == otherservers.NSD {
			a.key = ""
			allowedBefore, want, err = a.send(old, timeout)
			require.NoError(t, err)
		}

		switch {
		case allowedNow && !allowedBefore:
			assert.Fail(t, "Eider allows more", "%v is not allowed by %s", a, ic.make.Name)
		case allowedNow && answer != want:
			assert.Equal(t, want, answer, "%v: the answers of the old server and of Eider", a)
		case allowedBefore && !allowedNow:
			allowedOnlyBefore++
			assert.NotEmpty(t, ic.stricterReason, "%v is allowed only by %s", a, ic.make.Name)

		case allowedNow:
			allowedByBoth++
			if a.operation == "transfer" && !compared[a.zone] {
				compared[a.zone] = true
				assert.Equal(t, ic.records(t, old, a), ic.records(t, node, a), "the records of %s", a.zone)
			}
		}
	}

	t.Logf("%d allowed by both, %d only by %s (%s)", allowedByBoth, allowedOnlyBefore, ic.make.Name, ic.stricterReason)
	assert.NotZero(t, allowedByBoth, "no request was allowed, so nothing was compared")
}

// records transfers a zone as the client of a, and omits the records that a signer generates.
func (ic *importCase) records(t *testing.T, server string, a accessAttempt) string {
	t.Helper()
	records := transferWithDig(t, server, a.from, a.key, a.zone+".")
	if ic.signed {
		records = slices.DeleteFunc(records, regexp.MustCompile(`\t(SOA|DNSKEY|TYPE65534)\t`).MatchString)
	}
	return strings.Join(records, "\n")
}

// servesDenialOfExistence reports whether a server returns NSEC or NSEC3 records, which shows that
// it has signed the zone.
func servesDenialOfExistence(server, zone string) bool {
	m := new(dns.Msg).SetQuestion("absent."+zone+".", dns.TypeA)
	m.SetEdns0(4096, true)
	r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(m, server)
	return err == nil && slices.ContainsFunc(r.Ns, func(rr dns.RR) bool {
		t := rr.Header().Rrtype
		return t == dns.TypeNSEC || t == dns.TypeNSEC3
	})
}

// publicKeysOfZone returns the sorted public keys of a zone's DNSKEY RRset.
func publicKeysOfZone(t *testing.T, server, zone string) string {
	t.Helper()
	r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(new(dns.Msg).SetQuestion(zone+".", dns.TypeDNSKEY), server)
	require.NoError(t, err)
	var keys []string
	for _, rr := range r.Answer {
		if k, ok := rr.(*dns.DNSKEY); ok {
			keys = append(keys, k.PublicKey)
		}
	}
	slices.Sort(keys)
	return strings.Join(keys, "\n")
}
