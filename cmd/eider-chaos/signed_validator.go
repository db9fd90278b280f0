package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

const (
	// resolverInterval is the minimum time between queries to one resolver. The four resolvers get
	// up to 100 queries per second in total.
	resolverInterval = 40 * time.Millisecond
	resolverTimeout  = 10 * time.Second
	// minUptime is the time a node must have been up before its resolver's failures count. Until
	// then the resolver may have cached a failed DNSKEY lookup.
	minUptime = 5 * time.Second
)

// signedTTL is the TTL of keys, data and DS records in seconds. It is short enough for resolvers to
// refetch often, and longer than an election on a busy host. Otherwise caches would expire before
// the next leader acts, and the mutant no-rule would pass.
const signedTTL = "10"

// childZone is the zone that the cluster signs.
const childZone = `$ORIGIN ` + apex + `
$TTL ` + signedTTL + `
@ SOA ns1 hostmaster 1 1 1 3600 1
@ NS ns1
ns1 A 127.0.0.1
www A 192.0.2.1
www A 192.0.2.2
alias CNAME www
*.wild TXT "any"
host.deep.er A 192.0.2.3
plain NS ns.plain
ns.plain A 127.0.0.1
safe NS ns.safe
ns.safe A 127.0.0.1
`

// resolverQueries covers every kind of signed response. A name that starts with a dot gets a unique
// first label.
var resolverQueries = []struct {
	what, name string
	qtype      uint16
	rcode      int
	data       bool
}{
	{"data", "www." + apex, dns.TypeA, dns.RcodeSuccess, true},
	{"no data", "www." + apex, dns.TypeMX, dns.RcodeSuccess, false},
	{"no such name", "." + apex, dns.TypeA, dns.RcodeNameError, false},
	{"a wildcard", ".wild." + apex, dns.TypeTXT, dns.RcodeSuccess, true},
	{"no data at a wildcard", ".wild." + apex, dns.TypeA, dns.RcodeSuccess, false},
	{"an empty non-terminal", "er." + apex, dns.TypeA, dns.RcodeSuccess, false},
	{"an alias", "alias." + apex, dns.TypeA, dns.RcodeSuccess, true},
	{"a referral without DS", "host." + insecureChild, dns.TypeA, dns.RcodeSuccess, true},
	{"a referral with DS", "host." + secureChild, dns.TypeA, dns.RcodeSuccess, true},
	{"a name that is added and removed", "m0-0." + apex, dns.TypeTXT, -1, false},
	{"the keys", apex, dns.TypeDNSKEY, dns.RcodeSuccess, false},
}

// validator is an Unbound that trusts the parent's key and uses the given nodes, together with the
// client that queries it.
type validator struct {
	r      *signedRun
	name   string
	nodes  []*node
	server *otherservers.Server

	queries, secure, bogus int
	excused, unanswered    int // unanswered while its node was down, and while it was up
}

// startValidators starts one resolver per node and one that uses all nodes.
func (r *signedRun) startValidators() error {
	for i, n := range r.nodes {
		r.validators = append(r.validators, &validator{r: r, name: fmt.Sprintf("unbound%d", i), nodes: []*node{n}})
	}
	r.validators = append(r.validators, &validator{r: r, name: "unbound", nodes: r.nodes})
	for i, v := range r.validators {
		if err := v.start(); err != nil {
			r.validators = r.validators[:i]
			return err
		}
	}
	return nil
}

