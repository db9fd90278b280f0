package setupcmd

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/usertext"
)

// progressFile lets the command continue after an interruption. It is useless without the token.
const progressFile = ".invitation"

// progress is the content of progressFile: how far this host has got with one invitation.
type progress struct {
	Token     string `json:"token"` // its fingerprint
	Claim     string `json:"claim"` // random text by which the inviting node recognizes this host
	Installed bool   `json:"installed"`
	Replaced  bool   `json:"replaced"`  // with --replace-config
	MustJoin  bool   `json:"must_join"` // false for a member with data, whose peers may need their files first

	Node   string          `json:"node,omitempty"`
	Role   invitation.Role `json:"role,omitempty"`
	Config []byte          `json:"config,omitempty"` // of the invitation, for a later --replace-config
}

// loadProgress returns the saved progress for a token, or else a new one, which is not saved yet.
func (h *host) loadProgress(token invitation.Token) (p progress) {
	text, err := os.ReadFile(h.resolve(progressFile))
	if err != nil || json.Unmarshal(text, &p) != nil || p.Token != token.Fingerprint() {
		return progress{Token: token.Fingerprint(), Claim: rand.Text()}
	}
	return p
}

func (h *host) saveProgress(p progress) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if err := h.makeDir(h.dir); err != nil {
		return err
	}
	return replaceFile(h.resolve(progressFile), text)
}

// replaceFile writes a file in a directory of the service, whose links root must not follow.
func replaceFile(path string, text []byte) error {
	next := path + ".new"
	os.Remove(next) // left by an interruption
	if err := atomicfile.Create(next, text, 0o600); err != nil {
		return err
	}
	return errors.Join(os.Rename(next, path), atomicfile.SyncDir(filepath.Dir(path)))
}

// join installs the files of an invitation.
func join(c *cli.Context) error {
	text := c.String(option.Join)
	if text == "-" {
		line := bufio.NewScanner(usertext.NewReader(c.App.Reader))
		line.Scan()
		text = line.Text()
	}
	token, err := invitation.ParseToken(text)
	if err != nil {
		return fmt.Errorf("--join: %w", err)
	}

	h, err := openHost(c)
	if err != nil {
		return err
	}

	p := h.loadProgress(token)
	inviter := invitation.Client{Token: token, Claim: p.Claim}
	isRepeated := p.Installed && h.current != nil
	switch {
	case !isRepeated:
		err = h.fetchFiles(inviter, &p)
	case c.Bool("replace-config") && !p.Replaced:
		err = h.replaceConfig(&p)
	default:
		output.Notice(c, "this host has already used the token, and keeps its files")
	}
	if err != nil {
		return err
	}

	if inviter.Confirm(c.Context) != nil && !isRepeated {
		output.Warning(c, "the inviting node has not confirmed the end of the invitation; no other host can use it")
	}
	voters, err := h.start(p.MustJoin)
	h.adviseAfterJoin(voters)
	return err
}

// fetchFiles downloads and installs the files of an invitation, and updates and saves p. It claims the
// invitation only after checkInvitation, so that the wrong host does not use it up.
func (h *host) fetchFiles(inviter invitation.Client, p *progress) error {
	preview, err := inviter.Preview(h.c.Context)
	if err != nil {
		return err
	}
	adapted, err := h.checkInvitation(preview)
	if err != nil {
		return err
	}

	p.MustJoin = !hasData(h.dataDir(adapted))
	if err := h.saveProgress(*p); err != nil {
		return err
	}

	archive, err := inviter.Fetch(h.c.Context)
	if err != nil {
		return err
	}
	f, err := nodefiles.ReadArchive(bytes.NewReader(archive))
	if err != nil {
		return fmt.Errorf("the archive of the invitation: %w", err)
	}
	if !bytes.Equal(f.ConfigText, preview.Config) {
		return errors.New("the inviting node has altered the configuration of the invitation; nothing was installed")
	}

	f.ConfigText = adapted.ConfigText
	f.Config = adapted.Config
	f.Node = adapted.Node
	h.keepOwnFiles(f)

	if err := h.installAsMember(f); err != nil {
		return err
	}

	p.Installed = true
	p.Replaced = h.c.Bool("replace-config")
	p.Node = preview.ID
	p.Config = preview.Config
	p.Role = preview.Role
	return h.saveProgress(*p)
}

