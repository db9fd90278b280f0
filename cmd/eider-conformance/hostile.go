package main

import (
	"errors"
	"fmt"
	"sync"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/cmd/eider-conformance/diff"
	"github.com/eider-dns/eider/cmd/eider-conformance/gen"
)

// compareHostile sends hostile packets to all servers. Their responses may differ, but Eider must
// return the same rcode as the majority, or be silent like it.
func (r *runner) compareHostile(s *serverSet, families []*gen.Family) error {
	var packets []gen.Hostile
	var zones [][]diff.Zone // by packet
	for _, f := range families {
		n := (r.o.questions*len(f.Zones) + r.o.zones - 1) / r.o.zones
		for i := range s.loaded {
			if !s.loaded[i][f.Number] {
				n = 0 // a server that lacks the zone would distort the vote
			}
		}

		known := describeZones(f)
		for _, p := range f.Hostile(r.o.seed, n*r.o.hostile/1000) {
			packets = append(packets, p)
			zones = append(zones, known)
		}
	}

	servers := s.all()
	replies := make([][][]byte, len(servers))
	errs := make([]error, len(servers))
	var wg sync.WaitGroup
	for i, srv := range servers {
		wg.Go(func() {
			raw := make([][]byte, len(packets))
			for k, p := range packets {
				raw[k] = p.Packet
			}
			replies[i], errs[i] = srv.SendMalformed(raw)
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}

	last := len(s.peers)
	for k, p := range packets {
		r.sum.Hostile++
		votes := make(map[string]int)
		ours := outcome(replies[last][k])
		var peerOutcomes string
		for i, srv := range s.peers {
			o := outcome(replies[i][k])
			votes[o]++
			peerOutcomes += fmt.Sprintf(" %s %s,", srv.Name, o)
		}

		majority := ""
		for o, n := range votes {
			if 2*n > len(s.peers) {
				majority = o
			}
		}

		var class string
		switch majority {
		case ours:
			class = "hostile: same as the majority"
		case "":
			class = "hostile: no majority, one peer agrees with Eider"
			if votes[ours] == 0 {
				class = "hostile: no majority, no peer agrees with Eider"
				r.logf("hostile packet, %s: eider %s,%s %x", p.Kind, ours, peerOutcomes, p.Packet)
			}
		default:
			rule := diff.Explain(p.Packet, ours, majority)
			if rule == "" {
				rule = s.explainAsQuery(p.Packet, zones[k], replies, k, majority)
			}
			if rule != "" {
				class = "hostile: " + rule
				break
			}

			r.sum.Unexplained++
			class = fmt.Sprintf("UNEXPLAINED hostile, %s: ours %s, majority %s", p.Kind, ours, majority)
			if r.sum.Classes[class] < r.o.failures {
				fmt.Fprintf(r.log, "seed %d, hostile packet, %s: eider %s,%s %x\n", r.o.seed, p.Kind, ours, peerOutcomes, p.Packet)
				for i := range replies {
					if response, _ := parseReply(replies[i][k]); response != nil {
						fmt.Fprintf(r.log, "--- %s\n%s", r.sum.name(i), response.Show())
					}
				}
			}
		}
		r.sum.Classes[class]++
	}
	return nil
}

// outcome returns the rcode of a response, "silence" or "unreadable".
func outcome(packet []byte) string {
	if packet == nil {
		return "silence"
	}
	p, err := reply.Parse(packet)
	if err != nil {
		return "unreadable"
	}
	return reply.RcodeName(p.Rcode)
}

// explainAsQuery applies the rules for ordinary queries to a hostile packet whose question can be
// parsed. It returns the rule that explains the difference, or "".
func (s *serverSet) explainAsQuery(packet []byte, zones []diff.Zone, replies [][][]byte, k int, majority string) (rule string) {
	last := len(s.peers)
	c := diff.Case{Zones: zones}
	var reason string
	c.Name, c.Type, c.DO = diff.Question(packet)
	if c.Name == "" {
		return ""
	}

	c.Ours, reason = parseReply(replies[last][k])
	if reason != "" {
		return ""
	}

	for i := range replies {
		if r, _ := parseReply(replies[i][k]); r != nil {
			c.All = append(c.All, r.Sections[reply.Answer]...)
		}
	}

	for i, p := range s.peers {
		c.Peer = p.Name
		c.Theirs, reason = parseReply(replies[i][k])
		if reason != "" || outcome(replies[i][k]) != majority {
			continue
		}
		if c.Ours.Flags&c.Theirs.Flags&reply.TC != 0 {
			rule = "truncated responses are ignored" // RFC 2181 section 9
			continue
		}

		one, _ := c.Compare()
		if one == "" {
			return ""
		}
		rule = one
	}
	return rule
}
