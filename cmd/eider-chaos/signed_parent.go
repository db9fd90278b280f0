package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

const (
	parentApex = "test."
	// insecureChild and secureChild are delegated from the test zone, the latter with a DS. The
	// parent's server hosts both.
	insecureChild = "plain." + apex
	secureChild   = "safe." + apex
	// parentPollInterval is longer than a new leader needs for the next transition, so that a
	// premature transition becomes visible.
	parentPollInterval = 3 * time.Second
	// maxCDSAge is the age in seconds given to the first DS file. dnssec-cds accepts only
	// signatures that are newer than that file (see its option -s).
	maxCDSAge = 2 * 3600
)

const parentZone = `$TTL 1
@ SOA ns hostmaster 1 3600 600 86400 1
@ NS ns
ns A 127.0.0.1
chaos NS ns1.chaos
ns1.chaos A 127.0.0.1
`

const grandchildZone = `$TTL 1
@ SOA ns hostmaster 1 3600 600 86400 1
@ NS ns
ns A 127.0.0.1
host A 192.0.2.7
`

// parent is the parent zone, signed by BIND, and its parental agent, which maintains the DS RRset
// from the child's CDS records with dnssec-cds (RFC 7344, RFC 8078).
type parent struct {
	r        *signedRun
	server   *otherservers.Server
	anchor   string // DNSKEY record
	secureDS string // DS record of secureChild
	dsset    string // state file of dnssec-cds

	mu       sync.Mutex
	ds       []uint16 // key tags in the DS RRset
	reported bool     // the cluster knows the current DS RRset
}

func startParent(r *signedRun) (*parent, error) {
	dir := filepath.Join(r.dir, "parent")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}

	p := &parent{r: r, dsset: filepath.Join(dir, "dsset"), reported: true}
	signed := "dnssec-policy default; allow-update { 127.0.0.0/8; }; "
	zones := []otherservers.Zone{
		{Apex: parentApex, File: "test", More: signed},
		{Apex: insecureChild, File: "plain"},
		{Apex: secureChild, File: "safe", More: signed},
	}
	for _, z := range zones {
		text := grandchildZone
		if z.Apex == parentApex {
			text = parentZone
		}
		if err := os.WriteFile(filepath.Join(dir, z.File), []byte(text), 0o600); err != nil {
			return nil, err
		}
	}

	var err error
	if p.server, err = otherservers.BIND.Start(otherservers.Setup{Dir: dir, Quiet: true, Zones: zones}); err != nil {
		return nil, err
	}

	return p, eidertest.Until("the parent is signed", func() bool {
		own := p.key(parentApex)
		safe := p.key(secureChild)
		if own == nil || safe == nil {
			return false
		}

		ds := safe.ToDS(dns.SHA256)
		ds.Hdr.Ttl = 1 // rollovers wait for the largest TTL in the zone
		p.anchor = strings.Join(strings.Fields(own.String()), " ")
		p.secureDS = ds.String() + "\n"
		return true
	})
}

// key returns the DNSKEY of a zone on the parent's server, or nil if it is not signed yet.
func (p *parent) key(zone string) *dns.DNSKEY {
	r, err := exchange(p.server.Addr, zone, dns.TypeDNSKEY)
	if err != nil || len(r.Answer) < 2 { // the key and its signature
		return nil
	}
	for _, rr := range r.Answer {
		if k, ok := rr.(*dns.DNSKEY); ok {
			return k
		}
	}
	return nil
}

// exchange queries an authoritative server over TCP with the DO bit set.
func exchange(addr, name string, qtype uint16) (*dns.Msg, error) {
	m := new(dns.Msg).SetQuestion(name, qtype)
	m.RecursionDesired = false
	m.SetEdns0(dns.DefaultMsgSize, true)
	r, _, err := (&dns.Client{Net: "tcp", Timeout: probeTimeout}).Exchange(m, addr)
	return r, err
}

// tags returns the key tags of the DS RRset, or nil if there is none.
func (p *parent) tags() []uint16 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.ds
}

// run polls a random node for CDS records until ctx is done.
func (p *parent) run(ctx context.Context) {
	rnd := p.r.rand(100)
	for sleep(ctx, parentPollInterval) {
		n := p.r.nodes[rnd.IntN(len(p.r.nodes))]
		if n.snapshot().state != up {
			continue
		}
		if err := p.poll(n); err != nil && n.snapshot().state == up {
			p.r.count("failed CDS polls")
			p.r.logf("the parent rejected the CDS from node %s: %v", n.ID, err)
		}
		if !p.reported {
			p.reportDS()
		}
	}
}