func (v *validator) start() error {
	dir := filepath.Join(v.r.dir, v.name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	free, err := eidertest.FreePorts(1)
	if err != nil {
		return err
	}

	stub := func(zone string, addrs ...string) string {
		text := fmt.Sprintf("stub-zone:\n  name: %q\n", zone)
		for _, a := range addrs {
			text += "  stub-addr: " + strings.Replace(a, ":", "@", 1) + "\n"
		}
		return text
	}
	var addrs []string
	for _, n := range v.nodes {
		addrs = append(addrs, n.Query)
	}

	parentAddr := v.r.parent.server.Addr
	config := filepath.Join(dir, "unbound.conf")
	text := fmt.Sprintf(`server:
  interface: 127.0.0.1@%d
  directory: %q
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  do-daemonize: no
  do-ip6: no
  outgoing-interface: 127.0.0.1
  local-zone: "." refuse
  local-zone: "test." transparent
  do-not-query-localhost: no
  num-threads: 1
  module-config: "validator iterator"
  trust-anchor: %q
  val-log-level: 2
  val-bogus-ttl: 1
  harden-algo-downgrade: yes
  ede: yes
  infra-host-ttl: 1
  infra-keep-probing: yes
remote-control:
  control-enable: no
`, free[0], dir, v.r.parent.anchor) + stub(parentApex, parentAddr) + stub(apex, addrs...) +
		stub(insecureChild, parentAddr) + stub(secureChild, parentAddr)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		return err
	}

	path, err := findProgram("unbound")
	if err != nil {
		return err
	}
	if v.server, err = otherservers.Run(v.name, dir, fmt.Sprintf("127.0.0.1:%d", free[0]), path, "-d", "-c", config); err != nil {
		return err
	}
	if err := v.server.Await(); err != nil {
		return err
	}

	return eidertest.Until(v.name+" resolves", func() bool {
		r, err := v.query("www."+apex, dns.TypeA)
		return err == nil && len(r.Answer) > 0
	})
}

func (v *validator) query(name string, qtype uint16) (*dns.Msg, error) {
	m := new(dns.Msg).SetQuestion(name, qtype)
	m.SetEdns0(1232, false)
	m.AuthenticatedData = true
	r, _, err := (&dns.Client{Timeout: resolverTimeout}).Exchange(m, v.server.Addr)
	return r, err
}

// run cycles through resolverQueries until ctx is done.
func (v *validator) run(ctx context.Context) {
	var sent time.Time
	for i := 0; sleep(ctx, resolverInterval-time.Since(sent)); i++ {
		sent = time.Now()
		q := resolverQueries[i%len(resolverQueries)]
		name := q.name
		if name[0] == '.' {
			name = fmt.Sprintf("x%d%s", i, name)
		}

		before := v.epochs()
		alive := v.hasStableNode()
		r, err := v.query(name, q.qtype)
		v.queries++

		switch {
		case err == nil && (r.Rcode == dns.RcodeSuccess || r.Rcode == dns.RcodeNameError):
			if r.AuthenticatedData {
				v.secure++
			}
			hasWrongRcode := q.rcode >= 0 && r.Rcode != q.rcode
			lacksData := q.data && len(r.Answer) == 0
			if hasWrongRcode || lacksData {
				v.r.fail("%s: %s, %s: a wrong answer: %v", v.name, q.what, name, r)
			}
		case !alive || v.epochs() != before:
			v.excused++
		case err == nil && v.validationError(r) != "":
			v.bogus++
			v.r.fail("%s: %s, %s %s is bogus: %s", v.name, q.what, name, dns.TypeToString[q.qtype], v.validationError(r))
		default:
			v.unanswered++
			v.r.logf("%s: %s, %s %s: no answer: %v %s", v.name, q.what, name, dns.TypeToString[q.qtype], err, rcodeOf(r))
		}
	}
}

func rcodeOf(r *dns.Msg) string {
	if r == nil {
		return ""
	}
	return dns.RcodeToString[r.Rcode]
}

// epochs returns a number that changes whenever one of v's nodes changes state.
func (v *validator) epochs() (sum uint64) {
	for _, n := range v.nodes {
		sum += n.snapshot().epoch
	}
	return sum
}

// hasStableNode reports whether one of v's nodes has been up for minUptime.
func (v *validator) hasStableNode() bool {
	for _, n := range v.nodes {
		if at := n.snapshot(); at.state == up && n.Running() && time.Since(at.started) > minUptime {
			return true
		}
	}
	return false
}

// validationError returns the DNSSEC error (RFC 8914) in r, or "" if there is none.
func (v *validator) validationError(r *dns.Msg) string {
	opt := r.IsEdns0()
	if opt == nil {
		return ""
	}
	for _, o := range opt.Option {
		e, ok := o.(*dns.EDNS0_EDE)
		if ok && e.InfoCode >= dns.ExtendedErrorCodeUnsupportedDNSKEYAlgorithm && e.InfoCode <= dns.ExtendedErrorCodeNSECMissing {
			return fmt.Sprintf("%s %s", dns.ExtendedErrorCodeToString[e.InfoCode], e.ExtraText)
		}
	}
	return ""
}
