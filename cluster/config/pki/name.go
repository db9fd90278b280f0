// Package pki creates, verifies and reloads the certificates of a cluster.
//
// A certificate identifies its owner by an eider URI (Name). The signature of the CA alone is not
// sufficient: the CA of an organization also signs certificates for others, and an operator is not
// a node.
//
// It must not depend on Raft, the format of the configuration, or the protocols that use the
// certificates.
package pki

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// Role is the role of a certificate's owner.
type Role string

// The roles.
const (
	RoleNode     Role = "node"     // connects to other nodes with its own ID, and accepts operators
	RoleOperator Role = "operator" // connects to the admin port of nodes, but not to their cluster port
)

// scheme is the scheme of the URI that names the owner.
const scheme = "eider"

// maxName is the maximum length of cluster names, node IDs and operator names in bytes.
const maxName = 63

// Name is the owner of a certificate. It is stored as a subject alternative name of the form
// eider://CLUSTER/node/ID or eider://CLUSTER/operator/NAME.
type Name struct {
	Cluster string
	Role    Role
	ID      string // node ID or operator name
}

func (n Name) String() string { return scheme + "://" + n.Cluster + "/" + string(n.Role) + "/" + n.ID }

// Check returns an error if the name is invalid. The cluster name is the host of a URI, so it must
// consist of labels (RFC 5280 section 4.2.1.6).
func (n Name) Check() error {
	hasEmptyLabel := strings.HasPrefix(n.Cluster, ".") || strings.HasSuffix(n.Cluster, ".") || strings.Contains(n.Cluster, "..")
	switch {
	case !isValidID(n.Cluster) || hasEmptyLabel:
		return fmt.Errorf("invalid cluster name %q for a certificate; "+
			"use 1 to %d letters, digits, '-' or '_', in labels separated by single dots; for example \"eider\"",
			n.Cluster, maxName)
	case n.Role != RoleNode && n.Role != RoleOperator:
		return fmt.Errorf("invalid role %q; valid roles: node, operator", n.Role)
	case !isValidID(n.ID):
		return fmt.Errorf("invalid name %q for the role %s; use 1 to %d letters, digits, '.', '-' or '_'; for example \"ns1\"",
			n.ID, n.Role, maxName)
	}
	return nil
}

func isValidID(s string) bool {
	return s != "" && len(s) <= maxName && !strings.ContainsFunc(s, isInvalidIDRune)
}

func isInvalidIDRune(r rune) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
		return false
	}
	return r != '.' && r != '-' && r != '_'
}

func (n Name) uri() *url.URL {
	return &url.URL{Scheme: scheme, Host: n.Cluster, Path: "/" + string(n.Role) + "/" + n.ID}
}

var errNoName = errors.New("not a certificate of an Eider cluster: " +
	"it requires a URI of the form eider://CLUSTER/node/ID or eider://CLUSTER/operator/NAME")

// NameOf returns the owner of a certificate. A certificate with several eider URIs is invalid,
// since their order must not matter.
func NameOf(cert *x509.Certificate) (Name, error) {
	found := ""
	for _, u := range cert.URIs {
		if u.Scheme != scheme {
			continue
		}
		if found != "" {
			return Name{}, fmt.Errorf("the certificate has two names, %s and %s; only one is allowed", found, u)
		}
		found = u.String()
	}
	if found == "" {
		return Name{}, errNoName
	}
	return ParseName(found)
}

// ParseName parses the result of Name.String.
func ParseName(s string) (Name, error) {
	rest, ok := strings.CutPrefix(s, scheme+"://")
	parts := strings.Split(rest, "/")
	if !ok || len(parts) != 3 {
		return Name{}, fmt.Errorf("%.200q is neither eider://CLUSTER/node/ID nor eider://CLUSTER/operator/NAME", s)
	}
	n := Name{parts[0], Role(parts[1]), parts[2]}
	return n, n.Check()
}
