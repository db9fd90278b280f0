package access

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/settinglist"
)

// secretList is a list of secrets without duplicates.
type secretList [][]byte

func (l secretList) with(secret []byte) secretList {
	if slices.ContainsFunc(l, func(other []byte) bool { return bytes.Equal(other, secret) }) {
		return l
	}
	return append(slices.Clip(l), secret)
}

// find returns the secret with a fingerprint, or nil.
func (l secretList) find(id string) []byte {
	for _, secret := range l {
		if fingerprintText(secret) == id {
			return secret
		}
	}
	return nil
}

// startingWith returns the list with one secret moved to the front, if it has that secret.
func (l secretList) startingWith(id string) secretList {
	first := l.find(id)
	if first == nil {
		return l
	}

	ordered := secretList{first}
	for _, secret := range l {
		ordered = ordered.with(secret)
	}
	return ordered
}

// indexFor returns the index of the secret that decrypts a value, or -1.
func (l secretList) indexFor(s settinglist.Sealed) int {
	return slices.IndexFunc(l, func(secret []byte) bool { return opens(secret, s) })
}

// secretSet has the secrets of a node. It is immutable.
type secretSet struct {
	inFiles secretList // in the order of SecretFiles, but the current one of ReadSecretRecord comes first
	known   secretList // inFiles, followed by former contents of the files, the latest first
}

// active returns the secret that Secret.Fingerprint identifies. The set must not be empty.
func (set secretSet) active(choice SecretChoice) []byte {
	if current := set.known.find(choice.Current); choice.IsSwitched && current != nil {
		return current
	}
	return set.known[0]
}

// read returns the secrets, at least one. It reads the files only if there is none.
func (s *Secret) read() (secretSet, error) {
	s.mu.Lock()
	set := s.set
	s.mu.Unlock()
	if set.known == nil {
		return s.reload()
	}
	return set, nil
}

// reload is like read, but also reads the files that have changed.
func (s *Secret) reload() (secretSet, error) {
	set, err := s.load(false)
	if set.known == nil {
		return set, err
	}
	return set, nil // a file may be incomplete while it is copied; the next call reads it again
}

// readAsAtStart returns the secrets, and the first error that a file would cause after a restart.
func (s *Secret) readAsAtStart() (secretSet, error) { return s.load(true) }

func (s *Secret) load(rereadsUnchanged bool) (set secretSet, firstErr error) {
	if s.path == "" {
		return set, fmt.Errorf("%w: \"secret_file\" is missing in the config; add it, for example \"secret.key\"", ErrNoSecret)
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	files := map[string]secretFile{}
	for _, path := range s.listing.secretFiles(s.path) {
		file, err := s.files[path].refreshed(path, rereadsUnchanged)
		if err != nil {
			firstErr = cmp.Or(firstErr, fmt.Errorf("%w: %w", ErrNoSecret, err))
			continue
		}
		files[path] = file
		set.inFiles = set.inFiles.with(file.secret)
	}

	if len(set.inFiles) > 1 {
		set.inFiles = set.inFiles.startingWith(ReadSecretRecord(s.path).Current)
	}

	set.known = set.inFiles
	for _, secret := range s.set.known {
		set.known = set.known.with(secret)
	}

	s.set = set
	s.files = files
	return set, firstErr
}

// timestampStep is the coarsest resolution of the times of files. Two changes within it may get the same one.
const timestampStep = 2 * time.Second

// secretListing remembers SecretFiles while their directory is unchanged, since that may have many other files.
type secretListing struct {
	dir       os.FileInfo
	changedAt time.Time // when dir was first seen
	listedAt  time.Time
	files     []string
}

func (l *secretListing) secretFiles(path string) []string {
	// rsync and tar restore the modification time. Sys also has that of the last status change.
	dir, err := os.Stat(filepath.Dir(path))
	if err != nil || l.dir == nil || !reflect.DeepEqual(dir.Sys(), l.dir.Sys()) {
		l.dir = dir
		l.changedAt = time.Now()
	}

	if l.listedAt.Sub(l.changedAt) < timestampStep {
		l.listedAt = time.Now()
		l.files = SecretFiles(path)
	}
	return l.files
}

// secretFile is a file at the time when it was read. It is zero before that.
type secretFile struct {
	info   os.FileInfo
	secret []byte
}

// refreshed returns the current state of the file.
func (f secretFile) refreshed(path string, rereadsUnchanged bool) (secretFile, error) {
	info, err := os.Stat(path)
	isSame := err == nil && os.SameFile(info, f.info)
	isUnchanged := isSame && info.ModTime().Equal(f.info.ModTime()) && info.Size() == f.info.Size()
	isPipe := f.info != nil && !f.info.Mode().IsRegular()
	switch {
	case isPipe && (isSame || err != nil): // it delivers its content only once
		return f, nil
	case err != nil:
		return f, err
	case isUnchanged && info.Mode() == f.info.Mode() && !rereadsUnchanged:
		return f, nil
	}
	if err := checkPrivate(path, info); err != nil {
		return f, err
	}
	secret, err := parseSecret(path)
	return secretFile{info, secret}, err
}

// secretIDLength is the number of hexadecimal digits in the Fingerprint of a secret.
const secretIDLength = 16

// IsSecretFile reports whether name is the secret_file at path, or a further secret next to it. Such
// a file has the same name, followed by a dot and its Fingerprint.
func IsSecretFile(path, name string) bool {
	if name == path {
		return true
	}

	id, ok := strings.CutPrefix(name, path+".")
	return ok && len(id) == secretIDLength && strings.Trim(id, "0123456789abcdef") == ""
}

// SecretFiles returns the files with the secrets of a host: path, and the further ones in the order
// of their names. It omits path only if that file is missing and others exist.
func SecretFiles(path string) (files []string) {
	dir, base := filepath.Split(path)
	entries, _ := os.ReadDir(filepath.Dir(path)) // path may be readable although its directory is not
	for _, e := range entries {
		if e.Name() != base && IsSecretFile(base, e.Name()) {
			files = append(files, dir+e.Name())
		}
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) && files != nil {
		return files
	}
	return append([]string{path}, files...)
}
