package monitor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// addSecretMismatches adds each node whose secret_file does not decrypt the stored keys, or differs
// from that of the other nodes.
func (l *problemList) addSecretMismatches(st ClusterStatus) {
	source := secretSource(st)
	for i := range st.Nodes {
		n := &st.Nodes[i]
		c := codeSecretWrong
		if n.SecretID == access.NoSecret || n.Conditions.Secret.FileError != "" || n.Conditions.Secret.Missing != "" {
			c = codeSecretMissing
		}
		if !hasUnusableKeys(n) || (n.Witness && n.SecretID == access.NoSecret) { // a witness may lack it on purpose
			c = c.asWarning()
		}
		usable := slices.DeleteFunc(slices.Clone(n.NewSecrets), func(id string) bool { return IsSecretSuperseded(st.Nodes, id) })
		if cause := secretCause(n, source); cause != "" {
			l.addAtNode(c, n, cause, secretRemedy(st, n, source))
		} else if len(usable) > 0 {
			l.addAtNode(codeSecretNotSwitched, n, "the cluster has not switched to the new secret "+strings.Join(usable, ", "),
				"give it to all hosts, and run `eider key switch-secret`: see problems.md#secret_not_switched")
		}
		if n.ID == st.Leader() && len(n.PreviousSecrets) > 0 {
			l.addAtNode(codeSecretNotRetired, n, "the replacement of the secret "+strings.Join(n.PreviousSecrets, ", ")+" is unfinished",
				"keep a copy of the new secret off-site, and run `eider key retire-secret`")
		}
	}
}

// IsSecretSuperseded reports whether a node knows that a rekey has ruled out the switch to a secret.
func IsSecretSuperseded(nodes []NodeStatus, id string) bool {
	return slices.ContainsFunc(nodes, func(n NodeStatus) bool { return n.Rekey != nil && slices.Contains(n.Rekey.Superseded, id) })
}

// hasUnusableKeys reports whether the file of a node fails to decrypt a key.
func hasUnusableKeys(n *NodeStatus) bool {
	return n.Conditions.Secret.Unusable > 0 || n.KeysClosed > 0 || n.Conditions.UndecryptableKeytabs > 0
}

// secretSource returns a node with the right file, or nil. Of the files that decrypt all keys, that
// is the most common one, or the leader's in case of a tie.
func secretSource(st ClusterStatus) (source *NodeStatus) {
	isWrong := map[string]bool{"": true, access.NoSecret: true}
	for i := range st.Nodes {
		if n := &st.Nodes[i]; n.Conditions.Secret.Unusable > 0 && n.Conditions.Secret.FileError == "" {
			isWrong[n.SecretID] = true // also on nodes that cannot tell, or have not noticed yet
		}
	}
	counts := map[string]int{}
	most := 0
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if isWrong[n.SecretID] || hasUnusableKeys(n) || n.Conditions.Secret.Missing != "" {
			continue
		}
		counts[n.SecretID]++
		if count := counts[n.SecretID]; count > most || (count == most && n.ID == st.Leader()) {
			source = n
			most = count
		}
	}
	return source
}

// secretCause returns the problem with the file of a node, or "".
func secretCause(n, source *NodeStatus) string {
	switch state := &n.Conditions.Secret; {
	case state.Unusable > 0:
		return unusableKeysCause(state)
	case state.Missing != "":
		return "no file with the current secret " + state.Missing
	case source != nil && n.SecretID == access.NoSecret:
		return "no secret_file that it can use, so it cannot decrypt keys"
	case source != nil && n.SecretID != "" && n.SecretID != source.SecretID:
		return "its secret_file differs from that of the other nodes, so it cannot decrypt keys"
	case n.KeysClosed > 0:
		return fmt.Sprintf("cannot decrypt the keys of %d signed zones", n.KeysClosed)
	case n.Conditions.UndecryptableKeytabs > 0:
		return "cannot decrypt keytab entries, so it refuses the Kerberos tickets for them"
	}
	return ""
}