// poll updates the DS RRset from the CDS records that n serves.
func (p *parent) poll(n *node) error {
	var child bytes.Buffer
	var cds []string
	deleteDS := false
	for _, qtype := range []uint16{dns.TypeDNSKEY, dns.TypeCDNSKEY, dns.TypeCDS} {
		r, err := exchange(n.Query, apex, qtype)
		if err != nil {
			return nil // probably killed
		}
		for _, rr := range r.Answer {
			fmt.Fprintln(&child, rr)
			if c, ok := rr.(*dns.CDS); ok && c.Algorithm != 0 {
				cds = append(cds, c.DS.String())
			} else if ok {
				deleteDS = true
			}
		}
	}
	var script string
	switch {
	case p.tags() == nil && len(cds) == 0, (p.tags() == nil || deleteDS) && !p.nodesAgree():
		return nil
	case p.tags() == nil:
		script = p.bootstrapDS(cds)
	case deleteDS: // dnssec-cds does not support the delete request (RFC 8078 section 4)
		script = fmt.Sprintf("update delete %s DS\nsend\n", apex)
	default:
		cmd := exec.Command("dnssec-cds", "-u", "-i", "-T", signedTTL, "-f", "/dev/stdin", "-d", p.dsset, apex)
		cmd.Stdin = &child
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			return fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
		}
		script = string(out)
	}
	if script == "" {
		return nil
	}
	return p.update(script)
}

// nodesAgree reports whether all nodes serve the same CDS RRset. A parent checks every name server
// before it adds the first DS, which it cannot validate, and before it removes the last (RFC 8078
// section 3).
func (p *parent) nodesAgree() bool {
	var first []string
	for i, n := range p.r.nodes {
		r, err := exchange(n.Query, apex, dns.TypeCDS)
		if err != nil {
			return false
		}
		var set []string
		for _, rr := range r.Answer {
			if c, ok := rr.(*dns.CDS); ok {
				set = append(set, c.String())
			}
		}
		slices.Sort(set)
		if i == 0 {
			first = set
		}
		if !slices.Equal(first, set) {
			return false
		}
	}
	return true
}

// bootstrapDS writes the state file and returns the nsupdate script for the first DS RRset.
func (p *parent) bootstrapDS(cds []string) (script string) {
	var file strings.Builder
	for _, ds := range cds {
		data := strings.Fields(ds)
		fmt.Fprintf(&file, "%s %s IN DS %s\n", apex, signedTTL, strings.Join(data[4:], " "))
		script += fmt.Sprintf("update add %s %s IN DS %s\n", apex, signedTTL, strings.Join(data[4:], " "))
	}
	at := time.Now().Add(-maxCDSAge * time.Second)
	if err := errors.Join(os.WriteFile(p.dsset, []byte(file.String()), 0o600), os.Chtimes(p.dsset, at, at)); err != nil {
		p.r.fail("the parent: %v", err)
	}
	return script + "send\n"
}

// update runs an nsupdate script against the parent zone.
func (p *parent) update(script string) error {
	host, port, err := net.SplitHostPort(p.server.Addr)
	if err != nil {
		return err
	}

	cmd := exec.Command("nsupdate")
	cmd.Stdin = strings.NewReader(fmt.Sprintf("server %s %s\nzone %s\n%s", host, port, parentApex, script))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nsupdate: %w: %s\n%s", err, out, script)
	}

	r, err := exchange(p.server.Addr, apex, dns.TypeDS)
	if err != nil {
		return err
	}
	var tags []uint16
	for _, rr := range r.Answer {
		if ds, ok := rr.(*dns.DS); ok {
			tags = append(tags, ds.KeyTag)
		}
	}
	slices.Sort(tags)

	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Equal(tags, p.ds) { // dnssec-cds sometimes rewrites the same records
		return nil
	}

	p.r.logf("the parent has DS %v", tags)
	p.r.count("DS sets")
	p.ds = tags
	p.reported = false
	return nil
}

// reportDS passes the parent's DS RRset to the cluster.
func (p *parent) reportDS() {
	args := []string{"dnssec", "ds-seen", "--ttl", signedTTL + "s", "-c", p.r.cluster.Config, apex}
	tags := p.tags()
	for _, tag := range tags {
		args = append(args, fmt.Sprint(tag))
	}
	if tags == nil {
		args = append(args, "none")
	}
	if out, err := p.r.cluster.Run(args...); err != nil {
		p.r.logf("will retry %s: %v %s", strings.Join(args, " "), err, strings.TrimSpace(out))
		return
	}
	p.reported = true
}
