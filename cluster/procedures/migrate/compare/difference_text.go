package compare

import (
	"slices"
	"strings"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
)

// ReplyText is a reply as text, for JSON output.
type ReplyText struct {
	Rcode      string   `json:"rcode,omitempty"` // empty: no reply
	Flags      []string `json:"flags,omitempty"`
	Answer     []string `json:"answer,omitempty"`
	Authority  []string `json:"authority,omitempty"`
	Additional []string `json:"additional,omitempty"`
}

// ReplyTexts returns both replies as text.
func (d Difference) ReplyTexts() (old, new ReplyText) { return replyText(d.Old), replyText(d.New) }

func replyText(r *reply.Reply) (s ReplyText) {
	if r == nil {
		return s
	}

	s.Rcode = reply.RcodeName(r.Rcode)
	for _, f := range []struct {
		flag uint16
		name string
	}{{reply.AA, "aa"}, {reply.TC, "tc"}, {reply.RA, "ra"}, {reply.AD, "ad"}} {
		if r.Flags&f.flag != 0 {
			s.Flags = append(s.Flags, f.name)
		}
	}

	var m dns.Msg
	if err := m.Unpack(r.Packet); err != nil {
		s.Answer = []string{"unreadable: " + err.Error()}
		return s
	}

	text := func(rrs []dns.RR) (out []string) {
		for _, rr := range rrs {
			if rr.Header().Rrtype != dns.TypeOPT {
				out = append(out, strings.ReplaceAll(rr.String(), "\t", " "))
			}
		}
		return out
	}
	s.Answer = text(m.Answer)
	s.Authority = text(m.Ns)
	s.Additional = text(m.Extra)
	return s
}

// Lines returns the differing lines like diff: those of OLD start with -, those of NEW with +.
func (d Difference) Lines() (out []string) {
	old, new := d.ReplyTexts()
	oldHeader := old.header()
	newHeader := new.header()
	if oldHeader != newHeader {
		out = append(out, "- "+oldHeader, "+ "+newHeader)
	}

	sections := [][2][]string{{old.Answer, new.Answer}}
	bothAnswer := len(old.Answer) > 0 && len(new.Answer) > 0
	onlyAnswersMatter := bothAnswer && (d.Cause == Answer || d.Cause == TTL)
	if !onlyAnswersMatter {
		sections = append(sections, [2][]string{old.Authority, new.Authority})
	}

	if d.Cause == Glue {
		sections = append(sections, [2][]string{old.Additional, new.Additional})
	}

	for _, s := range sections {
		out = append(out, linesOnlyIn("- ", s[0], s[1])...)
		out = append(out, linesOnlyIn("+ ", s[1], s[0])...)
	}
	return out
}

func (t ReplyText) header() string {
	if t.Rcode == "" {
		return "no reply"
	}
	return strings.Join(append([]string{t.Rcode}, t.Flags...), " ")
}

// linesOnlyIn returns the records in of that are not in other, with mark as a prefix.
func linesOnlyIn(mark string, of, other []string) (out []string) {
	for _, rr := range of {
		if !slices.ContainsFunc(other, func(o string) bool { return strings.EqualFold(o, rr) }) {
			out = append(out, mark+rr)
		}
	}
	return out
}