// keepOwnFiles omits the optional files of an invitation of which the host has its own version.
func (h *host) keepOwnFiles(f *nodefiles.Files) {
	if !h.keepsConfig() {
		return
	}

	for _, path := range f.OwnFilesOf(h.dir) {
		f.Omit(path)
		output.Notice(h.c, "kept %s, which differs from that of the inviting host", h.resolve(path))
	}
}

// replaceConfig installs the configuration of an invitation whose other files the host already has.
func (h *host) replaceConfig(p *progress) error {
	f, err := nodefiles.Parse(p.Config, config.FileName, p.Node)
	switch {
	case err != nil:
		return errors.New("this host has already used the token; to replace its configuration, get a new one with `eider cluster invite`")
	case f.Config.NoBootstrap:
		h.keepRole(f, p.Role)
		err = h.adapt(f)
	default:
		err = h.checkPorts(f)
	}

	if err == nil {
		err = h.install(f)
	}
	if err != nil {
		return err
	}

	p.Replaced = true
	return h.saveProgress(*p)
}

// checkInvitation returns the configuration of an invitation, adapted to this host.
func (h *host) checkInvitation(preview invitation.Preview) (*nodefiles.Files, error) {
	if err := checkClockOffset(h.c, time.Until(preview.Clock)); err != nil {
		return nil, err
	}
	f, err := nodefiles.Parse(preview.Config, config.FileName, preview.ID)
	if err != nil {
		return nil, fmt.Errorf("%w\ninstall the release of the inviting node", err)
	}

	if err := h.checkOwner(f); err != nil {
		return nil, err
	}
	h.keepRole(f, preview.Role)
	isNew := !hasData(h.dataDir(f))
	if !isNew && preview.Role != invitation.Member {
		return nil, h.notNewError(f)
	}
	if err := h.checkSameCluster(f, preview.Cluster); err != nil {
		return nil, err
	}

	moved := h.checkSamePlace(f) // an error that only stops a node without data
	if isNew && moved != nil {
		return nil, moved
	}
	if err := h.checkFindsCluster(f, preview.Role); isNew && err != nil {
		return nil, err
	}

	hasOptions := h.c.IsSet("listen") || h.c.IsSet("http-port")
	if !f.Config.NoBootstrap { // the shared file of `eider cluster init`
		if hasOptions {
			return nil, cmdline.Errorf(h.c, "--listen and --http-port require an invitation with ID=ADDRESS")
		}
		h.reportDifferences(f)
		return f, h.checkPorts(f)
	}

	if err := h.adapt(f); err != nil {
		return nil, err
	}
	if isNew || moved != nil || hasOptions { // otherwise the inviting host has only guessed the configuration
		h.reportDifferences(f)
	}
	return f, nil
}

// keepRole keeps a witness a witness in a generated configuration, which adapt then encodes. The
// inviting node may not know the role of a member that it cannot reach.
func (h *host) keepRole(f *nodefiles.Files, role invitation.Role) {
	isSameNode := h.current != nil && h.current.Node.ID == f.Node.ID && h.current.Config.Cluster == f.Config.Cluster
	wasWitness := isSameNode && h.current.Node.Witness
	if role == invitation.Member && f.Config.NoBootstrap && wasWitness {
		f.Node.Witness = true
		f.Node.QueryLoc = nil
	}
}

// notNewError refuses the invitation of a new node on a host with data. A host that was invited before
// a recovery joins automatically after it.
func (h *host) notNewError(invited *nodefiles.Files) error {
	id := invited.Node.ID
	if h.hasJoinedAny(peersOf(invited)) {
		return fmt.Errorf("node %s has already joined, and does not need this token; cancel it: %s",
			id, h.command(suggest.Command("eider cluster invite --cancel %v", id)))
	}
	return fmt.Errorf("%s has data, but the invitation is for a new node; unless `eider cluster members` on the inviting host shows "+
		"that it has joined, stop the node, move that directory and %s away (keep the backups), "+
		"and repeat the command", h.dataDir(invited), h.dir)
}

