package tsig

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Context is a negotiated security context of GSS-TSIG (RFC 3645). Its MICs take the place of MACs.
type Context interface {
	// VerifyMIC reports whether mic is the client's signature of data.
	VerifyMIC(data, mic []byte) bool
	// MIC returns the signature of a response. request is the MIC of its request, if that had one.
	MIC(data, request []byte) []byte
	// MICSize returns the size of the result of MIC in bytes.
	MICSize() int
}

// ContextFunc returns the valid context with this key name in lower case, or nil.
type ContextFunc func(name record.Name) Context

// The names of the algorithm. The second one dates from Windows 2000.
const (
	gssTSIG      record.Name = "\x08gss-tsig\x00"
	gssMicrosoft record.Name = "\x03gss\x09microsoft\x03com\x00"
)

// IsGSS reports whether an algorithm name in lower case means GSS-TSIG.
func IsGSS(algorithm record.Name) bool { return algorithm == gssTSIG || algorithm == gssMicrosoft }

// verifyMIC is verify for GSS-TSIG (RFC 3645 section 5.2).
func (r *Request) verifyMIC(msg []byte, end int, find ContextFunc, now time.Time) {
	context := find(r.keyName)
	if context == nil {
		r.Error = BadKey
		return
	}
	header, variables := r.signedParts(msg, end)
	if !context.VerifyMIC(slices.Concat(header, msg[headerSize:end], variables), r.mac) {
		r.Error = BadSig
		return
	}
	r.context = context
	r.sum = r.mac
	if !r.isInTime(now) {
		r.Error = BadTime
	}
}

// SignNegotiation appends the TSIG record to the response that completes the negotiation of a context.
// Its request had no MAC, so the digest also omits the length of one (MS-GSSA section 3.1.5.1).
func SignNegotiation(reply []byte, name, algorithm record.Name, context Context, now time.Time) []byte {
	at := uint64(max(now.Unix(), 0))
	mic := context.MIC(slices.Concat(reply, macVariables(name, algorithm, at, fudge, NoError, nil)), nil)
	return appendRecord(reply, name, algorithm, at, fudge, mic, NoError, nil)
}
