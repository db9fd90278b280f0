package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/eider-dns/eider/cluster/consensus/internal/nosync"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/disk"
)

const (
	// FoundingPermit is an empty file in the data directory. It lets a node with "bootstrap": false
	// found a cluster, once.
	FoundingPermit = "new-cluster"
	// InvitedFile contains the certificates of invitations that the cluster has not recorded yet.
	InvitedFile = "invited-certificates.json"
	// IdentityFile is the name of the identity in the data directory.
	IdentityFile    = "identity.json"
	maxIdentityFile = 64 << 10
)

// ReadIdentity reads an identity and verifies its checksum. If the file does not exist, the error
// is fs.ErrNotExist.
func ReadIdentity(path string) (i Identity, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return i, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxIdentityFile {
		return i, fmt.Errorf("not a regular file of at most %d bytes", maxIdentityFile)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return i, err
	}
	if err := json.Unmarshal(b, &i); err != nil {
		return Identity{}, err
	}
	if i.Checksum != "" && identityChecksum(b) != i.Checksum {
		return Identity{}, errors.New("wrong checksum")
	}
	if i.ID == "" || i.Incarnation == (Token{}) || i.Cluster == (Token{}) {
		return Identity{}, errors.New("missing ID, incarnation or cluster")
	}
	return i, nil
}

// Write atomically replaces the file.
func (i *Identity) Write(path string) error {
	i.Checksum = zeroChecksum
	b, err := json.MarshalIndent(i, "", "  ")
	if err != nil {
		return err
	}
	b = append(b, '\n')
	i.Checksum = identityChecksum(b)
	copy(b[checksumOffset(b):], i.Checksum)
	return writeDurable(path, b)
}

// zeroChecksum is the placeholder while the checksum is computed.
const zeroChecksum = "00000000"

// identityChecksum returns the checksum of an encoded identity, with zeroChecksum in place of the
// checksum. It covers the text, and thus also fields that only other releases know.
func identityChecksum(b []byte) string {
	at := checksumOffset(b)
	if at < 0 {
		return ""
	}
	b = bytes.Clone(b)
	copy(b[at:], zeroChecksum)
	return fmt.Sprintf("%08x", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// checksumOffset returns the offset of the checksum in the text, or -1. It uses the last field with
// this name, since a node ID may also be "sum".
func checksumOffset(b []byte) int {
	const field = `"sum": "`
	at := bytes.LastIndex(b, []byte(field))
	if at < 0 || len(b) < at+len(field)+len(zeroChecksum) {
		return -1
	}
	return at + len(field)
}

// writeDurable atomically replaces a file and preserves its owner. The temporary file has a fixed
// name, so that crashes leave at most one.
func writeDurable(path string, data []byte) error {
	tmp := path + ".tmp"
	files := nosync.Disk()
	f, err := files.OpenFile(tmp, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	err = errors.Join(err, f.Sync(), f.Close()) //chaos:identity-written
	if err == nil {
		atomicfile.ChownLike(tmp, path, filepath.Dir(path))
		err = os.Rename(tmp, path)
	}
	if err != nil {
		os.Remove(tmp)
		return err
	}
	return disk.SyncDir(files, filepath.Dir(path))
}

// LogDir returns the directory of the log that belongs to a data directory, according to its
// identity.json.
func LogDir(dir string) string {
	id, _ := ReadIdentity(filepath.Join(dir, IdentityFile)) // without a readable identity, it is the data directory
	return id.LogDir(dir)
}
