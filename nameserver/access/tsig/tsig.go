// Package tsig signs and verifies DNS messages (RFC 8945).
//
// It implements the TSIG record, the algorithms and the order of the checks: format, key, MAC,
// time. MACs are compared in constant time. The package has no state: the caller provides the keys
// and the time.
//
// It must not depend on the storage of keys, the content of messages or sockets.
package tsig

import (
	"crypto/hmac"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// Error is the error field of a TSIG record (RFC 8945 section 4.2).
type Error uint16

// The errors. A message with one of them gets the response code NOTAUTH.
const (
	NoError  Error = 0
	BadSig   Error = 16
	BadKey   Error = 17
	BadTime  Error = 18
	BadTrunc Error = 22
)

func (e Error) String() string {
	switch e {
	case NoError:
		return "no error"
	case BadSig:
		return "BADSIG"
	case BadKey:
		return "BADKEY"
	case BadTime:
		return "BADTIME"
	case BadTrunc:
		return "BADTRUNC"
	}
	return fmt.Sprintf("TSIG error %d", uint16(e))
}

// ErrFormat is wrapped by all errors about an invalid TSIG record. The response is FORMERR without
// a signature.
var ErrFormat = errors.New("invalid TSIG record")

// errPosition is returned if the TSIG record is not the last record (RFC 8945 section 5.1).
var errPosition = fmt.Errorf("%w: not the last record", ErrFormat)

const (
	headerSize = message.HeaderSize
	classANY   = message.ClassANY
	// fudge is the allowed clock difference in seconds for messages signed here (RFC 8945 section
	// 10).
	fudge = 300
	// maxFudge is the maximum clock difference in seconds that a sender can request. It limits the
	// time in which a message can be replayed.
	maxFudge = 3600
)

// A TSIG record has these fields, with their sizes in bytes (RFC 8945 section 4.2):
//
//	key name, type[2], class[2], TTL[4], length of the RDATA[2],
//	algorithm name, time[6], fudge[2], MAC size[2], MAC,
//	original ID[2], error[2], other length[2], other data
const (
	recordFixedSize = 10 // from the type to the length of the RDATA, as in any record
	timeSize        = 6
	timersSize      = timeSize + 2 // time and fudge
	macLengthSize   = 2
	afterMACSize    = 6 // original ID, error and other length
)

// Offsets in the header of the numbers of entries in sections (RFC 1035 section 4.1.1).
const questionCountAt, answerCountAt, additionalCountAt = 4, 6, 10

// Request contains the signature of a request, which is needed to sign the response.
type Request struct {
	Key   *Key // nil if the key is unknown, in which case Error is BadKey, and for GSS-TSIG
	Error Error

	context   Context // instead of Key
	keyName   record.Name
	algorithm record.Name
	mac       []byte // as received
	sum       []byte // complete MAC, if the received one matched
	time      uint64 // seconds
	fudge     uint16
	id        uint16 // original message ID
}

// Good reports whether the message has a valid signature, by Key or by GSS-TSIG. r may be nil.
func (r *Request) Good() bool { return r != nil && r.Error == NoError }

// Time returns the signing time of the message, with a precision of a second.
func (r *Request) Time() time.Time { return time.Unix(int64(r.time), 0) }

// Sum returns the complete MAC of a message with a valid signature. It doesn't depend on the
// message ID, the compression of names or the truncation of the MAC, which may change when the
// message is forwarded.
func (r *Request) Sum() []byte { return r.sum }

// KeyName returns the key name in the TSIG record in lower case, even if the key is unknown.
func (r *Request) KeyName() record.Name { return r.keyName }

// KeyFunc returns the key with this name in lower case, or nil.
type KeyFunc func(name record.Name) *Key

// Verify verifies the TSIG record of msg (RFC 8945 section 5.2). Without one, the Request is nil.
// Otherwise end is the length of the message without the record, and Request.Error is the result of
// the verification. The error is about invalid messages and wraps ErrFormat. msg is not changed.
func Verify(msg []byte, find KeyFunc, now time.Time) (req *Request, end int, err error) {
	return VerifyWithContexts(msg, find, nil, now)
}

// VerifyWithContexts is like Verify, and also accepts GSS-TSIG unless findContext is nil.
func VerifyWithContexts(msg []byte, find KeyFunc, findContext ContextFunc, now time.Time) (req *Request, end int, err error) {
	at, err := findRecord(msg)
	if err != nil || at == 0 {
		return nil, len(msg), err
	}

	r, err := parseRecord(msg, at)
	if err != nil {
		return nil, len(msg), err
	}
	if err := r.checkMACSize(); err != nil {
		return nil, len(msg), err
	}

	if findContext != nil && IsGSS(r.algorithm) {
		r.verifyMIC(msg, at, findContext, now)
	} else {
		r.verify(msg, at, find, now)
	}
	return r, at, nil
}

// Present reports whether msg has a TSIG record, valid or not.
func Present(msg []byte) bool {
	at, err := findRecord(msg)
	return (err == nil && at > 0) || errors.Is(err, errPosition)
}

// checkMACSize checks the length of the MAC (RFC 8945 section 5.2.2.1): one that is longer than the
// hash, or shorter than half of it or 10 bytes, is a format error, regardless of the key.
func (r *Request) checkMACSize() error {
	for a := MD5; a < algorithmCount; a++ {
		if size := len(r.mac); r.algorithm == algorithmTable[a].name && (size > a.Size() || size < max(minMACSize, a.Size()/2)) {
			return fmt.Errorf("%w: MAC of %d bytes for %v", ErrFormat, size, a)
		}
	}
	return nil
}

// findRecord returns the offset of the TSIG record, 0 without one. It must be the last record of
// the additional section, and occur only once (RFC 8945 section 5.1).
func findRecord(msg []byte) (int, error) {
	if len(msg) < headerSize {
		return 0, fmt.Errorf("%w: message of %d bytes", ErrFormat, len(msg))
	}

	at := headerSize
	for range binary.BigEndian.Uint16(msg[questionCountAt:]) {
		at = message.SkipName(msg, at)
		if at < 0 || at+4 > len(msg) {
			return 0, fmt.Errorf("%w: truncated question", ErrFormat)
		}
		at += 4 // type and class
	}

	records := 0
	for i := answerCountAt; i < headerSize; i += 2 {
		records += int(binary.BigEndian.Uint16(msg[i:]))
	}
	additional := int(binary.BigEndian.Uint16(msg[additionalCountAt:]))

	for i := range records {
		start := at
		at = message.SkipName(msg, at)
		if at < 0 || at+recordFixedSize > len(msg) {
			return 0, fmt.Errorf("%w: truncated record %d", ErrFormat, i+1)
		}
		t := record.Type(binary.BigEndian.Uint16(msg[at:]))
		at += recordFixedSize + int(binary.BigEndian.Uint16(msg[at+8:]))
		if at > len(msg) {
			return 0, fmt.Errorf("%w: truncated record %d", ErrFormat, i+1)
		}

		if t != record.TypeTSIG {
			continue
		}
		if i != records-1 || additional == 0 {
			return 0, errPosition
		}
		if at != len(msg) {
			return 0, fmt.Errorf("%w: trailing data", ErrFormat)
		}
		return start, nil
	}
	return 0, nil
}

// parseRecord parses the TSIG record at msg[at:], which findRecord has found.
func parseRecord(msg []byte, at int) (*Request, error) {
	owner, at, err := record.AppendExpandedName(nil, msg, at)
	if err != nil {
		return nil, fmt.Errorf("%w: owner: %w", ErrFormat, err)
	}
	if binary.BigEndian.Uint16(msg[at+2:]) != classANY || binary.BigEndian.Uint32(msg[at+4:]) != 0 {
		return nil, fmt.Errorf("%w: the class must be ANY and the TTL 0", ErrFormat)
	}

	rdata := msg[at+recordFixedSize:]
	name, n, err := record.NameFromWire(rdata)
	if err != nil || len(rdata) < n+timersSize+macLengthSize {
		return nil, fmt.Errorf("%w: invalid algorithm name", ErrFormat)
	}
	r := &Request{keyName: record.Name(owner).Lower(), algorithm: name.Lower()}

	rdata = rdata[n:]
	r.time = uint64(binary.BigEndian.Uint16(rdata))<<32 | uint64(binary.BigEndian.Uint32(rdata[2:]))
	r.fudge = binary.BigEndian.Uint16(rdata[timeSize:])
	size := int(binary.BigEndian.Uint16(rdata[timersSize:]))
	rdata = rdata[timersSize+macLengthSize:]

	if len(rdata) < size+afterMACSize {
		return nil, fmt.Errorf("%w: truncated MAC field", ErrFormat)
	}
	r.mac = append([]byte(nil), rdata[:size]...)
	rdata = rdata[size:]

	r.id = binary.BigEndian.Uint16(rdata)
	if other := int(binary.BigEndian.Uint16(rdata[4:])); len(rdata) != afterMACSize+other {
		return nil, fmt.Errorf("%w: wrong length of the other data", ErrFormat)
	}
	return r, nil
}

// verify performs the checks of RFC 8945 sections 5.2.1 to 5.2.4 in their order, and sets r.Error if
// one fails. If the MAC matches, it sets r.Key and r.sum. The TSIG record starts at msg[end].
func (r *Request) verify(msg []byte, end int, find KeyFunc, now time.Time) {
	key := find(r.keyName)
	if key == nil || r.algorithm != algorithmTable[key.Algorithm].name { // each key has one algorithm
		r.Error = BadKey
		return
	}

	header, variables := r.signedParts(msg, end)
	want := key.mac(header, msg[headerSize:end], variables)
	if !hmac.Equal(want[:min(len(r.mac), len(want))], r.mac) {
		r.Error = BadSig
		return
	}

	r.Key = key
	r.sum = want
	switch {
	case !r.isInTime(now):
		r.Error = BadTime
	case len(r.mac) < key.MinMAC:
		r.Error = BadTrunc
	}
}

// signedParts returns the data that the MAC of a request covers before and after msg[headerSize:end].
func (r *Request) signedParts(msg []byte, end int) (header, variables []byte) {
	// The header as it was signed: with the original ID, and without the TSIG record in its count.
	header = append([]byte(nil), msg[:headerSize]...)
	binary.BigEndian.PutUint16(header, r.id)
	binary.BigEndian.PutUint16(header[additionalCountAt:], binary.BigEndian.Uint16(header[additionalCountAt:])-1)

	otherStart := len(msg) - otherLen(msg, end)
	return header, macVariables(r.keyName, r.algorithm, r.time, r.fudge, errorAt(msg, otherStart), msg[otherStart:])
}

func (r *Request) isInTime(now time.Time) bool {
	at := uint64(max(now.Unix(), 0))
	allowed := uint64(min(r.fudge, maxFudge))
	return at <= r.time+allowed && r.time <= at+allowed
}

// otherLen returns the length of the other data of the TSIG record at msg[at:], which parseRecord
// has accepted.
func otherLen(msg []byte, at int) int {
	at = message.SkipName(msg, at) + recordFixedSize
	at = message.SkipName(msg, at) + timersSize
	at += macLengthSize + int(binary.BigEndian.Uint16(msg[at:])) + 4 // also skips original ID and error
	return int(binary.BigEndian.Uint16(msg[at:]))
}

// errorAt returns the error field of the TSIG record whose other data starts at msg[otherStart].
func errorAt(msg []byte, otherStart int) Error {
	return Error(binary.BigEndian.Uint16(msg[otherStart-4:]))
}

// macVariables returns the TSIG variables that are part of a MAC (RFC 8945 section 4.3.3).
func macVariables(name, algorithm record.Name, at uint64, fudge uint16, code Error, other []byte) []byte {
	b := append([]byte(name), 0, classANY, 0, 0, 0, 0) // class and TTL
	b = append(b, algorithm...)
	b = appendTime(b, at, fudge)
	b = binary.BigEndian.AppendUint16(b, uint16(code))
	b = binary.BigEndian.AppendUint16(b, uint16(len(other)))
	return append(b, other...)
}

// appendTime appends the fields time and fudge. at is in Unix seconds.
func appendTime(b []byte, at uint64, fudge uint16) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(at>>32))
	b = binary.BigEndian.AppendUint32(b, uint32(at))
	return binary.BigEndian.AppendUint16(b, fudge)
}

