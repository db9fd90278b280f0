package clustercmd

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/suggest"
)

// maxNodeFile is the maximum size of a certificate or configuration file, in bytes.
const maxNodeFile = config.MaxFile

func exportNodeFiles(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 1, 2, "ID and a DIR"); err != nil {
		return err
	}
	from := c.String(option.Config)
	if from == "" {
		from = option.DefaultConfig
	}
	conf, err := config.Load(from)
	if err != nil {
		return err
	}
	node, err := conf.Node(c.Args().First())
	if err != nil {
		return fmt.Errorf("%s: %w", from, err)
	}
	files, err := readNodeFiles(filepath.Dir(from), conf, node)
	if err != nil {
		return err
	}
	if files[0].text, err = readNodeFile(from); err != nil {
		return err
	}
	if dir := c.Args().Get(1); dir != "" {
		return writeNodeFiles(dir, files)
	}
	if output.IsTerminal(output.Unescaped(c.App.Writer)) {
		return cmdline.Errorf(c, "refusing to write an archive to a terminal; name a DIR, or use a pipe: %s",
			suggest.Command("eider cluster files %v | tar -tf -", node.ID))
	}
	return writeArchive(output.Unescaped(c.App.Writer), files)
}

// nodeFile is a file that a node needs; path is relative to the directory of its configuration.
type nodeFile struct {
	path string
	text []byte
	mode fs.FileMode
}

// readNodeFiles reads the files in dir that the configuration of node refers to. The first result
// is the configuration itself, without its text.
func readNodeFiles(dir string, conf *config.Config, node config.Node) ([]nodeFile, error) {
	files := []nodeFile{{path: config.FileName, mode: 0o644}}
	for _, f := range []struct {
		key, path string
		needed    bool
	}{
		{"tls.ca_file", conf.CAFile, true},
		{"cert_file", node.CertFile, true},
		{"key_file", node.KeyFile, true},
		{"secret_file", conf.SecretFile, true},
		{"openid.secret_file", conf.OpenID.SecretFile, false},
		{"primary_ca_file", conf.PrimaryCAFile, false}, // the remaining files may be created on the node, for example by an ACME client
		{"query_cert_file", node.QueryCert, false},
		{"query_key_file", node.QueryKey, false},
		{"http_cert_file", node.HTTPCert, false},
		{"http_key_file", node.HTTPKey, false},
	} {
		if f.path == "" || slices.ContainsFunc(files, func(other nodeFile) bool { return other.path == filepath.ToSlash(f.path) }) {
			continue
		}
		if !filepath.IsLocal(f.path) {
			if f.needed {
				return nil, fmt.Errorf("%s is %s, which is outside the directory of the configuration: copy the files to the node yourself",
					f.key, f.path)
			}
			continue
		}
		at := filepath.Join(dir, f.path)
		text, err := readNodeFile(at)
		switch {
		case errors.Is(err, fs.ErrNotExist) && !f.needed:
			continue
		case errors.Is(err, fs.ErrNotExist) && f.path == node.CertFile:
			return nil, fmt.Errorf("%w; issue it there: %s", err, suggest.Command("eider certificate node %v --force", node.ID))
		case err != nil:
			return nil, err
		}
		info, err := os.Stat(at)
		if err != nil {
			return nil, err
		}
		files = append(files, nodeFile{filepath.ToSlash(f.path), text, info.Mode().Perm()})
	}
	return files, nil
}

func readNodeFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxNodeFile+1))
	if err == nil && len(text) > maxNodeFile {
		err = fmt.Errorf("%s is larger than %d bytes", name, maxNodeFile)
	}
	return text, err
}

// writeNodeFiles writes files to dir. The configuration comes last, so that it exists only if all
// others do.
func writeNodeFiles(dir string, files []nodeFile) error {
	for _, f := range append(slices.Clone(files[1:]), files[0]) {
		to := filepath.Join(dir, filepath.FromSlash(f.path))
		if err := newfile.MkdirAll(filepath.Dir(to), 0o700); err != nil {
			return err
		}
		if err := newfile.Replace(to, f.mode, func(w io.Writer) error { _, err := w.Write(f.text); return err }); err != nil {
			return err
		}
	}
	return nil
}

// writeArchive writes files as a tar archive, the configuration last.
func writeArchive(w io.Writer, files []nodeFile) error {
	out := tar.NewWriter(w)
	now := time.Now().Truncate(time.Second) // running nodes detect new files by their modification time
	directories := map[string]bool{".": true}
	for _, f := range append(slices.Clone(files[1:]), files[0]) {
		if dir := path.Dir(f.path); !directories[dir] {
			directories[dir] = true
			if err := out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: dir + "/", Mode: 0o700, ModTime: now}); err != nil {
				return err
			}
		}
		err := out.WriteHeader(&tar.Header{
			Typeflag: tar.TypeReg,
			Name:     f.path,
			Mode:     int64(f.mode),
			Size:     int64(len(f.text)),
			ModTime:  now,
		})
		if err != nil {
			return err
		}
		if _, err := out.Write(f.text); err != nil {
			return err
		}
	}
	return out.Close()
}
