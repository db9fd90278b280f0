package access

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/usertext"
)

// ErrNoSecret is wrapped by all errors of a node without a usable secret file.
var ErrNoSecret = errors.New("this node has no secret for encrypting keys")

// secretSize is the length of the secret in bytes: an AES-256 key.
const secretSize = 32

// Secret is the secret file, whose content encrypts keys in the log and in checkpoints (AES-256-GCM).
// It is the same on all nodes. The file may be created or replaced while the node runs. Secret never
// forgets a content that it has read, since stored keys may need it. It also reads the other SecretFiles.
type Secret struct {
	path    string
	cluster *SecretCluster // nil: the file is not compared with stored keys

	listUnsettled func(basis string, isSettled func(settinglist.Sealed) bool) iter.Seq[settinglist.Sealed] // see SkipSettled; may be nil

	mu    sync.Mutex
	set   secretSet
	files map[string]secretFile // the usable files of the last load, by path

	listing secretListing
}

// NewSecret returns the Secret for the file at path. An empty path disables it.
func NewSecret(path string) *Secret { return &Secret{path: path} }

// Init creates a secret file that only its owner can read. It never overwrites a file.
func Init(path string) error {
	return writeSecret(path, randomSecret())
}

// NewSecretText returns the content of a new secret file.
func NewSecretText() []byte { return secretText(randomSecret()) }

func secretText(secret []byte) []byte { return []byte(hex.EncodeToString(secret) + "\n") }

func randomSecret() []byte {
	b := make([]byte, secretSize)
	rand.Read(b) //nolint:errcheck // never returns an error
	return b
}

// InitFrom creates a secret file with the secret of another one, and copies the further secrets next
// to that. Only their owner can read them. It never overwrites a file.
func InitFrom(path, other string) error {
	b, err := parseSecret(other)
	if err != nil {
		return err
	}
	for _, further := range SecretFiles(other)[1:] {
		if _, _, err := AddSecretFile(path, further); err != nil {
			return err
		}
	}
	return writeSecret(path, b)
}

// AddSecretFile creates a further file next to the secret_file at path, with the same owner. It has
// the secret of the file from, or a random one if that is empty. An equal file may exist.
func AddSecretFile(path, from string) (file, id string, err error) {
	secret := randomSecret()
	if from != "" {
		if secret, err = parseSecret(from); err != nil {
			return "", "", err
		}
	}
	id = fingerprintText(secret)
	file = path + "." + id
	if existing, _ := parseSecret(file); bytes.Equal(existing, secret) {
		return file, id, nil
	}
	others := SecretFiles(path)
	if err := writeSecret(file, secret); err != nil {
		return "", "", err
	}
	atomicfile.ChownLike(file, others...)
	if info, err := os.Stat(others[0]); err == nil && info.Mode().Perm()&0o044 == 0o040 { // the node may read it through its group
		return file, id, os.Chmod(file, 0o640)
	}
	return file, id, nil
}

func writeSecret(path string, b []byte) error {
	if err := atomicfile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	err := atomicfile.Create(path, secretText(b), 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists; overwriting it would make the keys encrypted with it unusable", path)
	}
	return err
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
	const maxFile = 64 << 10
	text, err := usertext.ReadFile(path, maxFile)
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

// Fingerprint identifies the secret in use without revealing it: the one to which the cluster has
// switched, or else the latest valid content of the file.
func (s *Secret) Fingerprint() string {
	set, err := s.reload()
	if err != nil {
		return NoSecret
	}
	return fingerprintText(set.active(s.Choice()))
}

// FileIDs returns the fingerprints of the secrets that the node would have after a restart.
func (s *Secret) FileIDs() (ids []string) {
	set, _ := s.reload()
	for _, secret := range set.inFiles {
		ids = append(ids, fingerprintText(secret))
	}
	return ids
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
	return hex.EncodeToString(keysFingerprint(view))
}

// keysFingerprint prefers the current secret, since re-encryption leaves the counter as it is.
func keysFingerprint(view Reader) []byte {
	stored := keyList.Edit(view).Extra()
	if choice := SecretChoiceOf(view); choice.IsSwitched {
		current, _ := hex.DecodeString(choice.Current)
		copy(stored, current)
	}
	return stored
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

func (k *sealedKey) value() settinglist.Sealed {
	ciphertext, _ := base64.StdEncoding.DecodeString(k.Sealed) // the decryption detects damage
	name := k.Name
	replacement := func() string {
		return suggest.Command("eider key rotate %v", name) + "  # then update its clients and secondaries"
	}

	return settinglist.Sealed{Label: "TSIG key " + name, AdditionalData: k.sealContext(), Ciphertext: ciphertext, Replacement: replacement}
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
	sealed := k.value()
	text, err := s.Open(sealed.AdditionalData, sealed.Ciphertext)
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

// Derive returns a key of 32 bytes for another purpose than encrypting TSIG keys (HKDF, RFC 5869).
// All nodes with the same secret file get the same key, and it reveals neither the secret nor keys
// for other purposes. It follows the secret in use (Fingerprint) at once. An error wraps
// ErrNoSecret.
func (s *Secret) Derive(purpose string) ([]byte, error) {
	set, err := s.reload()
	if err != nil {
		return nil, err
	}
	choice := s.Choice()
	if choice.IsSwitched && set.known.find(choice.Current) == nil { // a previous secret may have been stolen
		return nil, s.missingSecretError(choice.Current)
	}
	return hkdf.Key(sha256.New, set.active(choice), nil, purpose, sha256.Size)
}

// DeriveAll is like Derive for each secret that the node has or remembers, unless the cluster has retired it.
// hasSecret is also true if there are only retired ones, or a file that the node cannot use.
func (s *Secret) DeriveAll(purpose string) (keys [][]byte, hasSecret bool) {
	set, err := s.reload()
	if err != nil {
		return nil, s.path != "" && !errors.Is(err, fs.ErrNotExist)
	}

	retired := s.Choice().Retired
	for _, secret := range set.known {
		key, err := hkdf.Key(sha256.New, secret, nil, purpose, sha256.Size)
		if err == nil && !slices.Contains(retired, fingerprintText(secret)) {
			keys = append(keys, key)
		}
	}
	return keys, true
}
