package setupcmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/cluster/node"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

const (
	// copyMarker is a file in a data directory whose content is an incomplete copy.
	copyMarker = "incomplete-copy"
	// originFile is a file next to the configuration with the datadir.Identity.StartMark of the original,
	// and the last index of its log.
	originFile = ".copied-from"
	// retiredSuffix is appended to the name of the original: see retire.
	retiredSuffix = ".taken-over"
)

// takeover is a stopped single node whose data the first node of a cluster gets.
type takeover struct {
	dir        string
	identity   datadir.Identity
	secretFile string
	hasConfig  bool // its configuration was found
}

// findTakeover accepts a data directory, or the directory in which the node ran. If secretFile is empty, it
// looks for the secret where the configuration of the node names it, and then in the data directory.
func findTakeover(dir, secretFile string) (*takeover, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}

	inner := filepath.Join(dir, config.DataDirParent)
	candidates := []string{dir, inner, dir + retiredSuffix, inner + retiredSuffix}
	configured := "" // the secret_file of the configuration, if one is found
	hasConfig := false

	for _, home := range []string{dir, filepath.Dir(dir), filepath.Dir(filepath.Dir(dir))} { // the default is eider-data/ID
		conf, err := config.Load(filepath.Join(home, config.FileName))
		if err != nil || len(conf.Nodes) != 1 {
			continue
		}
		if data := nodefiles.Resolve(home, conf.Nodes[0].DataDir); dir == home || dir == data || dir == filepath.Dir(data) {
			candidates = append(candidates, data)
			configured = nodefiles.Resolve(home, conf.SecretFile)
			hasConfig = true
			break
		}
	}

	for _, candidate := range candidates {
		identity, err := readIdentity(candidate)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			return nil, fmt.Errorf("%s: %w", candidate, err)
		case identity.RaftDir != "":
			return nil, fmt.Errorf("the log is in %s; move it to %s, and run the node once without raft_dir", identity.RaftDir, candidate)
		}

		own := slices.DeleteFunc([]string{configured, filepath.Join(candidate, config.SecretFileName)}, func(path string) bool {
			return !cmdline.IsFile(access.SecretFiles(path)[0])
		})
		switch {
		case secretFile != "":
			return &takeover{candidate, identity, secretFile, hasConfig}, checkSameSecret(secretFile, own)
		case len(own) > 0:
			return &takeover{candidate, identity, own[0], hasConfig}, nil
		}
		return nil, fmt.Errorf("%s has no %s; name the secret_file of the node with --secret; "+
			"only if it never had one, create one with `eider key init-secret`", candidate, config.SecretFileName)
	}
	return nil, fmt.Errorf("%s is not the data directory of a node: it has no %s", dir, datadir.IdentityFile)
}

// checkSameSecret returns an error if the node has secret files, and the named one shares no secret with them.
func checkSameSecret(named string, own []string) error {
	var ownIDs []string
	for _, path := range own {
		ownIDs = append(ownIDs, secretIDs(path)...)
	}

	namedIDs := secretIDs(named)
	isOwn := func(id string) bool { return slices.Contains(ownIDs, id) }
	if len(ownIDs) == 0 || len(namedIDs) == 0 || slices.ContainsFunc(namedIDs, isOwn) {
		return nil
	}
	return fmt.Errorf("%s differs from the secret of the node in %s, so its keys would be unusable; "+
		"omit --secret or, if the node did not use that file, move it away", named, own[0])
}

// isCopiedTo reports whether dir has a copy of this node's data, even if that has changed since.
func (t *takeover) isCopiedTo(dir string) bool {
	identity, err := readIdentity(dir)
	return err == nil && identity.Incarnation == t.identity.Incarnation
}

