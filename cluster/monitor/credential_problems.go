package monitor

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/suggest"
)

const (
	// credentialWarnBefore is the time before the expiration of a token or operator certificate at
	// which it is reported. Both are valid for 90 days by default.
	credentialWarnBefore = 14 * 24 * time.Hour
	// maxListedTokens is the maximum number of expiring tokens in a status, and of expired ones.
	maxListedTokens = 20
)

func nextRenewNode(id string) string {
	return fmt.Sprintf("in the directory with the CA key, run `%s`, then unpack the tar archive from `%s` on its host, "+
		"which also replaces its configuration and secret; the commands are in problems.md#certificate_expired",
		suggest.Command("eider certificate node %v --force", id), suggest.Command("eider cluster files %v", id))
}

// addCertificates adds the certificates of a node that expire soon by its own clock.
func (l *problemList) addCertificates(n *NodeStatus) {
	add := func(subject string, due, expires time.Time, next string) {
		switch {
		case expires.IsZero() || n.Clock.Before(due):
		case n.Clock.Before(expires):
			l.addAtNode(codeCertificateExpiring, n, fmt.Sprintf("%s expires %s", subject, formatTime(expires)), next)
		default:
			l.addAtNode(codeCertificateExpired, n,
				fmt.Sprintf("%s expired %s, and its clock shows %s", subject, formatTime(expires), formatTime(n.Clock)),
				"if that time is wrong, correct the clock; otherwise "+next)
		}
	}
	const nextRenewPublic = "renew it with its CA; the node loads the new files automatically"
	add("the certificate for DNS over TLS", n.QueryCertDue, n.QueryCertExpires, nextRenewPublic)
	add("the certificate for http_loc", n.HTTPCertDue, n.HTTPCertExpires, nextRenewPublic)
	if n.CAExpires.Before(n.CertificateExpires) {
		add("its CA", n.CAExpires.Add(-pki.WarnBefore), n.CAExpires,
			"in the directory with the CA key, replace the CA, starting with `eider certificate rotate-ca`")
	} else {
		add("its certificate", n.CertificateExpires.Add(-pki.WarnBefore), n.CertificateExpires, nextRenewNode(n.ID))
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
		c, verb, effect := codeTokenExpiring, "expires", " (the old one works for up to a day)"
		if t.Expired(now) {
			c, verb, effect = codeTokenExpired, "expired", ""
		}
		l.add(c, Problem{
			Cause: fmt.Sprintf("token %s %s %s", t.Name, verb, formatTime(t.Expires)),
			Next: fmt.Sprintf("run `%s`, and give its program the new secret%s; if no program needs the token, run `%s`",
				rotate, effect, suggest.Command("eider token remove %v", t.Name)),
		})
	}
}

// addOperatorCertificates adds each operator whose newest certificate, of those that any node has
// seen, expires soon.
func (l *problemList) addOperatorCertificates(st ClusterStatus, now time.Time) {
	newest := map[string]time.Time{}
	for i := range st.Nodes {
		for name, expires := range st.Nodes[i].Conditions.Operators {
			if expires.After(newest[name]) {
				newest[name] = expires
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(newest)) {
		if left := newest[name].Sub(now); left > 0 && left <= credentialWarnBefore {
			l.add(codeOperatorExpiring, Problem{
				Cause: fmt.Sprintf("the certificate of operator %s expires %s", name, formatTime(newest[name])),
				Next: fmt.Sprintf("in the directory with the CA key, run `%s`, and connect with it once",
					suggest.Command("eider certificate operator %v --force", name)),
			})
		}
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