// Sign appends the TSIG record to the complete response reply (RFC 8945 section 5.3). If the key is
// unknown or the signature was wrong, the record only contains the error. Use a Signer for a
// response with several messages. Sign changes the header of reply in place, to count the record.
func (r *Request) Sign(reply []byte, now time.Time) []byte {
	reply, _ = r.sign(reply, r.mac, false, now)
	return reply
}

// Size returns the number of bytes that Sign appends.
func (r *Request) Size() int {
	other := 0
	if r.Error == BadTime {
		other = timeSize // the server's time
	}
	return len(r.keyName) + recordFixedSize + len(r.algorithm) + timersSize + macLengthSize + r.macSize() + afterMACSize + other
}

// macSize returns the length of the MAC of a response in bytes: that of the request, but at least
// the minimum of the key.
func (r *Request) macSize() int {
	switch {
	case r.context != nil:
		return r.context.MICSize()
	case r.Key == nil:
		return 0
	}
	return max(min(len(r.mac), r.Key.Algorithm.Size()), r.Key.MinMAC)
}

// Signer signs all messages of a response (RFC 8945 section 5.3.1), so that the receiver can verify
// each one immediately.
type Signer struct {
	r           *Request
	previousMAC []byte // the MAC of the previous message
	notFirst    bool
}

