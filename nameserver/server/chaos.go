package server

import (
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// maxIdentity is the maximum length of an identity or version in bytes: one character-string.
const maxIdentity = 255

// chaos contains the TXT records of class CH that identify the node (RFC 4892).
type chaos struct {
	names [4][]byte // in wire format
	rdata [4][]byte // nil: refused
}

func newChaos(identity, version string) chaos {
	var c chaos
	for i, name := range [4]string{"id.server", "hostname.bind", "version.server", "version.bind"} {
		c.names[i] = []byte(record.MustName(name))
		text := identity
		if i >= 2 { // version.server and version.bind
			text = version
		}
		if text != "" {
			c.rdata[i] = append([]byte{byte(len(text))}, text...)
		}
	}
	return c
}

// find returns the rdata of a name, ignoring case, or nil if the name is unknown or refused.
func (c *chaos) find(qname []byte) []byte {
	for i, name := range c.names {
		if record.EqualFold(qname, name) {
			return c.rdata[i]
		}
	}
	return nil
}

// answerChaos answers a query of class CH.
func (r *responder) answerChaos(s *scratch, packet []byte, t Transport) []byte {
	q := &s.query
	rdata := r.chaos.find(q.Question.Name)
	if rdata == nil || (q.Question.Type != record.TypeTXT && q.Question.Type != record.TypeANY) {
		return r.emptyReply(s, packet, t, message.Refused, edeNone)
	}
	if action := r.limitError(s, t); action != actionSend {
		return r.limitedReply(s, packet, t, action)
	}

	q.ZoneVersion = false // the answer belongs to no zone
	r.beginReply(s, packet, t, edeNone)
	var flags uint16 = message.FlagAA
	if !s.message.WriteChaosTXT(rdata) {
		flags |= message.FlagTC
	}
	return r.finishReply(s, t, flags, message.NoError)
}

// isProbe reports whether a message of class CH is a query for Options.ProbeName.
func (r *responder) isProbe(s *scratch) bool {
	return s.kind == msgQuery && s.query.QuestionSize > 0 && string(s.query.Question.Name) == r.options.ProbeName
}