// copyTo gives the host a copy of the data, with the ID and address of its node.
func (t *takeover) copyTo(h *host, f *nodefiles.Files) error {
	checkpoint, err := node.CheckpointIn(t.dir)
	if err != nil {
		return fmt.Errorf("--from: %w; the node must be stopped", err)
	}
	if err := consensus.CheckOnlyNode(t.dir, checkpoint); err != nil {
		return fmt.Errorf("--from: %w", err)
	}

	disk, err := consensus.InspectDisk(t.dir, datadir.LogDir(t.dir), checkpoint)
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}

	to := h.dataDir(f)
	marker := filepath.Join(to, copyMarker)
	copied, err := readIdentity(to)
	isCurrent := err == nil && copied.StartMark == t.identity.StartMark // neither has run since the copy
	switch {
	case cmdline.FileExists(marker), !hasNodeFiles(to):
		if err := h.makeDir(to); err != nil {
			return err
		}
		if err := t.copyFiles(to, marker); err != nil {
			return fmt.Errorf("copy %s to %s: %w", t.dir, to, err)
		}
	case !isCurrent:
		return fmt.Errorf("%s already has the data of a node; move it away (keep its subdirectory backups), and repeat the command", to)
	}

	if err := h.makeDir(h.dir); err != nil {
		return err
	}
	if err := replaceFile(h.resolve(originFile), fmt.Appendln(nil, t.identity.StartMark, disk.LastIndex)); err != nil {
		return err
	}
	return consensus.RenameDisk(to, checkpoint, f.Config.Cluster, f.Node.ID, f.Node.RaftLoc)
}

// checkUnchanged returns an error if users have changed the original since the host got its copy. If the
// original has run without a known change, it warns: the checkpoint of a killed node lacks the last ones.
func (t *takeover) checkUnchanged(h *host) error {
	var mark string
	var copiedUpTo uint64
	origin, _ := os.ReadFile(h.resolve(originFile)) // earlier releases wrote none
	_, errOrigin := fmt.Sscan(string(origin), &mark, &copiedUpTo)
	if mark == t.identity.StartMark.String() {
		return nil
	}

	lastChange, err := node.LastUserChangeIn(t.dir)
	if errOrigin == nil && err == nil && lastChange > copiedUpTo {
		return fmt.Errorf("the node in %s has changed since it was copied, so this host lacks its later changes; to keep the copy, "+
			"omit --from; to copy again, stop this host's node, and move %s and its data away (keep the backups)", t.dir, h.dir)
	}
	output.Warning(h.c, "this host keeps the copy from its first set-up; if the original has changed since, these changes are missing")
	return nil
}

// copyFiles copies the data directory without its secrets and backups. The marker exists until the copy is complete.
func (t *takeover) copyFiles(to, marker string) error {
	if err := replaceFile(marker, nil); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(to, raftlog.SegmentsDir)); err != nil { // of an earlier attempt
		return err
	}

	source := os.DirFS(t.dir)
	err := fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		target := filepath.Join(to, name)
		if err := nodefiles.CheckLinks(target); err != nil { // the directory belongs to the service
			return err
		}
		switch {
		case err != nil || name == "." || access.IsSecretFile(config.SecretFileName, name):
			return err
		case nodefiles.SameFile(filepath.Join(t.dir, name), to), name == "lost+found":
			return fs.SkipDir
		case name == config.DefaultBackupDir && entry.IsDir(): // the renamed node would never delete these copies
			return fs.SkipDir
		case entry.IsDir():
			return atomicfile.MkdirAll(target, 0o700)
		case entry.Type()&fs.ModeSymlink != 0:
			return fmt.Errorf("%s is a symbolic link; replace it by its target", name)
		case !entry.Type().IsRegular(): // the admin socket
			return nil
		}

		in, err := source.Open(name)
		if err != nil {
			return err
		}
		defer in.Close()
		defer atomicfile.ChownLike(target, to)
		return atomicfile.Replace(target, 0o600, func(w io.Writer) error { _, err := io.Copy(w, in); return err })
	})
	if err != nil {
		return err
	}
	return errors.Join(os.Remove(marker), atomicfile.SyncDir(to))
}

// retire tells the user what becomes of the original. On a host of the service, it renames an original with
// the default name, since commands prefer that directory to the service.
func (t *takeover) retire(h *host) {
	if nodefiles.SameFile(t.dir, h.dataDir(h.current)) {
		return
	}
	if t.hasConfig || filepath.Dir(t.secretFile) != t.dir { // only a configuration can put the secret elsewhere
		output.Warning(h.c, "the configuration of the old node was not copied; set keys such as query_acl again with `eider config set`")
	}
	if h.service != nil && filepath.Base(t.dir) == config.DataDirParent && os.Rename(t.dir, t.dir+retiredSuffix) == nil {
		t.dir += retiredSuffix
	}
	output.Notice(h.c, "this host has a copy of the data; the original is in %s: do not start it again", t.dir)
}