// Signer returns a Signer for the response to a valid request.
func (r *Request) Signer() *Signer { return &Signer{r: r, previousMAC: r.mac} }

// Sign appends the TSIG record to the next message.
func (s *Signer) Sign(msg []byte, now time.Time) []byte {
	msg, s.previousMAC = s.r.sign(msg, s.previousMAC, s.notFirst, now)
	s.notFirst = true
	return msg
}

// sign signs a message. prior is the MAC of the previous message, or of the request for the first one.
// later is true from the second message of a response, whose MAC includes only time and fudge instead
// of all TSIG variables. mac is nil if r has neither a key nor a GSS context.
func (r *Request) sign(reply, prior []byte, later bool, now time.Time) (signed, mac []byte) {
	at := uint64(max(now.Unix(), 0))
	window := uint16(fudge)
	other := []byte(nil)
	name := r.keyName
	algorithm := r.algorithm
	switch r.Error {
	case BadKey, BadSig:
		at = r.time
		window = r.fudge
	case BadTime: // the client's time, and the server's time as other data (RFC 8945 section 5.2.3)
		other = appendTime(nil, at, 0)[:timeSize]
		at = r.time
		window = r.fudge
	}

	if r.Key != nil {
		name = r.Key.Name
		algorithm = algorithmTable[r.Key.Algorithm].name
	}

	if r.Key != nil || r.context != nil {
		before := binary.BigEndian.AppendUint16(nil, uint16(len(prior)))
		last := appendTime(nil, at, window)
		if !later {
			last = macVariables(name, algorithm, at, window, r.Error, other)
		}
		if r.context != nil {
			mac = r.context.MIC(slices.Concat(before, prior, reply, last), r.mac)
		} else {
			mac = r.Key.mac(before, prior, reply, last)[:r.macSize()]
		}
	}
	return appendRecord(reply, name, algorithm, at, window, mac, r.Error, other), mac
}

// appendRecord appends a TSIG record to a message and updates the record count (RFC 8945 section
// 4.2).
func appendRecord(msg []byte, name, algorithm record.Name, at uint64, window uint16, mac []byte, code Error, other []byte) []byte {
	id := [2]byte(msg)
	binary.BigEndian.PutUint16(msg[additionalCountAt:], binary.BigEndian.Uint16(msg[additionalCountAt:])+1)

	msg = append(append(msg, name...), 0, byte(record.TypeTSIG), 0, classANY, 0, 0, 0, 0)
	msg = binary.BigEndian.AppendUint16(msg, uint16(len(algorithm)+timersSize+macLengthSize+len(mac)+afterMACSize+len(other)))
	msg = appendTime(append(msg, algorithm...), at, window)
	msg = binary.BigEndian.AppendUint16(msg, uint16(len(mac)))
	msg = append(append(msg, mac...), id[:]...)
	msg = binary.BigEndian.AppendUint16(msg, uint16(code))
	msg = binary.BigEndian.AppendUint16(msg, uint16(len(other)))
	return append(msg, other...)
}
