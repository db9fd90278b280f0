package main

import (
	"context"
	"fmt"
	"time"

	"github.com/miekg/dns"
)

const (
	updateInterval = 100 * time.Millisecond
	// maxUpdateRecords is the number of added records that exist at a time.
	maxUpdateRecords = 30
)

// updater continuously sends UPDATEs to random running nodes and tracks the expected records.
type updater struct {
	r             *signedRun
	done, unknown int
	added         []string        // oldest first
	expect        map[string]bool // acknowledged presence by name; names with an unknown outcome are omitted
}

func (u *updater) run(ctx context.Context) {
	u.expect = make(map[string]bool)
	rnd := u.r.rand(200)
	for i := 0; sleep(ctx, updateInterval); i++ {
		n := u.r.nodes[rnd.IntN(len(u.r.nodes))]
		if n.snapshot().state != up {
			continue
		}
		if i%10 == 0 { // the name that the resolvers query
			u.send(n, "m0-0."+apex, i%20 == 0)
			continue
		}
		name := fmt.Sprintf("m1-%d.%s", i, apex)
		add := true
		if len(u.added) >= maxUpdateRecords {
			name = u.added[0]
			add = false
			u.added = u.added[1:]
		}
		switch ok := u.send(n, name, add); {
		case !ok:
			delete(u.expect, name)
		case add:
			u.added = append(u.added, name)
			fallthrough
		default:
			u.expect[name] = add
		}
	}
}

// send adds or removes a name and reports whether the node acknowledged it.
func (u *updater) send(n *node, name string, add bool) bool {
	m := new(dns.Msg).SetUpdate(apex)
	rr := &dns.TXT{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 1}, Txt: []string{"here"}}
	if add {
		m.Insert([]dns.RR{rr})
	} else {
		m.RemoveName([]dns.RR{rr})
	}
	r, _, err := (&dns.Client{Net: "tcp", Timeout: resolverTimeout}).Exchange(m, n.Query)
	if err != nil || r.Rcode != dns.RcodeSuccess {
		u.unknown++
		return false
	}
	u.done++
	return true
}

// checkRecords compares the acknowledged updates with the zone on each node.
func (u *updater) checkRecords() {
	for _, n := range u.r.nodes {
		list, err := transfer(n.Query, new(dns.Msg).SetAxfr(apex))
		if err != nil {
			u.r.fail("node %s: %v", n.ID, err)
			continue
		}
		found := make(map[string]bool)
		for _, rr := range list {
			found[rr.Header().Name] = found[rr.Header().Name] || rr.Header().Rrtype == dns.TypeTXT
		}
		for name, want := range u.expect {
			if found[name] != want {
				u.r.fail("node %s: %s exists: %t, want %t", n.ID, name, found[name], want)
			}
		}
	}
}
