package monitor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/suggest"
)

// addRekey adds an unfinished rekey, in place of the problems that describe its single steps.
func (l *problemList) addRekey(st ClusterStatus) {
	current := mostCurrent(st)
	if current == nil || !current.Rekey.IsUnfinished() && !current.Rekey.MustStartOver() {
		return
	}
	*l = slices.DeleteFunc(*l, func(p Problem) bool {
		return slices.Contains([]string{codeCANotRetired.name, codeSecretNotSwitched.name, codeSecretNotRetired.name}, p.Code)
	})
	r := current.Rekey
	if r.MustStartOver() {
		l.add(codeRekeyUnfinished, Problem{
			Cause: "no CA was created after the theft of " + strings.Join(r.NewlyStolen, ", ") +
				", so the thief may still have full access",
			Next: "run `eider cluster rekey` on the host of a voter that you still trust",
		})
		return
	}
	var lacking []string
	for i := range st.Nodes {
		if n := &st.Nodes[i]; n.CertificateCA != r.CA && (n.ID != r.Host || r.TrustEnded) { // that host comes last
			lacking = append(lacking, n.ID)
		}
	}
	cause, next := "the old CA still gives full access", "run `eider cluster rekey finish` on the host of node "+r.Host
	if r.TrustEnded {
		cause, next = "the old secret may still be in use", "run `eider cluster rekey finish` on the host of a voter"
	}
	switch {
	case lacking == nil:
	case r.TrustEnded:
		next = fmt.Sprintf("run `%s`, and its commands on those hosts; then %s", suggest.Command("eider cluster invite %v", lacking), next)
	default:
		next = fmt.Sprintf("run the printed commands on %s (`eider cluster rekey` prints new ones); then %s",
			strings.Join(lacking, ", "), next)
	}
	if !r.TrustEnded && slices.ContainsFunc(st.Nodes, func(n NodeStatus) bool { return n.ID == r.Host && n.Role == RoleUnreachable }) {
		next += "; if that host is lost, see reference/rekey.md#if-the-first-host-is-lost"
	}
	l.add(codeRekeyUnfinished, Problem{Cause: "the rekey of " + formatTime(r.Started) + " is unfinished, so " + cause, Next: next})
}
