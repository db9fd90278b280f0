package setupcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/cluster/node"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/suggest"
)

// host is the place of the files: the directories of the service, or --dir.
type host struct {
	c         *cli.Context
	dir       string           // of the configuration
	backupDir string           // for a new configuration
	service   *service         // nil with --dir
	current   *nodefiles.Files // its configuration; nil if it has no valid one
}

// openHost reads the state of the host, and changes nothing.
func openHost(c *cli.Context) (_ *host, err error) {
	h := &host{c: c, dir: c.String("dir"), backupDir: "backups"}
	if h.dir == "" {
		h.dir = installed.ConfigDir()
		h.backupDir = installed.BackupDir()
		if h.service, err = findService(); err != nil {
			return nil, err
		}
	}

	text, err := os.ReadFile(h.configPath())
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	if err != nil {
		return nil, err
	}

	conf, err := config.Parse(text, h.configPath())
	if err != nil && c.Bool("replace-config") {
		return h, nil
	}
	if err != nil {
		return nil, fmt.Errorf("%w\ncorrect the file, or add --replace-config", err)
	}

	id := nodefiles.NodeID(conf, func(path string) bool { return cmdline.FileExists(h.resolve(path)) })
	if id == "" && h.service != nil { // its key is lost
		identity, _ := readIdentity(installed.DataDir())
		id = identity.ID
	}
	if id == "" {
		return nil, fmt.Errorf("%s lists several nodes, and does not belong to one of them; choose another --dir, or move it away",
			h.configPath())
	}

	h.current, err = nodefiles.Parse(text, h.configPath(), id)
	return h, err
}

func (h *host) resolve(path string) string { return nodefiles.Resolve(h.dir, path) }

// configPath returns the path of the configuration file, which may not exist.
func (h *host) configPath() string { return h.resolve(config.FileName) }

// keepsConfig reports whether an installation leaves the existing configuration in place.
func (h *host) keepsConfig() bool { return h.current != nil && !h.c.Bool("replace-config") }

// effective returns the configuration that the host has after the installation of f.
func (h *host) effective(f *nodefiles.Files) *nodefiles.Files {
	if h.keepsConfig() {
		return h.current
	}
	return f
}

// dataDir returns the data directory that the node has after the installation of f.
func (h *host) dataDir(f *nodefiles.Files) string {
	if h.service != nil {
		return installed.DataDir()
	}
	return h.resolve(h.effective(f).Node.DataDir)
}

func readIdentity(dataDir string) (datadir.Identity, error) {
	return datadir.ReadIdentity(filepath.Join(dataDir, datadir.IdentityFile))
}

// hasData reports whether a data directory is, or may have been, that of a member.
func hasData(dataDir string) bool {
	if identity, err := readIdentity(dataDir); err == nil {
		return identity.Admitted || identity.NeedsAdmission || len(identity.Nodes) > 0
	}
	return hasNodeFiles(dataDir)
}

func hasNodeFiles(dataDir string) bool {
	return slices.ContainsFunc([]string{datadir.IdentityFile, "store.db", raftlog.File, copyMarker}, func(name string) bool {
		return cmdline.FileExists(filepath.Join(dataDir, name))
	})
}

// checkOwner returns an error if the configuration or the data of the host belongs to another node.
func (h *host) checkOwner(f *nodefiles.Files) error {
	dataDir := h.dataDir(cmp.Or(h.current, f))
	switch identity, err := readIdentity(dataDir); {
	case err != nil: // the node repairs a damaged one
	case identity.Removed:
		return fmt.Errorf("%s has the data of a removed node; move it away (keep its subdirectory backups), and repeat the command",
			dataDir)
	case identity.ID != f.Node.ID || identity.Name != f.Config.Cluster:
		return fmt.Errorf("%s has the data of node %s of cluster %q, but the command is for node %s of cluster %q; "+
			"run it on the right host, or stop that node and move the directory away (keep its subdirectory backups)",
			dataDir, identity.ID, identity.Name, f.Node.ID, f.Config.Cluster)
	}

	if old := h.current; h.keepsConfig() && (old.Node.ID != f.Node.ID || old.Config.Cluster != f.Config.Cluster) {
		return h.otherConfigError()
	}
	return nil
}

