package tsig

import (
	"crypto/hmac"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"time"
)

// maxUnsigned is the maximum number of consecutive messages of a response without a signature (RFC
// 8945 section 5.3.1).
const maxUnsigned = 99

// ErrNotSigned is returned if a response, or the end of it, lacks the required signature.
var ErrNotSigned = errors.New("the response is not signed")

// ReplyError is a TSIG error in a response. Signed reports whether the response has a valid
// signature.
type ReplyError struct {
	Code   Error
	Signed bool
}

func (e *ReplyError) Error() string {
	if e.Signed {
		return fmt.Sprintf("the server returned %v", e.Code)
	}
	return fmt.Sprintf("the server returned %v in an unsigned response", e.Code)
}

// ResponseVerifier verifies the messages of a response to a signed request, in their order. It is
// not safe for concurrent use.
type ResponseVerifier struct {
	key      *Key
	mac      hash.Hash // input of the next MAC so far
	first    bool      // no message was verified yet
	unsigned int       // messages since the last signed one
}

// SignRequest appends a TSIG record to the request msg, and returns the verifier for its response.
func SignRequest(msg []byte, key *Key, now time.Time) (signed []byte, v *ResponseVerifier) {
	at := uint64(max(now.Unix(), 0))
	mac := key.mac(msg, macVariables(key.Name, algorithmTable[key.Algorithm].name, at, fudge, NoError, nil))
	v = &ResponseVerifier{key: key, first: true}
	v.startMAC(mac)
	return appendRecord(msg, key.Name, algorithmTable[key.Algorithm].name, at, fudge, mac, NoError, nil), v
}

// startMAC starts the next MAC, which includes the previous one.
func (v *ResponseVerifier) startMAC(prior []byte) {
	v.mac = hmac.New(algorithmTable[v.key.Algorithm].make, v.key.Secret)
	v.mac.Write(binary.BigEndian.AppendUint16(nil, uint16(len(prior))))
	v.mac.Write(prior)
}

// Check verifies the next message of the response; end is its length without the TSIG record. A
// message without a signature must not be used until a later one was valid (RFC 8945 section
// 5.3.1): AllVerified reports that. An invalid message doesn't change the state. So over UDP, where
// anyone can send one, the caller can ignore it and wait for the valid response (RFC 8945 section
// 5.3.2). Over TCP the connection should be closed.
func (v *ResponseVerifier) Check(msg []byte, now time.Time) (end int, err error) {
	at, err := findRecord(msg)
	switch {
	case err != nil:
		return 0, err
	case at == 0 && v.first:
		return 0, ErrNotSigned
	case at == 0:
		v.unsigned++
		if v.unsigned > maxUnsigned {
			return 0, fmt.Errorf("%w: more than %d consecutive messages", ErrNotSigned, maxUnsigned)
		}
		v.mac.Write(msg)
		return len(msg), nil
	}

	r, err := parseRecord(msg, at)
	if err != nil {
		return 0, err
	}

	otherStart := len(msg) - otherLen(msg, at)
	code := errorAt(msg, otherStart)
	switch {
	case r.keyName != v.key.Name || r.algorithm != algorithmTable[v.key.Algorithm].name:
		return 0, fmt.Errorf("%w: signed with another key: %v", ErrFormat, r.keyName)
	case len(r.mac) == 0 && (code == BadKey || code == BadSig):
		return 0, &ReplyError{Code: code}
	}
	if err := r.checkMACSize(); err != nil {
		return 0, err
	}

	sum, err := v.mac.(hash.Cloner).Clone() // works for all algorithms
	if err != nil {
		return 0, err
	}

	// The MAC covers the message as it was signed: with the original ID, and without the TSIG record,
	// also in the count of the additional section.
	sum.Write(binary.BigEndian.AppendUint16(nil, r.id))
	sum.Write(msg[2:additionalCountAt]) // the header between the ID and that count
	sum.Write(binary.BigEndian.AppendUint16(nil, binary.BigEndian.Uint16(msg[additionalCountAt:])-1))
	sum.Write(msg[headerSize:at])
	if v.first {
		sum.Write(macVariables(r.keyName, r.algorithm, r.time, r.fudge, code, msg[otherStart:]))
	} else {
		sum.Write(appendTime(nil, r.time, r.fudge))
	}
	want := sum.Sum(nil)

	nowAt := uint64(max(now.Unix(), 0))
	allowed := uint64(min(r.fudge, maxFudge))
	switch {
	case len(r.mac) < v.key.MinMAC || !hmac.Equal(want[:len(r.mac)], r.mac):
		return 0, fmt.Errorf("the signature of the response does not match the key %v", v.key.Name)
	case code != NoError:
		return 0, &ReplyError{Code: code, Signed: true}
	case nowAt > r.time+allowed || r.time > nowAt+allowed:
		return 0, fmt.Errorf("the signing time of the response differs from the local clock by %d s; at most %d s are allowed",
			int64(nowAt)-int64(r.time), allowed)
	}

	v.first = false
	v.unsigned = 0
	v.startMAC(r.mac)
	return at, nil
}

// AllVerified reports whether a valid signature covers all messages so far.
func (v *ResponseVerifier) AllVerified() bool { return !v.first && v.unsigned == 0 }