func unusableKeysCause(state *access.SecretState) string {
	labels := strings.Join(state.Labels, ", ")
	if state.Unusable > len(state.Labels) {
		labels += ", ..."
	}
	keys := fmt.Sprintf("%s (%s)", phrase.Count(state.Unusable, "key"), labels)
	if state.FileError != "" {
		return "no secret_file that it can use for " + keys + strings.TrimPrefix(state.FileError, access.ErrNoSecret.Error())
	}
	return "its secret_file does not decrypt " + keys
}

func secretRemedy(st ClusterStatus, n, source *NodeStatus) string {
	for _, id := range append([]string{n.Conditions.Secret.Missing}, n.PreviousSecrets...) {
		at := slices.IndexFunc(st.Nodes, func(other NodeStatus) bool { return slices.Contains(other.SecretFiles, id) })
		if at >= 0 && !slices.Contains(n.SecretFiles, id) {
			return fmt.Sprintf("do not create a new secret; copy the secret %s from node %s: see recovery.md#replace-the-secret",
				id, st.Nodes[at].ID)
		}
	}

	if source != nil && (source.SecretID != n.SecretID || n.Conditions.Secret.FileError != "") {
		return fmt.Sprintf("do not create a new secret; copy `/etc/eider/secret.key` (the secret_file) from node %s, "+
			"with the command in problems.md#secret_missing", source.ID)
	}

	if state := &n.Conditions.Secret; state.IsPartial && (!state.IsAdopted || state.Remembered > 0) {
		return "keep this file, which the other keys need; before you restart a node, see recovery.md#keys-with-different-secrets"
	}

	for i := range st.Nodes {
		if other := &st.Nodes[i]; other.Conditions.Secret.Remembered > 0 {
			return fmt.Sprintf("do not restart node %s, which still has the secret in memory; on its host, "+
				"`%s` prints the right content of the file: see problems.md#secret_wrong",
				other.ID, suggest.Command("eider key export-secret -n=%v", other.ID))
		}
	}

	if n.Conditions.Secret.IsAdopted {
		return "replace or remove these keys: see recovery.md#the-secret-is-lost"
	}
	return "do not create a new secret; copy the secret_file that encrypted them to every node; " +
		"if no copy exists, see recovery.md#the-secret-is-lost for `eider key adopt-secret`"
}

// addRekey adds an unfinished rekey, in place of the problems that describe its single steps.
func (l *problemList) addRekey(st ClusterStatus) {
	current := mostCurrent(st)
	if current == nil || (!current.Rekey.IsUnfinished() && !current.Rekey.MustStartOver()) {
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
	cause := "the old CA still gives full access"
	next := "run `eider cluster rekey finish` on the host of node " + r.Host
	if r.TrustEnded {
		cause = "the old secret may still be in use"
		next = "run `eider cluster rekey finish` on the host of a voter"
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

// addStolenKeys adds the keys that a thief has, as one problem: a theft concerns all keys at once.
func (l *problemList) addStolenKeys(st ClusterStatus) {
	current := mostCurrent(st)
	if current == nil {
		return
	}

	// A node without the secret, such as a witness, recognizes no key.
	c := &current.Conditions
	for i := range st.Nodes {
		if n := &st.Nodes[i]; current.SecretID == access.NoSecret && n.Conditions.StolenKeys > c.StolenKeys {
			c = &n.Conditions
		}
	}
	if c.StolenKeys == 0 {
		return
	}

	labels := strings.Join(c.StolenKeyLabels, ", ")
	if c.StolenKeys > len(c.StolenKeyLabels) {
		labels += ", ..."
	}
	l.add(codeKeysStolen, Problem{
		Cause: fmt.Sprintf("the cluster still uses %s from a stolen host (%s)", phrase.Count(c.StolenKeys, "key"), labels),
		Next:  "`eider key list-stolen` prints the commands that replace them; to keep one, run `eider key accept-stolen ID`",
	})
}