// checkSameCluster returns an error if the host has the data of another cluster than that of an invitation.
func (h *host) checkSameCluster(f *nodefiles.Files, inviting invitation.Cluster) error {
	dataDir := h.dataDir(cmp.Or(h.current, f))
	identity, err := readIdentity(dataDir)
	if err != nil || !identity.Admitted { // its cluster ID is provisional
		return nil //nolint:nilerr // the node repairs a damaged identity
	}

	own := invitation.Cluster{ID: identity.Cluster.String(), Epoch: identity.Epoch, Founding: h.founding(dataDir)}
	if !own.Differs(inviting) {
		return nil
	}
	return fmt.Errorf("%s has the data of another cluster than the one that has made the invitation, so nothing was changed; "+
		"get a token from a member of this host's cluster or, to give up its data, stop the node, "+
		"and move that directory and %s away (keep the backups)",
		dataDir, h.dir)
}

// founding returns the consensus.Members.Founding of the data of this host, or "" if it is unknown.
func (h *host) founding(dataDir string) string {
	if h.current == nil || !h.isRunning() {
		return node.FoundingIn(dataDir)
	}

	ctx, cancel := context.WithTimeout(h.c.Context, leaderPatience)
	defer cancel()
	own := h.connect()
	defer own.Close()
	members, _ := own.Members(ctx)
	return members.Founding
}

// checkSamePlace returns an error if the host keeps a configuration with another address or role.
func (h *host) checkSamePlace(f *nodefiles.Files) error {
	if kept := h.effective(f).Node; kept.RaftLoc != f.Node.RaftLoc || kept.Witness != f.Node.Witness {
		return h.otherConfigError()
	}
	return nil
}

func (h *host) otherConfigError() error {
	return fmt.Errorf("%s exists, and differs: it describes node %s of cluster %q at %s; to replace it, add --replace-config",
		h.configPath(), h.current.Node.ID, h.current.Config.Cluster, h.current.Node.RaftLoc)
}

// differingKeys returns the keys in which the configuration of f differs from another one.
func differingKeys(other *config.Config, f *nodefiles.Files) []string {
	var keys []string
	for _, d := range config.Differences(other, f.Config, f.Node.ID) {
		keys = append(keys, d.Key)
	}

	isSame := func(a, b config.Node) bool { return a.ID == b.ID && (a.ID == f.Node.ID || a.RaftLoc == b.RaftLoc) }
	if !slices.EqualFunc(other.Nodes, f.Config.Nodes, isSame) { // the keys of its own node are listed above
		keys = append(keys, "nodes")
	}
	return keys
}

// reportDifferences names the keys in which the configuration that the host keeps differs from the new one.
func (h *host) reportDifferences(f *nodefiles.Files) {
	if keys := differingKeys(h.effective(f).Config, f); keys != nil {
		output.Notice(h.c, "kept %s, which differs from the new configuration in %s; --replace-config replaces it",
			h.configPath(), strings.Join(keys, ", "))
	}
}

// makeDir creates a directory for the node.
func (h *host) makeDir(dir string) error {
	if err := atomicfile.MkdirAll(filepath.Dir(filepath.Clean(dir)), 0o755); err != nil { // some systems lack /var/backups
		return err
	}
	if err := atomicfile.MkdirAll(dir, 0o750); err != nil || h.service == nil {
		return err
	}
	if dir == h.dir { // the service only reads its configuration
		return os.Chown(dir, 0, h.service.gid)
	}
	return os.Chown(dir, h.service.uid, h.service.gid)
}

// install writes the files. Afterwards, h.current is the configuration of the node.
func (h *host) install(f *nodefiles.Files) error {
	next := h.effective(f)
	if h.keepsConfig() {
		if err := f.KeepConfig(h.dir, h.current); err != nil {
			return fmt.Errorf("%w; correct %s, or add --replace-config", err, h.configPath())
		}
	}
	if err := f.Check(h.dir); err != nil {
		return err
	}

	if err := h.makeDir(h.dir); err != nil {
		return err
	}
	if next.Config.Backup.Dir == h.backupDir { // the service cannot create it
		if err := h.makeDir(h.resolve(h.backupDir)); err != nil {
			return err
		}
	}

	if old, err := os.ReadFile(h.configPath()); err == nil && !bytes.Equal(old, f.ConfigText) {
		if err := replaceFile(h.configPath()+".old", old); err != nil {
			return err
		}
		output.Notice(h.c, "the previous configuration is in %s.old", h.configPath())
	}

	var lost []string
	if h.current != nil {
		h.reportChanges(next)
		lost = h.lostAddresses(f, next.Node)
	}
	if err := h.saveReplacedFiles(f); err != nil {
		return err
	}

	h.current = next
	if err := f.Install(h.dir); err != nil || lost == nil {
		return err
	}
	if f.HasCAKey() {
		return next.Reissue(h.dir)
	}

	output.Warning(h.c, "the certificate of the node lacks %s, so clients that verify this address reject it; "+
		"if this host has the CA key, run `%s`",
		strings.Join(lost, " and "), h.command(suggest.Command("eider certificate node %v --force", next.Node.ID)))
	return nil
}

