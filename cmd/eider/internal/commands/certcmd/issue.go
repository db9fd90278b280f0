package certcmd

import (
	"crypto/x509"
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
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

func initCA(c *cli.Context, s *Store, validity time.Duration) error {
	if _, err := os.Lstat(s.CAFile); err == nil {
		return fmt.Errorf("%s already exists; to replace the CA of a running cluster, run `eider certificate rotate-ca`, "+
			"with --lost-key if its key is lost", s.CAFile)
	}

	ca, err := pki.NewCA(s.Config.Cluster, time.Now(), validity)
	if err != nil {
		return err
	}
	if err := ca.WriteKey(s.CAKey); err != nil {
		return err
	}
	if err := pki.WriteBundle(s.CAFile, []*x509.Certificate{ca.Cert}); err != nil {
		return err
	}
	output.Written(c, s.CAFile, "ca", "", "created %s and %s: the CA of cluster %q; keep the key away from the nodes",
		s.CAFile, s.CAKey, s.Config.Cluster)

	if err := s.issueNodes(c, ca, s.Config.Nodes, validity, false); err != nil {
		return err
	}
	if !s.Config.TLS() {
		output.Advice(c, func(c *cli.Context) {
			output.Line(c, "add to %s on every node: \"tls\": {\"ca_file\": %q}", s.ConfigPath, s.CAFile)
		})
	}
	return nil
}

func issueNodeCertificates(c *cli.Context, s *Store, validity time.Duration) error {
	nodes, err := selectNodes(c, s)
	if err != nil {
		return err
	}

	ca, err := s.loadCA()
	if err != nil {
		return err
	}
	if err := s.checkIsNewest(ca); err != nil {
		output.Warning(c, "%v", err)
	}

	if s.isSetupHost {
		if err := s.checkTrusted(c, ca.Cert); err != nil {
			return err
		}
	} else if warning := s.deliveryWarning(c, LacksCA); warning != "" {
		output.Warning(c, "%s", warning)
	}

	return s.issueNodes(c, ca, nodes, validity, c.Bool("force"))
}

// selectNodes returns the nodes that the arguments name, or all nodes with --all.
func selectNodes(c *cli.Context, s *Store) ([]config.Node, error) {
	if c.NArg() == 0 && !c.Bool("all") {
		return nil, cmdline.Errorf(c, "node ID is missing; use --all for all nodes")
	}

	var nodes []config.Node
	for _, id := range c.Args().Slice() {
		n, err := s.Config.Node(id)
		if err != nil && s.isSetupHost {
			return nil, fmt.Errorf("%w; for another member, run `%s`", err, suggest.Command("eider cluster invite %v", id))
		}
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}

	if c.Bool("all") {
		return s.Config.Nodes, nil
	}
	return nodes, nil
}

func (s *Store) issueNodes(c *cli.Context, ca *pki.CA, nodes []config.Node, validity time.Duration, force bool) error {
	for _, n := range nodes {
		file, err := s.IssueNode(ca, n, validity, force)
		if err != nil {
			return err
		}
		output.Written(c, file, "node", n.ID, "created %s: node %s", file, n.ID)
	}
	return nil
}

func issueOperatorCertificate(c *cli.Context, s *Store, validity time.Duration) error {
	name := pki.Name{Cluster: s.Config.Cluster, Role: pki.RoleOperator, ID: c.Args().First()}
	if err := name.Check(); err != nil {
		return cmdline.Errorf(c, "%w", err)
	}

	ca, err := s.loadCA()
	if err != nil {
		return err
	}
	if err := s.checkIsNewest(ca); err != nil {
		output.Warning(c, "%v", err)
	}

	certFile, keyFile := config.OperatorFiles(filepath.Dir(s.CAFile), name.ID)
	if err := Issue(ca, name, nil, certFile, keyFile, validity, c.Bool("force")); err != nil {
		return err
	}
	output.Written(c, certFile, "operator", name.ID, "created %s: operator %s", certFile, name.ID)
	return nil
}

// rotateCA creates a CA, and puts it before the trusted ones in the CA file. The previous key gets the
// suffix .old, which marks a rotation in progress until retireCA removes that file.
func rotateCA(c *cli.Context, s *Store, validity time.Duration) error {
	old, err := s.readCAs()
	if err != nil {
		return err
	}
	if err := s.checkNoRekey(c); err != nil {
		return err
	}

	current, err := s.loadCA()
	switch isLost := c.Bool("lost-key"); {
	case err != nil && (!isLost || errors.Is(err, fs.ErrPermission)):
		return err
	case err == nil && cmdline.FileExists(s.CAKey+".old"):
		return fmt.Errorf("%s.old exists: a CA rotation is in progress; finish it with retire-ca", s.CAKey)
	case len(old) == pki.MaxBundle:
		return fmt.Errorf("%s already has %d certificates; remove those that are no longer needed", s.CAFile, len(old))
	}

	if s.hasForeignKey(current) {
		if cmdline.FileExists(s.defaultKey()) {
			return fmt.Errorf("%s is not the key of a CA that Eider created for this cluster, and %s exists; "+
				"omit --ca-key, or move that file away", s.CAKey, s.defaultKey())
		}
		output.Notice(c, "%s stays as it is; the key of the new CA is %s, so omit --ca-key from now on", s.CAKey, s.defaultKey())
		s.CAKey = s.defaultKey()
	}

	ca, err := pki.NewCA(s.Config.Cluster, time.Now(), validity)
	if err != nil {
		return err
	}
	if err := pki.WriteBundle(s.CAFile, append([]*x509.Certificate{ca.Cert}, old...)); err != nil {
		return err
	}
	if err := os.Rename(s.CAKey, s.CAKey+".old"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := ca.WriteKey(s.CAKey); err != nil {
		return err
	}

	if s.isSetupHost {
		output.Written(c, s.CAFile, "ca", "", "created a new CA; %s contains it and %s", s.CAFile, phrase.Count(len(old), "older CA"))
		output.Advice(c, s.printRotationSteps)
		return nil
	}
	output.Written(c, s.CAFile, "ca", "",
		"created a new CA; %s contains it and %s: copy the file to every node, then issue new certificates for all nodes and operators",
		s.CAFile, phrase.Count(len(old), "older CA"))
	s.nameRecipients(c)
	return nil
}

// hasForeignKey reports whether --ca-key names a file that a rotation must neither replace nor delete,
// such as the key of a company's CA. current is the CA of that key, or nil.
func (s *Store) hasForeignKey(current *pki.CA) bool {
	// Two clusters may have the same name. Each has its key one directory below its configuration.
	home := filepath.Dir(filepath.Dir(s.CAKey))
	isOfOtherCluster := cmdline.FileExists(filepath.Join(home, config.FileName)) && !nodefiles.SameFile(home, filepath.Dir(s.ConfigPath))

	isOwn := current != nil && current.WasCreatedFor(s.Config.Cluster) && !isOfOtherCluster
	return !isOwn && cmdline.FileExists(s.CAKey) && !nodefiles.SameFile(s.CAKey, s.defaultKey())
}

// defaultKey returns the path of the CA key without --ca-key.
func (s *Store) defaultKey() string {
	if key, isOfSetup := nodefiles.CAKeyFile(filepath.Dir(s.ConfigPath), s.Config.CAFile); isOfSetup {
		return key
	}
	return filepath.Join(filepath.Dir(s.CAFile), config.CAKeyName)
}

func retireCA(c *cli.Context, s *Store, _ time.Duration) error {
	if s.isSetupHost {
		return s.retireOnHost(c)
	}

	ca, err := s.loadCA()
	if err != nil {
		return err
	}

	if err := s.checkIsNewest(ca); err != nil {
		return fmt.Errorf("this would remove the newest CA: %w", err)
	}

	warning := s.deliveryWarning(c, usesOtherCA) // while the context still trusts the old CA
	if err := s.trustOnly(ca.Cert, c.Bool("force")); err != nil {
		return err
	}

	if warning != "" {
		output.Warning(c, "%s", warning)
	}
	output.Written(c, s.CAFile, "ca", "", "%s contains only the CA of %s; copy %[1]s to every node, operator and program",
		s.CAFile, s.CAKey)
	s.nameRecipients(c)
	return nil
}

// checkIsNewest returns an error if --ca-key names the key from before a rotation, whose CA is ca.
func (s *Store) checkIsNewest(ca *pki.CA) error {
	cas, err := s.readCAs()
	if err != nil || cas[0].Equal(ca.Cert) {
		return err
	}

	for _, key := range []string{strings.TrimSuffix(s.CAKey, ".old"), s.defaultKey()} {
		if other, err := pki.LoadCA(s.CAFile, key); err == nil && cas[0].Equal(other.Cert) {
			return fmt.Errorf("%s is the key of an old CA; name %s with --ca-key", s.CAKey, key)
		}
	}
	return nil
}

// checkUnambiguous returns an error if --config names another cluster than that of the working directory,
// whose CA the command would use.
func (s *Store) checkUnambiguous() error {
	dir := filepath.Dir(s.ConfigPath)
	here, _ := pki.ReadCertificates(s.CAFile) // either may be missing
	there, _ := pki.ReadCertificates(nodefiles.Resolve(dir, s.Config.CAFile))

	isShared := func(ca *x509.Certificate) bool { return slices.ContainsFunc(there, ca.Equal) }
	haveOtherCAs := len(here) > 0 && len(there) > 0 && !slices.ContainsFunc(here, isShared)
	if haveOtherCAs && cmdline.FileExists(config.FileName) {
		return fmt.Errorf("%s belongs to the cluster of the working directory, but %s has another CA; run the command in %s",
			s.CAFile, s.ConfigPath, dir)
	}
	return nil
}

// trustOnly removes the other CAs, and the key that rotateCA has kept. Unless force is set, it refuses
// while certificates in this directory depend on those CAs; see checkReissued.
func (s *Store) trustOnly(ca *x509.Certificate, force bool) error {
	if err := s.checkReissued(ca); err != nil && !force {
		return err
	}

	next := pki.Bundle{CAs: []*x509.Certificate{ca}}
	if s.isSetupHost {
		if err := nodefiles.RemoveRetiredKeys(filepath.Dir(s.ConfigPath), s.CAFile, next); err != nil {
			return err
		}
	}
	if err := pki.WriteBundle(s.CAFile, next.CAs); err != nil {
		return err
	}
	return s.removeOldKey()
}

func (s *Store) removeOldKey() error {
	if err := os.Remove(s.CAKey + ".old"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// checkReissued returns an error that lists the nodes and operators whose certificates ca did not
// sign, and the commands that issue new ones.
func (s *Store) checkReissued(ca *x509.Certificate) error {
	outdated := func(file string) (until time.Time, old bool) {
		certs, err := pki.ReadCertificates(file)
		if err != nil || certs[0].CheckSignatureFrom(ca) == nil {
			return until, false
		}
		return certs[0].NotAfter, true
	}

	var holders, commands []string
	for _, n := range s.Config.Nodes {
		if _, old := outdated(s.nodeCertFile(n)); old {
			holders = append(holders, "node "+n.ID)
			commands = []string{"eider certificate node --all --force"}
		}
	}

	dir := filepath.Dir(s.CAFile)
	for _, name := range config.Operators(dir) {
		file, _ := config.OperatorFiles(dir, name)
		if until, old := outdated(file); old && time.Now().Before(until) { // an expired certificate probably belongs to a former operator
			holders = append(holders, "operator "+name)
			commands = append(commands, suggest.Command("eider certificate operator %v --force", name))
		}
	}

	if len(holders) == 0 {
		return nil
	}
	return fmt.Errorf("certificates of an old CA, which nodes would no longer accept: %s; "+
		"delete the files of former and revoked operators in %s, and for the others issue new ones first:\n%s",
		strings.Join(holders, ", "), dir, strings.Join(commands, "\n"))
}
