package tsig

import (
	"time"

	"github.com/eider-dns/eider/nameserver/message"
)

// OPT is Options without the options.
//
// Deprecated: Use message.FindOPT.
func OPT(msg []byte) (version uint8, ok bool) {
	version, _, ok = message.FindOPT(msg)
	return version, ok
}

// Options is the former name of message.FindOPT.
//
// Deprecated: Use message.FindOPT.
func Options(msg []byte) (version uint8, options []byte, ok bool) { return message.FindOPT(msg) }

// Asked is the former name of ResponseVerifier.
//
// Deprecated: Use ResponseVerifier.
type Asked = ResponseVerifier

// Ask is the former name of SignRequest.
//
// Deprecated: Use SignRequest.
func Ask(msg []byte, key *Key, now time.Time) (signed []byte, v *ResponseVerifier) {
	return SignRequest(msg, key, now)
}

// Settled is the former name of AllVerified.
//
// Deprecated: Use AllVerified.
func (v *ResponseVerifier) Settled() bool { return v.AllVerified() }

// Find is the former name of KeyFunc.
//
// Deprecated: Use KeyFunc.
type Find = KeyFunc
