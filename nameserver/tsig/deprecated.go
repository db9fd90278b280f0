package tsig

import "github.com/eider-dns/eider/nameserver/message"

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
