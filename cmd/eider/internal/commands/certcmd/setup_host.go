package certcmd

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/sleep"
	"github.com/eider-dns/eider/store/util/suggest"
)

// configPath returns the configuration of a command. That of the service applies if the working
// directory has neither a configuration nor a CA, except for creating one.
func configPath(c *cli.Context) string {
	service := filepath.Join(installed.ConfigDir(), config.FileName)
	isLocal := c.Command.Name == "init" || cmdline.FileExists(option.DefaultConfig) || cmdline.FileExists(defaultCAFile)
	switch {
	case c.IsSet(option.Config):
		return c.String(option.Config)
	case !isLocal && cmdline.FileExists(service):
		return service
	}
	return option.DefaultConfig
}

// locateHostFiles makes the paths of an installed host independent of the working directory. The
// paths of other configurations stay relative to it.
func (s *Store) locateHostFiles() {
	dir := filepath.Dir(s.ConfigPath)
	key, ofSetup := nodefiles.CAKeyFile(dir, s.CAFile)
	caFile := nodefiles.Resolve(dir, s.CAFile)
	if !s.Config.TLS() || !cmdline.FileExists(caFile) {
		return
	}

	hasKeyDir := filepath.Dir(key) != filepath.Dir(caFile)
	isInstalled := ofSetup || hasKeyDir || nodefiles.SameFile(dir, installed.ConfigDir())
	if !isInstalled {
		return
	}
	if cmdline.FileExists(s.CAFile) && !nodefiles.SameFile(s.CAFile, caFile) { // the working directory has another CA file
		return
	}

	s.CAFile = caFile
	for i := range s.Config.Nodes {
		n := &s.Config.Nodes[i]
		n.CertFile = nodefiles.Resolve(dir, n.CertFile)
		n.KeyFile = nodefiles.Resolve(dir, n.KeyFile)
	}
	if s.CAKey == "" || nodefiles.SameFile(s.CAKey, key) {
		s.CAKey = key
		s.isSetupHost = ofSetup
	}
}

// members returns the status of the cluster. A host of `eider setup` uses its own node, whatever the current context is.
func (s *Store) members(c *cli.Context) (monitor.ClusterStatus, error) {
	if !s.isSetupHost {
		return s.remoteMembers(c)
	}
	node, err := s.OwnNode()
	if err != nil {
		return monitor.ClusterStatus{}, err
	}
	defer node.Close()
	ctx, cancel := dial.HintContext(c)
	defer cancel()
	return node.Cluster(ctx)
}

// HasKeyOfSetup reports whether this host has a CA key that it may pass on.
func (s *Store) HasKeyOfSetup() bool { return s.isSetupHost && cmdline.FileExists(s.CAKey) }

// CheckWritable returns an error if root must not write the files that the configuration names.
func (s *Store) CheckWritable() error {
	paths := []string{s.CAFile}
	for _, n := range s.Config.Nodes {
		paths = append(paths, cmp.Or(n.CertFile, s.CAFile), cmp.Or(n.KeyFile, s.CAFile))
	}
	return nodefiles.CheckWritable(filepath.Dir(s.ConfigPath), paths...)
}

// own returns the node of this host in the configuration.
func (s *Store) own() (config.Node, error) {
	return s.Config.Node(nodefiles.NodeID(s.Config, cmdline.FileExists))
}

// RenewOwn issues a new certificate for the node of this host.
func (s *Store) RenewOwn() error {
	own, err := s.own()
	if err != nil {
		return err
	}
	ca, err := s.loadCA()
	if err == nil {
		_, err = s.IssueNode(ca, own, pki.CALife, true)
	}
	return err
}

// OwnNode returns a client of the node of this host, without connecting. The caller closes it.
func (s *Store) OwnNode() (*client.Client, error) {
	dir := filepath.Dir(s.ConfigPath)
	own, err := s.own()
	if err != nil {
		return nil, err
	}

	socket := own.AdminLoc
	if config.IsSocketPath(socket) {
		socket = nodefiles.Resolve(dir, socket)
		if !cmdline.FileExists(socket) && nodefiles.SameFile(dir, installed.ConfigDir()) {
			socket = filepath.Join(installed.DataDir(), config.AdminSocketName)
		}
	}
	return client.New(socket), nil
}

// checkNoRekey returns an error if the nodes may still need the transitional CAs of this host, which
// the single steps of a rotation would drop.
func (s *Store) checkNoRekey(c *cli.Context) error {
	if bundle, err := pki.ReadBundle(s.CAFile); err != nil || bundle.Transitional == nil {
		return nil //nolint:nilerr // the caller reads the file, too
	}

	status, err := s.members(c)
	if err != nil {
		return fmt.Errorf("cannot check whether the rekey is finished: %w; start the node", err)
	}
	if slices.ContainsFunc(status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == status.Responder && n.Rekey.IsUnfinished() }) {
		return errors.New("a rekey is replacing the CA; continue with `eider cluster rekey finish`")
	}
	return nil
}

