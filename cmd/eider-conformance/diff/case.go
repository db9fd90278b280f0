package diff

import "github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"

// Case is one query with Eider's response and that of one peer.
type Case struct {
	Name   string // QNAME in lower-case wire format
	Type   uint16
	TCP    bool
	DO     bool
	Size   int // maximum size of a UDP response in bytes
	Peer   string
	Zones  []Zone // zones of the family
	Ours   *Reply
	Theirs *Reply
	All    []Record // answer records of all servers, over TCP if any response was truncated
	// The responses over TCP, if any UDP response was truncated.
	OursWhole, TheirsWhole *Reply
}

// Rule explains a difference.
type Rule struct {
	Name  string
	Why   string // justification, with RFC reference
	Match func(c *Case, parts []Part) bool
}

// Compare returns the parts in which the responses differ and the name of the first rule that
// explains the difference, if any.
func (c *Case) Compare() (rule string, parts []Part) {
	ours := c.Ours
	theirs := c.Theirs
	parts = reply.DifferingParts(ours, theirs)

	if c.isMetaQuery() && len(ours.Sections[Answer]) > 0 { // the choice of RRsets depends on the transport
		if c.OursWhole != nil && ours.Flags&TC != 0 {
			ours = c.OursWhole
			theirs = c.TheirsWhole
			parts = reply.DifferingParts(ours, theirs)
		}
	} else if c.OursWhole != nil && c.TheirsWhole != nil {
		// If Eider set TC correctly, compare only the responses over TCP.
		if c.isTruncationCorrect() {
			parts = reply.DifferingParts(c.OursWhole, c.TheirsWhole)
		}
		ours = c.OursWhole
		theirs = c.TheirsWhole
	}

	if len(parts) == 0 {
		return "", nil
	}

	d := *c
	d.Ours = ours
	d.Theirs = theirs
	for _, r := range Rules {
		if r.Match(&d, parts) {
			return r.Name, parts
		}
	}
	return "", parts
}

// Zone describes a zone for the rules.
type Zone struct {
	Apex  string              // lower-case wire format
	Types map[string][]uint16 // by owner name in the same format

	OptOut bool // NSEC3 omits insecure delegations (RFC 5155 section 6)
}

// isTruncationCorrect reports whether Eider set TC exactly if the full response did not fit.
func (c *Case) isTruncationCorrect() bool {
	if c.Ours.Flags&TC == 0 {
		return len(reply.DifferingParts(c.Ours, c.OursWhole)) == 0 && c.Ours.Size <= c.Size
	}
	return c.OursWhole.Size > c.Size
}
