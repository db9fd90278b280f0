package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/cmd/eider-conformance/diff"
	"github.com/eider-dns/eider/cmd/eider-conformance/gen"
)

// verdict is the result of comparing the responses to one query.
type verdict struct {
	invalid   string            // defect of Eider's response, regardless of the peers
	matching  []string          // peers with the same response
	differing map[string]string // by differing peer: the rule, or the parts that differ
	explained map[string]bool   // by differing peer: the difference is explained
	skipped   string            // reason why nothing was compared
}

// unexplained reports whether Eider's response is invalid, or matches no peer and has a difference
// that no rule explains.
func (v *verdict) unexplained() bool {
	if v.skipped != "" {
		return false
	}
	if v.invalid != "" {
		return true
	}
	if len(v.matching) > 0 {
		return false
	}
	for p := range v.differing {
		if !v.explained[p] {
			return true
		}
	}
	return false
}

// unexplainedPeer returns a peer that differs without a rule although another agrees with Eider, or
// "".
func (v *verdict) unexplainedPeer() string {
	for p := range v.differing {
		if !v.explained[p] && len(v.matching) > 0 {
			return p
		}
	}
	return ""
}

// class returns the verdict's category in the summary.
func (v *verdict) class() string {
	switch {
	case v.skipped != "":
		return v.skipped
	case v.invalid != "":
		return "UNSOUND: " + v.invalid
	case len(v.differing) == 0 && len(v.matching) == 0:
		return "zones refused by all others"
	case len(v.differing) == 0:
		return "all match"
	}
	var parts []string
	for p, reason := range v.differing {
		parts = append(parts, p+": "+reason)
	}
	slices.Sort(parts)
	return strings.Join(parts, "; ")
}

// compare compares the responses to a query.
func (r *runner) compare(s *serverSet, q *query) verdict {
	v := verdict{differing: make(map[string]string), explained: make(map[string]bool)}
	last := len(s.peers)
	if !s.loaded[last][q.family.Number] {
		v.skipped = "zones refused by Eider"
		return v
	}
	if s.resigned[q.family.Number] {
		v.skipped = "signatures renewed during the queries"
		return v
	}

	c := diff.Case{Type: q.q.Type, TCP: q.q.TCP, DO: q.q.DO, Size: maxUDPSize(q), Name: wireName(q.q.Name), Zones: q.zones}
	if c.Name == "" {
		v.invalid = "invalid query name"
		return v
	}

	c.Ours, c.OursWhole, v.invalid = q.parseReplies(last)
	if v.invalid != "" {
		return v
	}
	complete := c.Ours
	if q.tcpReplies != nil {
		complete = c.OursWhole
	}
	v.invalid = reply.Validate(c.Name, q.q.Type, complete)
	if v.invalid != "" {
		return v
	}

	// NSD and Knot clear CD, so it is not part of the comparison.
	hasCD := c.Ours.Flags&reply.CD != 0
	if hasCD != q.q.CD {
		v.invalid = "CD is not copied from the query (RFC 4035 section 3.1.6)"
	}

	for i := range q.replies {
		p := q.replies[i]
		if q.tcpReplies != nil {
			p = q.tcpReplies[i]
		}
		if r, _ := parseReply(p); r != nil && s.loaded[i][q.family.Number] {
			c.All = append(c.All, r.Sections[reply.Answer]...)
		}
	}

	for i, p := range s.peers {
		if !s.loaded[i][q.family.Number] {
			continue
		}

		c.Peer = p.Name
		var problem string
		c.Theirs, c.TheirsWhole, problem = q.parseReplies(i)
		if problem != "" { // the peer probably crashed
			v.differing[p.Name] = problem
			v.explained[p.Name] = true
			continue
		}

		rule, parts := c.Compare()
		switch {
		case rule == "" && len(parts) == 0:
			v.matching = append(v.matching, p.Name)
		case rule != "":
			v.differing[p.Name] = rule
			v.explained[p.Name] = true
		default:
			v.differing[p.Name] = fmt.Sprint(parts)
		}
	}
	return v
}

// parseReplies parses the first response of a server and, if the query was repeated over TCP, the
// response to that. problem describes why one of them is unusable.
func (q *query) parseReplies(server int) (first, overTCP *reply.Reply, problem string) {
	first, problem = parseReply(q.replies[server])
	if problem != "" || q.tcpReplies == nil {
		return first, nil, problem
	}

	overTCP, problem = parseReply(q.tcpReplies[server])
	return first, overTCP, problem
}

func parseReply(p []byte) (*reply.Reply, string) {
	if p == nil {
		return nil, "no reply"
	}
	r, err := reply.Parse(p)
	if err != nil {
		return nil, "unreadable: " + err.Error()
	}
	return r, ""
}

// maxUDPSize returns the size limit of a UDP response to the query.
func maxUDPSize(q *query) int {
	if !q.q.EDNS {
		return 512
	}
	return min(max(512, int(q.q.Size)), 1232)
}

// describeZones describes a family's zones for the rules.
func describeZones(f *gen.Family) (zones []diff.Zone) {
	for _, z := range f.Zones {
		d := diff.Zone{Apex: wireName(z.Apex), Types: make(map[string][]uint16)}
		if z.Sign != nil && !z.Sign.Live { // Eider has an NSEC3 for each empty non-terminal
			d.OptOut = z.Sign.NSEC3 && z.Sign.OptOut
		}
		for _, rr := range z.Plain {
			owner := wireName(rr.Header().Name)
			d.Types[owner] = append(d.Types[owner], rr.Header().Rrtype)
		}
		zones = append(zones, d)
	}
	return zones
}

// wireName returns name in lower-case wire format, or "" if it is invalid.
func wireName(name string) string {
	var b [256]byte
	n, err := dns.PackDomainName(strings.ToLower(name), b[:], 0, nil, false)
	if err != nil {
		return ""
	}
	return string(b[:n])
}
