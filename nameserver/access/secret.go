package access

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
)

// ErrNoSecret is wrapped by all errors of a node without a usable secret file.
var ErrNoSecret = errors.New("this node has no secret for encrypting keys")

// secretSize is the length of the secret in bytes: an AES-256 key.
const secretSize = 32

// Secret is the secret file, whose content encrypts keys in the log and in checkpoints (AES-256-GCM).
// It is the same on all nodes. The file may be created or replaced while the node runs. Secret never
// forgets a content that it has read, since stored keys may need it.
type Secret struct {
	path    string
	cluster *SecretCluster // nil: the file is not compared with stored keys

	mu    sync.Mutex
	known [][]byte    // the contents of the file, the latest first; replaced, never modified
	file  os.FileInfo // the file that was read last
}

// NewSecret returns the Secret for the file at path. An empty path disables it.
func NewSecret(path string) *Secret { return &Secret{path: path} }

// Init creates a secret file that only its owner can read. It never overwrites a file.
func Init(path string) error {
	b := make([]byte, secretSize)
	rand.Read(b) //nolint:errcheck // never returns an error
	return writeSecret(path, b)
}

// InitFrom creates a secret file with the secret of another one. Only its owner can read it. It
// never overwrites a file.
func InitFrom(path, other string) error {
	b, err := parseSecret(other)
	if err != nil {
		return err
	}
	return writeSecret(path, b)
}

func writeSecret(path string, b []byte) error {
	if err := newfile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	err := newfile.Create(path, []byte(hex.EncodeToString(b)+"\n"), 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists; overwriting it would make the keys encrypted with it unusable", path)
	}
	return err
}

// read returns the known secrets, at least one. It reads the file only if there is none.
func (s *Secret) read() ([][]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		if err := s.load(); err != nil {
			return nil, err
		}
	}
	return s.known, nil
}

// reload is like read, but also reads a file that has changed.
func (s *Secret) reload() ([][]byte, error) {
	if _, err := s.read(); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	info, err := os.Stat(s.path)
	if err == nil && !(os.SameFile(info, s.file) && info.ModTime().Equal(s.file.ModTime()) && info.Size() == s.file.Size()) {
		s.load() //nolint:errcheck // the file may be incomplete while it is copied; the next call reads it again
	}
	return s.known, nil
}

// readAsAtStart returns the known secrets, and the error that the file would cause after a restart.
func (s *Secret) readAsAtStart() (known [][]byte, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil || s.file.Mode().IsRegular() { // a pipe delivers its content only once
		err = s.load()
	}
	return s.known, err
}

// load reads the file, and makes its content the first known secret.
func (s *Secret) load() error {
	if s.path == "" {
		return fmt.Errorf("%w: \"secret_file\" is missing in the config; add it, for example \"secret.key\"", ErrNoSecret)
	}
	info, err := os.Stat(s.path)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoSecret, err)
	}
	if err := checkPrivate(s.path, info); err != nil {
		return fmt.Errorf("%w: %w", ErrNoSecret, err)
	}
	b, err := parseSecret(s.path)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoSecret, err)
	}
	earlier := slices.DeleteFunc(slices.Clone(s.known), func(other []byte) bool { return bytes.Equal(other, b) })
	s.known, s.file = append([][]byte{b}, earlier...), info
	return nil
}

// CheckSecretForNode is like CheckSecret, and also requires that a node can use the file afterwards.
func CheckSecretForNode(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file; save the secret in a file with mode 600", path)
	}
	if err := checkPrivate(path, info); err != nil {
		return err
	}
	return CheckSecret(path)
}

// CheckSecret returns an error if the file at path is not a valid secret file.
func CheckSecret(path string) error {
	_, err := parseSecret(path)
	return err
}

// parseSecret reads a secret file.
func parseSecret(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	b, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(b) != secretSize {
		return nil, fmt.Errorf("%s does not contain %d hexadecimal digits", path, 2*secretSize)
	}
	return b, nil
}

