package monitor

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	// credentialWarnBefore is the time before the expiration of a token or operator certificate at
	// which it is reported. Both are valid for 90 days by default.
	credentialWarnBefore = 14 * 24 * time.Hour
	// maxListedTokens is the maximum number of expiring tokens in a status, and of expired ones.
	maxListedTokens = 20
)

// nodeCertificateEffect describes a cluster with expired certificates.
const nodeCertificateEffect = "the node cannot reconnect to others, and without a quorum, changes stop and signatures expire"

func nextRenewNode(id string) string {
	return fmt.Sprintf("on a host of `eider setup`, run `sudo %s`; in the directory of `eider cluster init`, run `%s`, "+
		"and pipe `%s` into `sudo eider setup --files -` on its host", suggest.Command("eider cluster invite %v", id),
		suggest.Command("eider certificate node %v --force", id), suggest.Command("eider cluster files %v", id))
}

// expiration describes the end of a certificate of a node.
type expiration struct {
	subject      string
	due, expires time.Time
	effect, next string
}

func (e expiration) isDue(now time.Time) bool { return !e.expires.IsZero() && !now.Before(e.due) }

func (e expiration) describe(now time.Time) string {
	if now.Before(e.expires) {
		return fmt.Sprintf("%s expires %s; then %s", e.subject, formatTime(e.expires), e.effect)
	}
	return fmt.Sprintf("%s expired %s, and its clock shows %s; %s", e.subject, formatTime(e.expires), formatTime(now), e.effect)
}

// clusterExpiration returns the expiration of the certificate of the cluster port, or that of its CA
// if a renewal would not help.
func clusterExpiration(n *NodeStatus) expiration {
	own := expiration{"its certificate", n.CertificateDue, n.CertificateExpires, nodeCertificateEffect, nextRenewNode(n.ID)}
	ca := expiration{
		"its CA", n.CADue, n.CAExpires, nodeCertificateEffect,
		"where the CA key is, replace the CA, starting with `eider certificate rotate-ca`",
	}

	if !ca.expires.After(own.expires) || !own.isDue(n.Clock) {
		return ca
	}
	return own
}

// CertificateWarning describes a certificate of this node or another member that is due for renewal.
// It returns "" if there is none.
func CertificateWarning(n *NodeStatus) string {
	if e := clusterExpiration(n); e.isDue(n.Clock) {
		return "node " + n.ID + ": " + e.describe(n.Clock)
	}
	if len(n.ExpiringPeers) == 0 {
		return ""
	}
	id := slices.Min(slices.Collect(maps.Keys(n.ExpiringPeers)))
	e := expiration{subject: "the certificate of node " + id, expires: n.ExpiringPeers[id], effect: nodeCertificateEffect}
	return "node " + n.ID + " reports that " + e.describe(n.Clock)
}

// addCertificates adds the certificates of a node that expire soon by its own clock.
func (l *problemList) addCertificates(n *NodeStatus) {
	const nextRenewPublic = "renew it with its CA; the node loads the new files automatically"
	for _, e := range []expiration{
		{"the certificate for DNS over TLS", n.QueryCertDue, n.QueryCertExpires, "encrypted queries and transfers fail", nextRenewPublic},
		{"the certificate for http_loc", n.HTTPCertDue, n.HTTPCertExpires, "browsers and API clients reject the node", nextRenewPublic},
		clusterExpiration(n),
	} {
		switch {
		case !e.isDue(n.Clock):
		case n.Clock.Before(e.expires):
			l.addAtNode(codeCertificateExpiring, n, e.describe(n.Clock), e.next)
		default:
			l.addAtNode(codeCertificateExpired, n, e.describe(n.Clock), "if that time is wrong, correct the clock; otherwise "+e.next)
		}
	}
	if n.TrustsOldCA {
		l.addAtNode(codeCANotRetired, n, "it still accepts the certificates of an old CA",
			"finish the replacement with `eider certificate retire-ca`: see access.md#replace-the-ca")
	}
	for _, text := range n.Conditions.CertificateErrors {
		l.addAtNode(codeCertificateNotLoaded, n, "it cannot load its certificate files: "+text,
			"correct the files on its host; `eider certificate show FILE` shows a certificate")
	}
}

// ExpiringTokens returns the tokens that Problems reports: the next ones to expire, and those that
// have expired last.
func ExpiringTokens(all []tokens.Token, now time.Time) []tokens.Token {
	due := slices.DeleteFunc(slices.Clone(all), func(t tokens.Token) bool { return !t.Expired(now.Add(credentialWarnBefore)) })
	slices.SortStableFunc(due, func(a, b tokens.Token) int { return a.Expires.Compare(b.Expires) })
	expired := 0
	for expired < len(due) && due[expired].Expired(now) {
		expired++
	}
	return due[max(0, expired-maxListedTokens):min(len(due), expired+maxListedTokens)]
}

func (l *problemList) addTokens(expiring []tokens.Token, now time.Time) {
	for _, t := range expiring {
		rotate := suggest.Command("eider token rotate %v", t.Name)
		if t.Lifetime() <= credentialWarnBefore { // the new secret would be reported at once
			rotate = suggest.Command("eider token rotate %v --expires 90d", t.Name)
		}
		c := codeTokenExpiring
		verb := "expires"
		effect := " (the old one works for up to a day)"
		if t.Expired(now) {
			c = codeTokenExpired
			verb = "expired"
			effect = ""
		}
		l.add(c, Problem{
			Subject: "token " + t.Name,
			Cause:   fmt.Sprintf("token %s %s %s", t.Name, verb, formatTime(t.Expires)),
			Next: fmt.Sprintf("run `%s`, and give its program the new secret%s; if no program needs the token, run `%s`",
				rotate, effect, suggest.Command("eider token remove %v", t.Name)),
		})
	}
}

// addOperatorCertificates adds each operator whose newest certificate, of those that any node has
// seen, expires soon or has expired. Both have one code, or alerts would announce that the problem has ended.
func (l *problemList) addOperatorCertificates(st ClusterStatus, now time.Time) {
	newest := map[string]time.Time{}
	due := map[string]time.Time{}
	for i := range st.Nodes {
		for name, expires := range st.Nodes[i].Conditions.Operators {
			if expires.After(newest[name]) {
				newest[name] = expires
				due[name] = st.Nodes[i].Conditions.OperatorsDue[name]
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(newest)) {
		if newest[name].Sub(now) > credentialWarnBefore || !now.After(due[name]) {
			continue
		}

		cause := "the certificate of operator %s expires %s; then commands that use it fail"
		if now.After(newest[name]) {
			cause = "the certificate of operator %s expired %s; commands that use it fail"
		}
		l.add(codeOperatorExpiring, Problem{
			Subject: "operator " + name,
			Cause:   fmt.Sprintf(cause, name, formatTime(newest[name])),
			Next: fmt.Sprintf("in the directory with the CA key, run `%s`, and connect with it once; if the operator has left, run `%s`",
				suggest.Command("eider certificate operator %v --force", name), suggest.Command("eider certificate revoke %v", name)),
		})
	}
}

// addKerberosFailures adds the latest client that a node has refused for each cause.
func (l *problemList) addKerberosFailures(n *NodeStatus) {
	for _, f := range n.Conditions.KerberosFailures {
		l.addAtNode(codeKerberosRefused, n,
			fmt.Sprintf("it refused a Kerberos client at %s (%s, last attempt %s): %s", f.From, f.Cause, formatTime(f.Time), f.Why),
			f.Remedy)
	}
}