// saveReplacedFiles keeps copies of the files that f replaces, and that its source may not have.
func (h *host) saveReplacedFiles(f *nodefiles.Files) error {
	paths := f.OwnFilesOf(h.dir)
	if f.ReplacesAllCAs(h.dir) {
		output.Warning(h.c, "the new files share no CA with this host; members without the new CA will reject the node")
		paths = append(paths, f.Config.CAFile)
	}

	for _, path := range paths {
		old, err := os.ReadFile(h.resolve(path))
		if err != nil {
			return err
		}
		if err := replaceFile(h.resolve(path)+".old", old); err != nil {
			return err
		}
		output.Notice(h.c, "replaced %s; the previous file is in %[1]s.old", h.resolve(path))
	}
	return nil
}

// lostAddresses returns the addresses of the node that its certificate lacks after the installation of f, if
// the current one has them or they are new. An inviting host knows only the address of the cluster port.
func (h *host) lostAddresses(f *nodefiles.Files, next config.Node) (lost []string) {
	current, err := pki.ReadCertificates(h.resolve(h.current.Node.CertFile))
	if err != nil {
		return nil
	}

	for _, address := range nodefiles.CertificateHosts(next) {
		hasMoved := next.RaftLoc != h.current.Node.RaftLoc
		isNeeded := hasMoved || current[0].VerifyHostname(address) == nil
		if isNeeded && cmp.Or(f.Certificate(), current[0]).VerifyHostname(address) != nil {
			lost = append(lost, address)
		}
	}
	return lost
}

// reportChanges names the keys of the current configuration that the next one changes.
func (h *host) reportChanges(next *nodefiles.Files) {
	if keys := differingKeys(h.current.Config, next); keys != nil && h.current.Node.ID == next.Node.ID {
		output.Notice(h.c, "the new configuration changes or removes %s", strings.Join(keys, ", "))
	}

	effect := ""
	switch was, is := h.current.Config.Backup.Dir, next.Config.Backup.Dir; {
	case was == is, was == config.BackupOff:
	case is == config.BackupOff:
		effect = "turns backups off"
	case is == "":
		effect = "moves backups into the data directory"
	}
	if effect != "" {
		output.Warning(h.c, "the new configuration %s; to prevent that, copy \"backup\" from the previous one, and run `%s`",
			effect, h.command("eider config reload"))
	}
}

// command returns a command line for the node of this host.
func (h *host) command(line string) string {
	if h.service != nil {
		return "sudo " + line
	}
	return "(" + suggest.Command("cd %v", h.dir) + " && " + line + ")"
}

const (
	// earliestYear detects a clock that was never set. A CA of that time would expire early.
	earliestYear = 2026
	// maxClockOffset is the tolerance of TSIG.
	maxClockOffset    = 5 * time.Minute
	warnedClockOffset = 10 * time.Second
)

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func checkOwnClock(c *cli.Context) error {
	now := time.Now()
	if now.Year() < earliestYear {
		return fmt.Errorf("the clock of this host shows %s; set it, and repeat the command", formatTime(now))
	}
	if isClockUnsynchronized() {
		output.Warning(c, "the clock of this host (%s) is not synchronized; run a time service such as chrony", formatTime(now))
	}
	return nil
}

func checkClockOffset(c *cli.Context, offset time.Duration) error {
	text := fmt.Sprintf("the clocks of this host (%s) and of the inviting node differ by %v; synchronize them",
		formatTime(time.Now()), offset.Abs().Round(time.Second))
	if offset.Abs() > maxClockOffset {
		return fmt.Errorf("%s, and repeat the command", text)
	}
	if offset.Abs() > warnedClockOffset {
		output.Warning(c, "%s", text)
	}
	return nil
}