// copyHint returns the instruction for a node whose secret file is missing or wrong.
func (s *Secret) copyHint() string {
	target := s.path
	if target == "" {
		target = "every node"
	}
	return "copy the secret_file of the cluster that made its keys to " + target +
		"; don't run `eider key init-secret`, because a new secret cannot decrypt them"
}

// NoSecret is the Fingerprint of a node without a secret.
const NoSecret = "none"

// Fingerprint identifies the latest valid content of the file without revealing it.
func (s *Secret) Fingerprint() string {
	known, err := s.reload()
	if err != nil {
		return NoSecret
	}
	return fingerprintText(known[0])
}

func fingerprintText(secret []byte) string {
	f := fingerprint(secret)
	return hex.EncodeToString(f[:])
}

// KeysFingerprint returns the Fingerprint of the secret that encrypts the TSIG keys; empty without
// keys.
func KeysFingerprint(view Reader) string {
	if !hasKeys(view) {
		return ""
	}
	return hex.EncodeToString(keyList.Edit(view).Extra())
}

// fingerprint returns a hash that identifies a secret without revealing it.
func fingerprint(secret []byte) (f [8]byte) {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("eider secret fingerprint"))
	copy(f[:], mac.Sum(nil))
	return f
}

func newGCM(secret []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// sealedKey is the format of a key in the settings.
type sealedKey struct {
	name      record.Name
	Name      string `json:"name"`
	Algorithm string `json:"algorithm"`
	Sealed    string `json:"sealed"` // base64: nonce and ciphertext
}

// sealContext returns the authenticated data of the encryption: an encrypted secret cannot be used
// for another key.
func (k *sealedKey) sealContext() []byte { return []byte("eider key\n" + k.Name + "\n" + k.Algorithm) }

func (k *sealedKey) value() slots.Sealed {
	ciphertext, _ := base64.StdEncoding.DecodeString(k.Sealed) // the decryption detects damage
	return slots.Sealed{Label: "TSIG key " + k.Name, AdditionalData: k.sealContext(), Ciphertext: ciphertext}
}

func seal(secret []byte, k *tsig.Key) (sealedKey, error) {
	out := sealedKey{Name: k.Name.Lower().String(), Algorithm: k.AlgorithmText()}
	ciphertext, err := encrypt(secret, out.sealContext(), k.Secret)
	out.Sealed = base64.StdEncoding.EncodeToString(ciphertext)
	return out, err
}

// errOtherSecret is returned if a key is encrypted with another secret.
var errOtherSecret = errors.New("encrypted with another secret than this node has")

// open decrypts a key.
func (s *Secret) open(k sealedKey) (*tsig.Key, error) {
	v := k.value()
	text, err := s.Open(v.AdditionalData, v.Ciphertext)
	switch {
	case errors.Is(err, errOtherSecret):
		return nil, fmt.Errorf("key %s was %w", k.Name, err)
	case err != nil:
		return nil, fmt.Errorf("key %s is encrypted, but %w", k.Name, err)
	}
	out := &tsig.Key{Name: k.name, Secret: text}
	if out.Algorithm, out.MinMAC, err = tsig.ParseAlgorithm(k.Algorithm); err != nil {
		return nil, err
	}
	return out, out.Check()
}

func decodeKey(b []byte) (k sealedKey, ok bool) {
	if json.Unmarshal(b, &k) != nil {
		return k, false
	}
	name, err := record.ParseName(k.Name)
	k.name = name.Lower()
	return k, err == nil
}

// KeyCount returns the number of keys, including those that cannot be decrypted.
func KeyCount(view Reader) int { return len(keyList.Sorted(view)) }

// hasKeys reports whether KeyCount is positive.
func hasKeys(view Reader) bool {
	for range keyList.All(view) {
		return true
	}
	return false
}
