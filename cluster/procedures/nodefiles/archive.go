package nodefiles

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/config"
)

// maxEntries is the maximum number of files and directories in an archive.
const maxEntries = 256

// archivedCAKey is the name of the CA key in the archive of an invitation.
var archivedCAKey = filepath.Join(localCAKeyDir, config.CAKeyName)

// WriteArchive writes a tar archive. The configuration comes last, so that it exists only if all others do.
func (f *Files) WriteArchive(w io.Writer) error {
	files := slices.Clone(f.others)
	if f.caKey != nil {
		files = append(files, file{archivedCAKey, f.caKey, privateMode})
	}

	out := tar.NewWriter(w)
	now := time.Now().Truncate(time.Second) // running nodes detect new files by their modification time
	directories := map[string]bool{".": true}
	for _, e := range append(files, file{config.FileName, f.ConfigText, publicMode}) {
		name := filepath.ToSlash(e.path)
		if dir := path.Dir(name); !directories[dir] {
			directories[dir] = true
			if err := out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: dir + "/", Mode: 0o700, ModTime: now}); err != nil {
				return err
			}
		}

		err := out.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: int64(e.mode), Size: int64(len(e.text)), ModTime: now})
		if err != nil {
			return err
		}
		if _, err := out.Write(e.text); err != nil {
			return err
		}
	}
	return out.Close()
}

// ReadArchive reads the result of WriteArchive. It accepts only the complete files of one node.
func ReadArchive(r io.Reader) (*Files, error) {
	f := new(Files)
	err := f.readEntries(tar.NewReader(r))
	if err != nil {
		return nil, err
	}

	if f.ConfigText == nil {
		return nil, errors.New("it has no " + config.FileName)
	}
	if f.Config, err = config.Parse(f.ConfigText, config.FileName); err != nil {
		return nil, err
	}
	if f.Node, err = f.Config.Node(NodeID(f.Config, func(path string) bool { return f.text(path) != nil })); err != nil {
		return nil, errors.New("it must have the key of exactly one node or, without \"tls\", a node with the name of this host")
	}

	references := f.references()
	for _, r := range references {
		if r.isRequired && r.path != "" && !slices.ContainsFunc(f.others, r.covers) {
			return nil, fmt.Errorf("it lacks %q (%s)", r.path, r.key)
		}
	}

	for _, e := range f.others {
		if !slices.ContainsFunc(references, func(r reference) bool { return r.covers(e) }) {
			return nil, fmt.Errorf("node %s does not use %q", f.Node.ID, e.path)
		}
	}
	return f, nil
}

// readEntries adds the regular files of an archive to f. It does not parse the configuration.
func (f *Files) readEntries(in *tar.Reader) error {
	for range maxEntries {
		header, err := in.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case header.Typeflag == tar.TypeDir:
			continue
		case header.Typeflag != tar.TypeReg || !filepath.IsLocal(header.Name):
			return fmt.Errorf("%q is not a regular file within the directory", header.Name)
		}

		text, err := readLimited(in, header.Name)
		if err != nil {
			return err
		}
		switch name := filepath.Clean(header.Name); name {
		case config.FileName:
			f.ConfigText = text
		case archivedCAKey:
			f.caKey = text
		default:
			f.add(name, text, header.FileInfo().Mode().Perm())
		}
	}
	return fmt.Errorf("it has more than %d entries", maxEntries)
}
