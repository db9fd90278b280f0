package tokens

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strings"
	"time"
)

// Kind is the way in which a session was authenticated.
type Kind string

// The kinds of sessions.
const (
	ByLink     Kind = "link"   // a link that an operator requested from a node
	ByToken    Kind = "token"  // a token, which is checked again for each request
	ByPassword Kind = "person" // a user name and password; the user is checked again for each request
	BySSO      Kind = "sso"    // an identity provider, which returned the name and groups
)

// Session is the content of a session cookie.
type Session struct {
	Kind  Kind      `json:"k"`
	Name  string    `json:"n"`           // name of the token or user; for a link, the operator who requested it
	Mark  []byte    `json:"m,omitempty"` // Mark of the token or user at the start of the session
	Until time.Time `json:"u"`

	Groups []string `json:"g,omitempty"` // groups from the identity provider
	Nonce  []byte   `json:"i,omitempty"` // distinguishes sessions of a user that started in the same second

	// Started orders the sessions of an identity, in Unix nanoseconds. It is 0 in sessions of
	// releases up to 0.4.0.
	Started int64 `json:"s,omitempty"`
}

// identity is the token, user or operator that a session belongs to.
type identity struct {
	kind Kind
	name string
}

func (s *Session) identity() identity { return identity{s.Kind, s.Name} }

// Purpose is the purpose of a signature. A signature for one purpose is invalid for others.
type Purpose string

// The purposes.
const (
	ForLink    Purpose = "link"    // link that starts a session
	ForSession Purpose = "session" // session cookie
)

// Signer signs sessions, so that nodes need not store them. It is safe for concurrent use.
type Signer struct {
	derive     func(purpose string) ([]byte, error)
	processKey [sha256.Size]byte
}

// NewSigner returns a Signer. Nodes whose derive functions return the same keys accept each other's
// sessions. While derive fails, the node signs with a random key, which is lost when the process
// exits.
func NewSigner(derive func(purpose string) ([]byte, error)) *Signer {
	s := &Signer{derive: derive}
	_, _ = rand.Read(s.processKey[:]) // never fails
	return s
}

// keys returns the keys that Verify accepts. Sign uses the first one: the key that all nodes derive,
// or else that of this process.
func (s *Signer) keys() [][]byte {
	if key, err := s.derive("eider sessions"); err == nil {
		return [][]byte{key, s.processKey[:]}
	}
	return [][]byte{s.processKey[:]}
}

func mac(key []byte, purpose Purpose, payload string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(string(purpose) + "\x00" + payload))
	return h.Sum(nil)
}

var (
	sessionEncoding   = base64.RawURLEncoding.Strict()
	errInvalidSession = errors.New("the session was not signed by this cluster, or with a previous secret_file; sign in again")
	errSessionExpired = errors.New("the session has expired")
)

// maxSessionSize is the maximum length of a signed session in bytes. Browsers accept cookies of up
// to 4096 bytes.
const maxSessionSize = 3584

var errLongSession = errors.New("the group names are too long for a session cookie; assign roles to fewer groups")

// Sign returns a signed session that consists of letters, digits, '-', '_' and a '.'.
func (s *Signer) Sign(purpose Purpose, session Session) (string, error) {
	b, err := json.Marshal(session)
	if err != nil {
		return "", err
	}

	payload := sessionEncoding.EncodeToString(b)
	text := payload + "." + sessionEncoding.EncodeToString(mac(s.keys()[0], purpose, payload))
	if len(text) > maxSessionSize {
		return "", errLongSession
	}
	return text, nil
}

// SessionID returns the identifier of a session from its signed text. It does not grant access.
func SessionID(text string) string {
	payload, _, _ := strings.Cut(text, ".")
	hash := sha256.Sum256([]byte("eider session id\x00" + payload))
	return hex.EncodeToString(hash[:8])
}

// Verify verifies the result of Sign for the same purpose. It fails if the session has expired.
func (s *Signer) Verify(purpose Purpose, text string, now time.Time) (out Session, err error) {
	payload, tag, ok := strings.Cut(text, ".")
	if !ok || len(text) > maxSessionSize {
		return out, errInvalidSession
	}
	tagBytes, err := sessionEncoding.DecodeString(tag)
	if err != nil {
		return out, errInvalidSession
	}

	valid := false
	for _, key := range s.keys() {
		valid = valid || hmac.Equal(tagBytes, mac(key, purpose, payload))
	}
	if !valid {
		return out, errInvalidSession
	}

	b, err := sessionEncoding.DecodeString(payload)
	if err != nil || json.Unmarshal(b, &out) != nil {
		return Session{}, errInvalidSession
	}
	if !now.Before(out.Until) {
		return Session{}, errSessionExpired
	}
	return out, nil
}
