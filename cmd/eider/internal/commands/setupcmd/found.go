package setupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

// found implements `eider setup ID=ADDRESS`, which sets up the first node of a cluster. To "found" a
// cluster is to create it. An empty node does that only with a permit: the file datadir.FoundingPermit
// in its data directory. If the host already has a configuration with TLS, the command writes no permit.
func found(c *cli.Context) error {
	node, err := firstNode(c)
	if err != nil {
		return err
	}
	h, err := openHost(c)
	if err != nil {
		return err
	}

	wanted := config.HostFile{Node: node, Cluster: config.DefaultCluster}
	var source *takeover
	if c.IsSet("from") {
		if source, err = findTakeover(c.String("from"), c.String("secret")); err != nil {
			return fmt.Errorf("--from: %w", err)
		}
		wanted.Cluster = source.identity.Name
	}
	if old := h.current; old != nil {
		wanted.Base = old.ConfigText
		wanted.Cluster = old.Config.Cluster
		wanted.Join = old.Config.Join
	}
	wanted.Cluster = cmp.Or(c.String("cluster"), wanted.Cluster)

	f, err := nodefiles.Configured(wanted)
	if err != nil {
		return cmdline.Errorf(c, "%w", err)
	}
	h.keepRole(f, invitation.Member)

	if err := checkOwnClock(c); err != nil {
		return err
	}
	if err := h.checkSamePlace(f); err != nil {
		return err
	}
	if err := h.adapt(f); err != nil {
		return err
	}

	if h.current != nil && h.current.Config.TLS() {
		err = h.checkRepetition(f, source)
	} else {
		err = h.prepareFounding(f, source)
	}
	if err != nil {
		return err
	}

	if err := h.install(f); err != nil {
		return err
	}
	if source != nil {
		source.retire(h)
	}
	return h.startFirstNode()
}

// firstNode parses the argument, or asks for it.
func firstNode(c *cli.Context) (config.Node, error) {
	text := c.Args().First()
	if !c.Args().Present() {
		name, _ := os.Hostname() // the check below refuses an empty name
		name, _, _ = strings.Cut(name, ".")
		address := ownAddress()
		if !output.MayAsk(c) || config.CheckID(name) != nil || !address.IsValid() {
			return config.Node{}, cmdline.Errorf(c, "ID=ADDRESS or --join is missing; for example eider setup ns1=192.0.2.1")
		}

		text = name + "=" + address.String()
		if address.Is6() {
			text = name + "=[" + address.String() + "]"
		}
		if output.PromptChoice(c.Context, c, "Create a new cluster with this host as "+text+"? [y/n]", "yn") != 'y' {
			return config.Node{}, errors.New("nothing was changed; choose the name and address with `eider setup ID=ADDRESS`, " +
				"or run `eider cluster invite` on a member of an existing cluster")
		}
	}

	node, err := config.ParseInitialNode(text)
	if err != nil {
		return node, cmdline.Errorf(c, "%w", err)
	}
	return node, nil
}

// prepareFounding completes the files, and prepares the data directory. The configuration is written
// afterwards, so a host that has one never gets here again.
func (h *host) prepareFounding(f *nodefiles.Files, source *takeover) error {
	dataDir := h.dataDir(f)
	secret := h.c.String("secret")
	wasSetUp := h.current == nil && (cmdline.FileExists(h.configPath()) || cmdline.FileExists(h.resolve(progressFile)))
	switch {
	case h.keepsConfig():
		return h.otherConfigError()
	case wasSetUp && cmdline.FileExists(h.resolve(f.Config.CAFile)):
		return fmt.Errorf("%s has the files of an existing cluster; repair them with `eider cluster invite` on a member, "+
			"or move the directory away", h.dir)
	case source != nil:
		secret = source.secretFile
	case hasData(dataDir):
		return fmt.Errorf("%s has the data of a node; take a single node over with --from, "+
			"restore the files of a member with `eider cluster invite`, or move the directory away (keep its subdirectory backups)",
			dataDir)
	default:
		if err := h.checkOwner(f); err != nil {
			return err
		}
	}

	if err := f.Found(h.dir, secret); err != nil {
		return err
	}
	if err := f.Check(h.dir); err != nil {
		return err
	}
	if source != nil {
		return source.copyTo(h, f)
	}

	secretFile := h.resolve(f.Config.SecretFile)
	choice, err := chooseFirstSecret(secretFile, secret)
	if err != nil {
		return err
	}
	if choice.Current == "" {
		h.warnAboutFurtherSecrets(secret)
		return h.permitFounding(dataDir)
	}

	if err := h.makeDir(h.dir); err != nil {
		return err
	}
	if err := h.installChoice(secretFile, "", choice); err != nil {
		return err
	}
	return h.permitFounding(dataDir)
}

