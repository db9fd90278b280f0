package main

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/store/suggest"
)

func initCA(c *cli.Context, s *certificateStore, validity time.Duration) error {
	if _, err := os.Lstat(s.caFile); err == nil {
		return fmt.Errorf("%s already exists; to replace the CA of a running cluster: eider certificate rotate-ca", s.caFile)
	}
	ca, err := pki.NewCA(s.conf.Cluster, time.Now(), validity)
	if err != nil {
		return err
	}
	if err := ca.WriteKey(s.caKey); err != nil {
		return err
	}
	if err := pki.WriteBundle(s.caFile, []*x509.Certificate{ca.Cert}); err != nil {
		return err
	}
	printWritten(c, s.caFile, "ca", "", "created %s and %s: the CA of cluster %q; keep the key away from the nodes",
		s.caFile, s.caKey, s.conf.Cluster)
	if err := s.issueNodes(c, ca, s.conf.Nodes, pki.DefaultNodeLife, false); err != nil {
		return err
	}
	if !s.conf.TLS() {
		printAdvice(c, func(c *cli.Context) {
			printLine(c, "add to %s on every node: \"tls\": {\"ca_file\": %q}", s.configPath, s.caFile)
		})
	}
	return nil
}

func issueNodeCertificates(c *cli.Context, s *certificateStore, validity time.Duration) error {
	nodes := s.conf.Nodes
	if !c.Bool("all") {
		if c.NArg() == 0 {
			return usageErrorf(c, "node ID is missing; use --all for all nodes")
		}
		nodes = nil
		for _, id := range c.Args().Slice() {
			n, err := s.conf.Node(id)
			if err != nil {
				return err
			}
			nodes = append(nodes, n)
		}
	}
	ca, err := s.loadCA()
	if err != nil {
		return err
	}
	return s.issueNodes(c, ca, nodes, validity, c.Bool("force"))
}

func (f *certificateStore) issueNodes(c *cli.Context, ca *pki.CA, nodes []config.Node, validity time.Duration, force bool) error {
	for _, n := range nodes {
		file, err := f.issueNode(ca, n, validity, force)
		if err != nil {
			return err
		}
		printWritten(c, file, "node", n.ID, "created %s: node %s", file, n.ID)
	}
	return nil
}

func issueOperatorCertificate(c *cli.Context, s *certificateStore, validity time.Duration) error {
	name := pki.Name{Cluster: s.conf.Cluster, Role: pki.RoleOperator, ID: c.Args().First()}
	if err := name.Check(); err != nil {
		return usageErrorf(c, "%w", err)
	}
	ca, err := s.loadCA()
	if err != nil {
		return err
	}
	certFile, keyFile := config.OperatorFiles(filepath.Dir(s.caFile), name.ID)
	if err := issueCertificate(ca, name, nil, certFile, keyFile, validity, c.Bool("force")); err != nil {
		return err
	}
	printWritten(c, certFile, "operator", name.ID, "created %s: operator %s", certFile, name.ID)
	return nil
}

func rotateCA(c *cli.Context, s *certificateStore, validity time.Duration) error {
	if _, err := s.loadCA(); err != nil { // the current key is required
		return err
	}
	old, err := pki.ReadCertificates(s.caFile)
	if err != nil {
		return err
	}
	if _, err := os.Lstat(s.caKey + ".old"); err == nil {
		return fmt.Errorf("%s.old exists: a CA rotation is in progress; finish it with retire-ca", s.caKey)
	}
	ca, err := pki.NewCA(s.conf.Cluster, time.Now(), validity)
	if err != nil {
		return err
	}
	if err := pki.WriteBundle(s.caFile, append([]*x509.Certificate{ca.Cert}, old...)); err != nil {
		return err
	}
	if err := os.Rename(s.caKey, s.caKey+".old"); err != nil {
		return err
	}
	if err := ca.WriteKey(s.caKey); err != nil {
		return err
	}
	printWritten(c, s.caFile, "ca", "",
		"created a new CA; %s contains it and %s: copy the file to every node, then issue new certificates for all nodes and operators",
		s.caFile, operator.Count(len(old), "older CA"))
	return nil
}

func retireCA(c *cli.Context, s *certificateStore, _ time.Duration) error {
	ca, err := s.loadCA()
	if err != nil {
		return err
	}
	if err := s.checkReissued(ca); err != nil && !c.Bool("force") {
		return err
	}
	if err := pki.WriteBundle(s.caFile, []*x509.Certificate{ca.Cert}); err != nil {
		return err
	}
	if err := os.Remove(s.caKey + ".old"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	printWritten(c, s.caFile, "ca", "", "%s contains only the newest CA: copy it to every node", s.caFile)
	return nil
}

// checkReissued returns an error that lists the nodes and operators whose certificates ca did not
// sign, and the commands that issue new ones.
func (f *certificateStore) checkReissued(ca *pki.CA) error {
	outdated := func(file string) (until time.Time, old bool) {
		certs, err := pki.ReadCertificates(file)
		if err != nil || certs[0].CheckSignatureFrom(ca.Cert) == nil {
			return until, false
		}
		return certs[0].NotAfter, true
	}
	var who, then []string
	for _, n := range f.conf.Nodes {
		if _, old := outdated(f.nodeCertFile(n)); old {
			who, then = append(who, "node "+n.ID), []string{"eider certificate node --all --force"}
		}
	}
	dir := filepath.Dir(f.caFile)
	for _, name := range config.Operators(dir) {
		file, _ := config.OperatorFiles(dir, name)
		if until, old := outdated(file); old && time.Now().Before(until) { // an expired certificate probably belongs to a former operator
			who, then = append(who, "operator "+name), append(then, suggest.Command("eider certificate operator %v --force", name))
		}
	}
	if len(who) == 0 {
		return nil
	}
	return fmt.Errorf("certificates of an old CA, which nodes would no longer accept: %s; issue new ones first:\n%s",
		strings.Join(who, ", "), strings.Join(then, "\n"))
}
