package kerberos

import (
	"crypto/rand"
	"encoding/binary"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// micHeaderSize is the size of a MIC without its checksum, in bytes (RFC 4121 section 4.2.6.1).
const micHeaderSize = 16

// Context signs and verifies messages. It never changes, so several nodes can use it. It has a fixed
// size, for package encoding/binary.
type Context struct {
	KeyType                        int32
	Key                            [32]byte
	ClientSequence, ServerSequence uint32 // the initial numbers
}

// newContext returns a context with a random key. The key is always for AES: with RC4, clients would
// use the older format of MICs.
func newContext(preferredType int32, clientSequence uint32) Context {
	c := Context{KeyType: etypeID.AES256_CTS_HMAC_SHA1_96, ClientSequence: clientSequence}
	if isAES(preferredType) {
		c.KeyType = preferredType
	}
	var sequence [4]byte
	rand.Read(c.Key[:])    //nolint:errcheck // never returns an error
	rand.Read(sequence[:]) //nolint:errcheck // never returns an error
	// Some clients read the number as signed, and 0 would be omitted.
	c.ServerSequence = binary.BigEndian.Uint32(sequence[:])>>2 + 1
	return c
}

func (c *Context) key() types.EncryptionKey {
	return types.EncryptionKey{KeyType: c.KeyType, KeyValue: c.Key[:encryptionTypes[c.KeyType].keySize]}
}

// VerifyMIC reports whether mic is the client's signature of data. It ignores the sequence number.
func (c *Context) VerifyMIC(data, mic []byte) bool {
	token := gssapi.MICToken{Payload: data}
	if token.Unmarshal(mic, false) != nil {
		return false
	}
	ok, _ := token.Verify(c.key(), keyusage.GSSAPI_INITIATOR_SIGN)
	return ok
}

// MIC returns the signature of a response. request is the valid MIC of its request, or nil for the
// response that completes the negotiation.
//
// The sequence number follows from that of the request. If each node counted its own responses, the
// client would reject those of a second node as duplicates.
func (c *Context) MIC(data, request []byte) []byte {
	token := gssapi.MICToken{
		Flags: gssapi.MICTokenFlagSentByAcceptor | gssapi.MICTokenFlagAcceptorSubkey, SndSeqNum: uint64(c.ServerSequence), Payload: data,
	}
	if len(request) >= micHeaderSize {
		token.SndSeqNum += uint64(binary.BigEndian.Uint32(request[micHeaderSize-4:])-c.ClientSequence) + 1
	}
	_ = token.SetChecksum(c.key(), keyusage.GSSAPI_ACCEPTOR_SIGN) // fails only for an unknown key type
	mic, _ := token.Marshal()
	return mic
}

// MICSize returns the size of the result of MIC in bytes.
func (c *Context) MICSize() int {
	t, err := crypto.GetEtype(c.KeyType)
	if err != nil {
		return 0
	}
	return micHeaderSize + t.GetHMACBitLength()/8
}
