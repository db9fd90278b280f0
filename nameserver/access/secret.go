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
	"strings"
	"sync"

	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/record"
)

// ErrNoSecret is wrapped by all errors of a node without a usable secret file.
var ErrNoSecret = errors.New("this node has no secret for encrypting keys")

// secretSize is the length of the secret in bytes: an AES-256 key.
const secretSize = 32

// Secret is the secret file, whose content encrypts TSIG keys in the log and in checkpoints
// (AES-256-GCM). It is the same on all nodes. The file is read on first use, so it may be created
// after the node has started. If a key cannot be decrypted, a changed file is read again, so a
// wrong file can be replaced without a restart.
type Secret struct {
	path string

	mu    sync.Mutex
	bytes []byte      // nil until the file was read
	file  os.FileInfo // the file that was read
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

// read returns the secret. It reads the file only on first use.
func (s *Secret) read() ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes == nil {
		if err := s.load(); err != nil {
			return nil, err
		}
	}
	return s.bytes, nil
}

// reload reads the file again if it has changed, and returns the current secret. previous is the
// result of read; it remains valid if the file cannot be read.
func (s *Secret) reload(previous []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !bytes.Equal(s.bytes, previous) {
		return s.bytes // another goroutine has already read the file
	}
	info, err := os.Stat(s.path)
	if err == nil && !(os.SameFile(info, s.file) && info.ModTime().Equal(s.file.ModTime()) && info.Size() == s.file.Size()) {
		s.load() //nolint:errcheck // the file may be incomplete while it is copied; the next call reads it again
	}
	return s.bytes
}

// load reads the file. If it fails, the previous secret is kept.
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
	s.bytes, s.file = b, info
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

// Fingerprint identifies the secret of this node without revealing it.
func (s *Secret) Fingerprint() string {
	secret, err := s.read()
	if err != nil {
		return NoSecret
	}
	f := fingerprint(s.reload(secret))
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

func seal(secret []byte, k *tsig.Key) (sealedKey, error) {
	gcm, err := newGCM(secret)
	if err != nil {
		return sealedKey{}, err
	}
	out := sealedKey{Name: k.Name.Lower().String(), Algorithm: k.AlgorithmText()}
	nonce := make([]byte, gcm.NonceSize())
	rand.Read(nonce) //nolint:errcheck // never returns an error
	out.Sealed = base64.StdEncoding.EncodeToString(gcm.Seal(nonce, nonce, k.Secret, out.sealContext()))
	return out, nil
}

// errOtherSecret is returned if a key is encrypted with another secret.
var errOtherSecret = errors.New("encrypted with another secret than this node has")

// open decrypts a key. If that fails, it reads the secret file again if it has changed.
func (s *Secret) open(k sealedKey) (*tsig.Key, error) {
	secret, err := s.read()
	if err != nil {
		return nil, fmt.Errorf("key %s is encrypted, but %w; %s", k.Name, err, s.copyHint())
	}
	key, err := k.open(secret)
	if errors.Is(err, errOtherSecret) {
		if reloaded := s.reload(secret); !bytes.Equal(reloaded, secret) {
			key, err = k.open(reloaded)
		}
	}
	if errors.Is(err, errOtherSecret) {
		return nil, fmt.Errorf("%w; %s", err, s.copyHint())
	}
	return key, err
}

func (k *sealedKey) open(secret []byte) (*tsig.Key, error) {
	gcm, err := newGCM(secret)
	if err != nil {
		return nil, err
	}
	sealed, err := base64.StdEncoding.DecodeString(k.Sealed)
	if err != nil || len(sealed) < gcm.NonceSize() {
		return nil, fmt.Errorf("key %s: the ciphertext is damaged", k.Name)
	}
	n := gcm.NonceSize()
	text, err := gcm.Open(nil, sealed[:n], sealed[n:], k.sealContext())
	if err != nil {
		return nil, fmt.Errorf("key %s was %w", k.Name, errOtherSecret)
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
