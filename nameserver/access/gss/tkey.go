package gss

import (
	"encoding/hex"
	"slices"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/access/gss/internal/kerberos"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
)

// Values in TKEY records (RFC 2930 sections 2.5 and 2.6).
const (
	modeGSS        = 3
	errorBadKey    = dns.RcodeBadKey
	errorBadMode   = dns.RcodeBadMode
	errorBadName   = dns.RcodeBadName
	errorAlgorithm = dns.RcodeBadAlg
)

// replyUDP is the UDP payload size in the OPT record of responses.
const replyUDP = 1232

// tkeyQuery is a parsed TKEY query.
type tkeyQuery struct {
	msg             dns.Msg
	record          *dns.TKEY   // nil if the message is malformed
	name, algorithm record.Name // in lower case
	token           []byte
}

// parseQuery parses a query. After a refusal, q can only build an errorReply with code.
func parseQuery(packet []byte) (q *tkeyQuery, code uint16, refusal *kerberos.Refusal) {
	q = &tkeyQuery{}
	if q.msg.Unpack(packet) != nil || len(q.msg.Question) != 1 {
		return q, 0, kerberos.Refuse(kerberos.InvalidToken, "the TKEY query is malformed")
	}

	for _, rr := range slices.Concat(q.msg.Answer, q.msg.Extra) { // Windows 2000 and `nsupdate -o` use the answer section
		tkey, ok := rr.(*dns.TKEY)
		hasData := ok && tkey.Algorithm != ""
		if hasData && dns.CanonicalName(tkey.Hdr.Name) == dns.CanonicalName(q.msg.Question[0].Name) {
			q.record = tkey
		}
	}
	if q.record == nil {
		return q, 0, kerberos.Refuse(kerberos.InvalidToken, "the query has no TKEY record for its name")
	}

	name, _ := record.ParseName(q.record.Hdr.Name)
	algorithm, _ := record.ParseName(q.record.Algorithm)
	q.name = name.Lower()
	q.algorithm = algorithm.Lower()
	q.token, _ = hex.DecodeString(q.record.Key)

	switch {
	case q.record.Mode != modeGSS:
		return q, errorBadMode, kerberos.Refuse(kerberos.InvalidToken, "unsupported TKEY mode %d", q.record.Mode)
	case !tsig.IsGSS(q.algorithm):
		return q, errorAlgorithm, kerberos.Refuse(kerberos.InvalidToken, "unsupported TKEY algorithm %.80q", q.record.Algorithm)
	case !q.name.Valid() || q.name == record.Root:
		return q, errorBadName, kerberos.Refuse(causeKeyName, "the client has chosen no key name")
	}
	return q, 0, nil
}

// errorReply returns the response with a TKEY error, or FORMERR if the query has no TKEY record.
func (q *tkeyQuery) errorReply(code uint16) ([]byte, error) {
	return q.pack(dns.TKEY{Error: code})
}

// reply returns the signed response that completes a negotiation. expires is in Unix seconds.
func (q *tkeyQuery) reply(a *kerberos.Accepted, expires int64, now time.Time) ([]byte, error) {
	packet, err := q.pack(dns.TKEY{
		Inception: uint32(now.Unix()), Expiration: uint32(expires), KeySize: uint16(len(a.Reply)), Key: hex.EncodeToString(a.Reply),
	})
	if err != nil {
		return nil, err
	}
	return tsig.SignNegotiation(packet, q.name, q.algorithm, &a.Context, now), nil
}

// pack returns a response. It completes answer with the name, algorithm and mode of the query.
func (q *tkeyQuery) pack(answer dns.TKEY) ([]byte, error) {
	reply := new(dns.Msg).SetRcode(&q.msg, dns.RcodeFormatError)
	if q.record != nil {
		answer.Hdr = dns.RR_Header{Name: q.record.Hdr.Name, Rrtype: dns.TypeTKEY, Class: dns.ClassANY}
		answer.Algorithm = q.record.Algorithm
		answer.Mode = q.record.Mode
		reply.Rcode = dns.RcodeSuccess
		reply.Answer = []dns.RR{&answer}
	}
	if q.msg.IsEdns0() != nil {
		reply.SetEdns0(replyUDP, false)
	}
	return reply.Pack()
}