// printRotationSteps prints the steps after rotate-ca. The node of this host comes last: with its old
// certificate and both CAs, it can connect to all others in the meantime.
func (s *Store) printRotationSteps(c *cli.Context) {
	own := nodefiles.NodeID(s.Config, cmdline.FileExists)
	status, err := s.members(c)
	others := memberIDs(status, func(n *monitor.NodeStatus) bool { return n.ID != own })

	output.Line(c, "next:")
	output.Line(c, "  copy %s to all operators and programs", s.CAFile)
	if err != nil {
		output.Message(c, "  start the node, and run `eider cluster invite ID` for each other member, and its command on that host")
	} else if len(others) > 0 {
		output.Message(c, "  run `%s`, and its commands on those hosts", suggest.Command("eider cluster invite %v", others))
	}
	output.Message(c, "  run `%s` here", suggest.Command("eider certificate node %v --force", own))
	output.Message(c, "  run `eider certificate operator NAME --force` for each operator, and pass the files on")
	output.Message(c, "  run `eider certificate retire-ca` on every host")
}

// reloadTimeout is the time for which waitForMembers waits for nodes to load new files.
const reloadTimeout = 5 * time.Second

// waitForMembers waits up to reloadTimeout until no member is outdated. It returns the last status, and
// the IDs of the members that still are; these cause no error.
func (s *Store) waitForMembers(c *cli.Context, isOutdated func(*monitor.NodeStatus) bool) (monitor.ClusterStatus, []string, error) {
	ctx, cancel := context.WithTimeout(c.Context, reloadTimeout)
	defer cancel()
	for {
		status, err := s.members(c)
		outdated := memberIDs(status, isOutdated)
		if err != nil || len(outdated) == 0 {
			return status, nil, err
		}
		if !sleep.For(ctx, reloadTimeout/20) {
			return status, outdated, nil
		}
	}
}

func memberIDs(status monitor.ClusterStatus, matches func(*monitor.NodeStatus) bool) (ids []string) {
	for i := range status.Nodes {
		if n := &status.Nodes[i]; matches(n) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func usesCA(n *monitor.NodeStatus, ca *x509.Certificate) bool {
	return n.CertificateCA == pki.CAID(ca)
}

// checkTrusted returns an error if a running member would reject a certificate of the new CA of a
// rotation. Unreachable nodes cause no error, since expired certificates must remain renewable.
func (s *Store) checkTrusted(c *cli.Context, ca *x509.Certificate) error {
	bundle, err := pki.ReadBundle(s.CAFile)
	// With one CA, or if the previous one has expired, there is nothing to check.
	if cas := bundle.All(); err != nil || len(cas) == 1 || time.Now().After(cas[1].NotAfter) {
		return err
	}

	status, lacking, err := s.waitForMembers(c, func(n *monitor.NodeStatus) bool { return LacksCA(n, ca) })
	if err != nil {
		output.Warning(c, "cannot check whether the members have the new CA: %v", err)
	}
	if len(lacking) > 0 {
		return fmt.Errorf("members that lack the new CA, and would reject this node: %s; first run `%s`, and its commands on those hosts",
			strings.Join(lacking, ", "), suggest.Command("eider cluster invite %v", lacking))
	}

	if down := memberIDs(status, func(n *monitor.NodeStatus) bool { return n.Role == monitor.RoleUnreachable }); len(down) > 0 {
		output.Warning(c, "unreachable members reject this node unless they have the new CA; when they are back, run `%s`",
			suggest.Command("eider cluster invite %v", down))
	}
	return nil
}

// checkMembers returns an error unless all members use a certificate of ca. It also returns the other
// members that trust further CAs.
func (s *Store) checkMembers(c *cli.Context, ca *x509.Certificate) (trustingOthers []string, err error) {
	status, outdated, err := s.waitForMembers(c, func(n *monitor.NodeStatus) bool { return !usesCA(n, ca) })
	if err != nil {
		return nil, fmt.Errorf("cannot check the certificates of the members: %w; start the node, or use --force", err)
	}
	if len(outdated) > 0 {
		return nil, fmt.Errorf("members that do not respond with a certificate of the newest CA: %s; "+
			"run `%s` on the host of rotate-ca, or disconnect them with --force",
			strings.Join(outdated, ", "), suggest.Command("eider cluster invite %v", outdated))
	}
	return memberIDs(status, func(n *monitor.NodeStatus) bool { return n.TrustedCAs > 1 && n.ID != status.Responder }), nil
}

// retireOnHost is retire-ca for a host of `eider setup`, which has the files of only one node, and
// perhaps no CA key.
func (s *Store) retireOnHost(c *cli.Context) error {
	if err := s.checkNoRekey(c); err != nil {
		return err
	}

	cas, err := s.readCAs()
	if err != nil {
		return err
	}
	if len(cas) == 1 { // the host has either finished the rotation, or missed it
		output.Written(c, s.CAFile, "ca", "", "nothing to retire: %s has only the CA %q", s.CAFile, cas[0].Subject.CommonName)
		output.Notice(c, "if that is the old CA, first run `%s` on the host of rotate-ca",
			suggest.Command("eider cluster invite %v", nodefiles.NodeID(s.Config, cmdline.FileExists)))
		return s.removeOldKey()
	}

	remaining, err := s.checkMembers(c, cas[0])
	if err != nil && !c.Bool("force") {
		return err
	}
	if err := s.trustOnly(cas[0], c.Bool("force")); err != nil {
		return err
	}

	output.Written(c, s.CAFile, "ca", "", "%s contains only the newest CA: copy it to all operators and programs", s.CAFile)
	if len(remaining) > 0 {
		output.Notice(c, "an old CA is still trusted by %s; unless you just did, run this command there, too",
			strings.Join(remaining, ", "))
	}
	return nil
}
