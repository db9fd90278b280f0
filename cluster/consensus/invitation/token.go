package invitation

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/util/usertext"
)

// tokenPrefix names the version of the format, and keeps a token from looking like an option.
const tokenPrefix = "eider1_"

// Token is the credential of one invitation. The inviting node never learns its secret.
type Token struct {
	secret  [16]byte
	pin     [16]byte // hash of the public key of the Server
	address string
}

// NewToken returns a token with a new secret. It is usable after Bind.
func NewToken() (t Token) {
	_, _ = rand.Read(t.secret[:]) // never fails
	return t
}

// Bind ties the token to the node that has accepted its offer.
func (t *Token) Bind(r Receipt) {
	t.pin = pinOf(r.ServerKey)
	t.address = r.Address
}

func pinOf(key []byte) [16]byte {
	sum := sha256.Sum256(key)
	return [16]byte(sum[:])
}

// Encode returns the text that ParseToken accepts.
func (t Token) Encode() string {
	b := slices.Concat(t.secret[:], t.pin[:], []byte(t.address))
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// ParseToken parses the result of Encode. Errors contain no part of text.
func ParseToken(text string) (t Token, err error) {
	decoded, err := usertext.Decode([]byte(text)) // the shell may have read it from a file
	if err != nil {
		return t, err
	}

	encoded, ok := strings.CutPrefix(strings.TrimSpace(string(decoded)), tokenPrefix)
	if !ok {
		return t, errors.New("not the token of an invitation, which starts with " + tokenPrefix + "; `eider cluster invite` prints one")
	}
	b, err := base64.RawURLEncoding.DecodeString(encoded)
	end := len(b) - crc32.Size
	if err != nil || end <= len(t.secret)+len(t.pin) || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return t, errors.New("the token is incomplete or mistyped; copy the whole line that `eider cluster invite` printed")
	}
	at := copy(t.secret[:], b)
	at += copy(t.pin[:], b[at:])
	t.address = string(b[at:end])
	return t, nil
}

// Fingerprint identifies the token without revealing it.
func (t Token) Fingerprint() string { return hex.EncodeToString(t.derive("fingerprint")[:8]) }

func (t Token) derive(purpose string) []byte {
	mac := hmac.New(sha256.New, t.secret[:])
	mac.Write([]byte("eider invitation " + purpose))
	return mac.Sum(nil)
}

func (t Token) clientKey() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(t.derive("client")) }

func (t Token) fileCipher() cipher.AEAD {
	block, _ := aes.NewCipher(t.derive("files"))   // the key has a valid length
	aead, _ := cipher.NewGCMWithRandomNonce(block) // accepts every AES cipher
	return aead
}

// Offer returns an invitation whose files only this token can fetch and decrypt.
func (t Token) Offer(terms Terms, files []byte) Offer {
	return Offer{Terms: terms, ClientKey: t.clientKey().Public().(ed25519.PublicKey), Files: t.fileCipher().Seal(nil, nil, files, nil)}
}
