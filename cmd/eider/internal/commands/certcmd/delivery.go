package certcmd

import (
	"crypto/x509"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
)

// remoteMembers returns the status of the cluster through the context of the command. The status is
// empty unless that context uses the CA file of s.
func (s *Store) remoteMembers(c *cli.Context) (monitor.ClusterStatus, error) {
	target, err := dial.ParseTarget(c)
	if isOwn := err == nil && nodefiles.SameFile(target.ContextCA(), s.CAFile); !isOwn {
		return monitor.ClusterStatus{}, nil
	}

	node, err := target.Connect(c)
	if err != nil {
		return monitor.ClusterStatus{}, err
	}
	defer node.Close()
	ctx, cancel := dial.HintContext(c)
	defer cancel()
	return node.Cluster(ctx)
}

// deliveryWarning names the members that have missed the previous step of a rotation in the directory
// of `cluster init`, or returns "". They cause no error, since files may be prepared in advance.
func (s *Store) deliveryWarning(c *cli.Context, hasMissed func(*monitor.NodeStatus, *x509.Certificate) bool) string {
	cas, err := s.readCAs()
	if err != nil || len(cas) == 1 {
		return ""
	}

	_, missed, err := s.waitForMembers(c, func(n *monitor.NodeStatus) bool {
		return n.Role == monitor.RoleUnreachable || hasMissed(n, cas[0])
	})
	if err != nil {
		return fmt.Sprintf("cannot check whether the members have the files of the previous step: %v", err)
	}
	if len(missed) == 0 {
		return ""
	}
	return fmt.Sprintf("members that do not respond with the files of the previous step: %s; the new files can disconnect them "+
		"until all members have theirs: eider cluster files ID | ssh HOST sudo eider setup --files -", strings.Join(missed, ", "))
}

// LacksCA reports whether a node is known to reject the certificates of the new CA of a rotation.
func LacksCA(n *monitor.NodeStatus, ca *x509.Certificate) bool {
	return n.TrustedCAs == 1 && !usesCA(n, ca)
}

// usesOtherCA is false for a node that has not reported its CA.
func usesOtherCA(n *monitor.NodeStatus, ca *x509.Certificate) bool {
	return n.CertificateCA != "" && !usesCA(n, ca)
}