// checkFindsCluster returns an error if an empty node would wait forever, or found a second cluster.
func (h *host) checkFindsCluster(invited *nodefiles.Files, role invitation.Role) error {
	own := h.effective(invited)
	peers := peersOf(invited)
	switch {
	case own.Config.NoBootstrap && role == invitation.Member: // the leader calls it
	case !own.Config.NoBootstrap && len(own.Config.Join) > 0: // written by hand, perhaps with one name for all nodes
	case len(peers) == 0:
		return errors.New("the configuration of `eider cluster init` names no other member, so this node would create a second cluster; " +
			"get a new token with `eider cluster invite ID=ADDRESS`")
	case !slices.ContainsFunc(peersOf(own), func(address string) bool { return slices.Contains(peers, address) }):
		return fmt.Errorf("%s names no other member, so the node could not find its cluster; repeat the command with --replace-config",
			h.configPath())
	}
	return nil
}

// peersOf returns the cluster addresses of other nodes in a configuration: those to join, and those listed.
func peersOf(f *nodefiles.Files) []string {
	addresses := slices.Clone(f.Config.Join)
	for _, n := range f.Config.Nodes {
		if n.ID != f.Node.ID {
			addresses = append(addresses, n.RaftLoc)
		}
	}
	return addresses
}

// installAsMember installs the files of an existing cluster, also after an interrupted founding.
func (h *host) installAsMember(f *nodefiles.Files) error {
	if err := f.Check(h.dir); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(h.dataDir(f), datadir.FoundingPermit)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return h.install(f)
}

// installArchive installs the output of `eider cluster files`.
func installArchive(c *cli.Context) error {
	f, err := readArchive(c.String("files"), c.App.Reader)
	if err != nil {
		return fmt.Errorf("--files: cannot use the archive: %w; `eider cluster files ID` creates one", err)
	}
	if cert := f.Certificate(); cert != nil && (time.Now().Before(cert.NotBefore) || time.Now().After(cert.NotAfter)) {
		return fmt.Errorf("the certificate is valid from %s to %s, but the clock of this host shows %s; "+
			"correct the clock, or issue a new certificate", formatTime(cert.NotBefore), formatTime(cert.NotAfter), formatTime(time.Now()))
	}

	h, err := openHost(c)
	if err != nil {
		return err
	}
	if err := h.checkOwner(f); err != nil {
		return err
	}
	if err := h.checkPorts(f); err != nil {
		return err
	}
	if err := h.keepOwnBackups(f); err != nil {
		return err
	}

	h.reportDifferences(f)
	h.warnAboutOlderCertificate(f)
	if err := h.installAsMember(f); err != nil {
		return err
	}

	voters, err := h.start(false)
	h.adviseAfterJoin(voters)
	return err
}

// keepOwnBackups keeps the directory for backups that this command has chosen for an invited node. The source
// of its files does not know it.
func (h *host) keepOwnBackups(f *nodefiles.Files) error {
	isInvited := f.Config.NoBootstrap && len(f.Config.Nodes) == 1
	hasOwnBackups := h.current != nil && h.current.Config.Backup.Dir == h.backupDir
	if !isInvited || !hasOwnBackups || f.Config.Backup.Dir != "" {
		return nil
	}
	return f.SetBackupDir(h.backupDir)
}

// warnAboutOlderCertificate warns if f undoes a renewal, after which the older certificate may have been revoked.
func (h *host) warnAboutOlderCertificate(f *nodefiles.Files) {
	offered := f.Certificate()
	current, err := pki.ReadCertificates(h.resolve(f.Node.CertFile))
	if err == nil && offered != nil && offered.NotBefore.Before(current[0].NotBefore) {
		output.Warning(h.c, "the archive has an older certificate than this host; if `eider certificate list` shows it as revoked, "+
			"the other nodes reject it: install a new archive from `%s`", suggest.Command("eider cluster files %v", f.Node.ID))
	}
}

func readArchive(name string, stdin io.Reader) (*nodefiles.Files, error) {
	if name == "-" {
		defer io.CopyN(io.Discard, stdin, config.MaxFile) //nolint:errcheck // spares the writer of the padding a broken pipe
		return nodefiles.ReadArchive(stdin)
	}
	in, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return nodefiles.ReadArchive(in)
}