// checkRepetition checks the command on a host that has its files. They stay, and no cluster is founded.
// It adds the secrets of --secret to f.
func (h *host) checkRepetition(f *nodefiles.Files, source *takeover) error {
	old := h.current
	isSameNode := old.Node.ID == f.Node.ID && old.Config.Cluster == f.Config.Cluster
	if !isSameNode || (source != nil && !source.isCopiedTo(h.dataDir(f))) {
		return fmt.Errorf("this host is already set up as node %s of cluster %q; to start over, stop it, "+
			"and move %s and its data away (keep the backups)",
			old.Node.ID, old.Config.Cluster, h.dir)
	}

	if source != nil && !nodefiles.SameFile(source.dir, h.dataDir(f)) {
		if err := source.checkUnchanged(h); err != nil {
			return err
		}
	}

	if secret := h.c.String("secret"); secret != "" { // install refuses another one
		if err := f.AddSecrets(secret); err != nil {
			return fmt.Errorf("--secret: %w", err)
		}
	}
	h.reportDifferences(f)
	return h.checkOwner(f)
}

// permitFounding creates the data directory and the permit, unless they exist.
func (h *host) permitFounding(dataDir string) error {
	if err := h.makeDir(dataDir); err != nil {
		return err
	}
	if err := atomicfile.Create(filepath.Join(dataDir, datadir.FoundingPermit), nil, 0o600); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func (h *host) hasPermit() bool {
	return cmdline.FileExists(filepath.Join(h.dataDir(h.current), datadir.FoundingPermit))
}

// startFirstNode starts the node, and prints the next steps.
func (h *host) startFirstNode() error {
	isFounded := h.hasPermit() || hasData(h.dataDir(h.current))
	voters, err := h.start(isFounded)
	switch {
	case err != nil: // no advice
	case voters > 1:
		h.adviseAfterJoin(voters)
	case !isFounded:
		h.advise("this host was set up before, so its empty node creates no cluster unless you run `eider setup --new-cluster`")
	default:
		if dir := h.current.Config.Backup.DirOf(h.dataDir(h.current)); dir != "" {
			h.advise("daily backups go to %s", h.resolve(dir))
		}
		h.advise("keep a copy of %s elsewhere: the keys in backups need this secret",
			strings.Join(access.SecretFiles(h.resolve(h.current.Config.SecretFile)), " and "))
		h.advise("next, invite the other hosts:\n  %s", h.command("eider cluster invite ns2=ADDRESS ns3=ADDRESS"))
	}
	return err
}

// foundAgain lets an empty node found a cluster. If it finds a running one first, it joins that.
func foundAgain(c *cli.Context) error {
	h, err := openHost(c)
	switch {
	case err != nil:
		return err
	case h.current == nil:
		return fmt.Errorf("%s does not exist; on a new host, run `eider setup ID=ADDRESS --secret FILE`", h.configPath())
	case !h.current.Config.NoBootstrap:
		return fmt.Errorf("%s lacks \"bootstrap\": false, so its empty nodes create a cluster without this command", h.configPath())
	case h.current.Node.Witness:
		return errors.New("a witness cannot create a cluster; run the command on the host of a full node")
	case hasData(h.dataDir(h.current)):
		return fmt.Errorf("%s belongs to a cluster; see `eider cluster health`, and if the quorum is lost, `eider cluster recover`",
			h.dataDir(h.current))
	}

	hasJoined, err := h.tryJoining()
	if err != nil {
		return err
	}

	var choice access.SecretChoice
	if !hasJoined {
		if choice, err = h.permitFoundingAgain(); err != nil {
			return err
		}
	}

	voters, err := h.start(true)
	if err == nil && voters == 1 {
		err = h.awaitChoice(choice)
	}
	if hasJoined || voters > 1 {
		h.advise("the cluster still exists, and this node has joined it; do not restore a backup")
	} else if err == nil {
		h.advise("next, restore a backup, and invite the other hosts again:\n  %s\n  %s",
			h.command("eider restore FILE"), h.command("eider cluster invite ID=ADDRESS"))
	}
	return err
}

// permitFoundingAgain chooses the secret of the new cluster, and then lets the node create it. The
// other order would make a retired secret valid for a moment.
func (h *host) permitFoundingAgain() (choice access.SecretChoice, err error) {
	named := h.c.String("secret")
	if h.current.Config.SecretFile == "" && named != "" {
		return choice, fmt.Errorf("--secret: %s has no secret_file", h.configPath())
	}

	if h.current.Config.SecretFile != "" {
		path := h.resolve(h.current.Config.SecretFile)
		if choice, err = chooseOwnSecret(path, named); err != nil {
			return choice, err
		}
		if err := h.installChoice(path, named, choice); err != nil {
			return choice, err
		}
	}
	return choice, h.permitFounding(h.dataDir(h.current))
}
