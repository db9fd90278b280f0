package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// This file has the routes for the *secret* with which the cluster encrypts its stored keys. Each
// node reads the secret from its secret_file, and may have further secrets in files next to it. The
// cluster can *switch* to one of these, and re-encrypts its keys. It can then *retire* the previous
// secrets. If the secret is lost, it can *adopt* another one for new keys.
//
// A *rekey* replaces the CA and the secret, for example after a host was stolen. A secret is
// *superseded* if the thief may have it, and the cluster never switches to it.

// peerUIDKey is the context key of the user ID of a client of the Unix socket.
type peerUIDKey struct{}

// getSecret returns the secret only to users who could also read it from the memory of the process.
func (o *accessOps) getSecret(r *request) (any, error) {
	uid, ok := r.Context().Value(peerUIDKey{}).(uint32)
	isOwner := ok && (uid == 0 || int(uid) == os.Geteuid())
	if !isOwner || o.audit == nil { // a sandbox has no audit log
		return nil, &StatusError{
			http.StatusForbidden,
			"a node returns its secret only on its Unix socket on Linux, to root or its own user; run the command on its host with sudo",
		}
	}

	secret, err := o.access.Secret.Export()
	if err != nil {
		return nil, withStatus(http.StatusConflict, err)
	}

	o.audit.LogAction(r.Context(), "secret of the cluster read", o.appliedIndex(), nil)
	o.log.Warn("secret exported", slog.String("by", r.caller().Who)) // the log level may hide audit lines
	return client.SecretFile{Secret: secret}, nil
}

// postAdoptSecret makes the secret of this node the one for new keys, in place of a lost one. It refuses
// while any node may still have another secret.
func (o *accessOps) postAdoptSecret(r *request) (any, error) {
	st := o.status.Cluster(r.Context())
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if n.ID == st.Responder { // this node
			n.Conditions.Secret = o.access.Secret.Check() // the status may be some seconds old
		}

		if err := checkSecretIsLost(n, o.access.Secret.Fingerprint()); err != nil {
			return nil, withStatus(http.StatusConflict, err)
		}
		for _, id := range n.SecretFiles {
			if !slices.Contains(o.access.Secret.FileIDs(), id) {
				return nil, withStatus(http.StatusConflict,
					fmt.Errorf("node %s also has the secret %s, which may decrypt the keys; give it to all nodes first", n.ID, id))
			}
		}
	}

	return changedResponse(o.access.AdoptSecret(r.Context()))
}

// checkSecretIsLost returns an error if a node may have another secret than the one to adopt.
func checkSecretIsLost(n *monitor.NodeStatus, adopted string) error {
	switch {
	case n.Role == monitor.RoleUnreachable:
		return fmt.Errorf("node %s is unreachable, and may still have the secret; start it, or remove it from the cluster", n.ID)
	case n.Conditions.Secret.Remembered > 0:
		return fmt.Errorf("the secret is not lost: node %s has it in memory; on its host, `%s` prints it",
			n.ID, suggest.Command("eider key export-secret -n=%v", n.ID))
	case n.SecretID != adopted && n.SecretID != access.NoSecret:
		return fmt.Errorf("node %s has another secret_file; give all nodes the same one; "+
			"`eider cluster health` shows whether one of the files decrypts the keys", n.ID)
	}
	return nil
}

// listSecrets lists the secrets of the cluster, and the nodes that have each.
func (o *accessOps) listSecrets(r *request) (any, error) {
	nodes := o.status.Cluster(r.Context()).Nodes
	found := o.access.Secret.Inventory()

	for i := range nodes {
		found.AddNode(nodes[i].ID, nodes[i].SecretFiles)
	}

	for i := range found.Secrets {
		if info := &found.Secrets[i]; info.State == access.SecretNew && monitor.IsSecretSuperseded(nodes, info.ID) {
			info.State = "superseded"
		}
	}
	return found, nil
}

// switchSecret re-encrypts the keys with the secret in the parameter id.
func (o *accessOps) switchSecret(r *request) (any, error) {
	id := r.query.Get("id")
	nodes := o.status.Cluster(r.Context()).Nodes
	checkMembers := func() error { return withStatus(http.StatusConflict, checkMaySwitch(nodes, id)) }

	// Stolen secrets are recorded before the switch, since the re-encryption hides which secret a key had.
	if superseded, isAfterTheft := secretsOfTheft(nodes); isAfterTheft && checkMembers() == nil {
		if err := o.access.RecordStolenSecrets(operator.WithoutRequest(r.Context()), id, superseded); err != nil {
			return changedResponse(record.Result{}, err)
		}
	}

	return changedResponse(o.access.SwitchSecret(r.Context(), id, checkMembers))
}

// secretsOfTheft reports whether the rekey after a theft is unfinished, and returns the unused secrets
// that the thief may have.
func secretsOfTheft(nodes []monitor.NodeStatus) (superseded []string, isAfterTheft bool) {
	rekey := latestRekey(nodes)
	if rekey.MustStartOver() || (rekey.IsUnfinished() && len(rekey.Stolen) > 0) {
		return rekey.Superseded, true
	}
	return nil, false
}

// latestRekey returns the state of a rekey at the most current node, or nil.
func latestRekey(nodes []monitor.NodeStatus) *client.Rekey {
	if len(nodes) == 0 {
		return nil
	}
	return slices.MaxFunc(nodes, func(a, b monitor.NodeStatus) int { return cmp.Compare(a.Applied, b.Applied) }).Rekey
}

// StolenKeys lists the keys of a stolen host that the cluster still uses.
func (o *accessOps) StolenKeys() (client.StolenKeys, error) {
	if o.access == nil {
		return client.StolenKeys{}, errNoKeys
	}
	return o.access.Secret.StolenKeys()
}

// AcceptStolenKeys ends the warning about some stolen keys, or about all if ids is empty.
func (o *accessOps) AcceptStolenKeys(ctx context.Context, ids []string) (record.Result, error) {
	if o.access == nil {
		return record.Result{}, errNoKeys
	}
	return o.access.AcceptStolenKeys(ctx, ids)
}

func (o *accessOps) retireSecrets(r *request) (any, error) {
	return changedResponse(o.access.RetireSecrets(r.Context(), func(id string) error {
		return withStatus(http.StatusConflict, checkNoneHasSecret(o.status.Cluster(r.Context()).Nodes, id))
	}))
}

// checkMaySwitch returns an error if the secret id is superseded, or if a member is unreachable or
// has only other secrets.
func checkMaySwitch(nodes []monitor.NodeStatus, id string) error {
	if monitor.IsSecretSuperseded(nodes, id) {
		return fmt.Errorf("a rekey has superseded the secret %s, which may be stolen; move its files away on all hosts", id)
	}

	// Keys under the new secret count as safe, but the thief can read them as any operator.
	if rekey := latestRekey(nodes); rekey.TrustsOldCAs() && len(rekey.Stolen) > 0 {
		return errors.New("the nodes still trust the stolen CA; `eider cluster rekey finish` ends that, and then switches the secret")
	}

	var lacking []string
	for i := range nodes {
		switch n := &nodes[i]; {
		case n.Role == monitor.RoleUnreachable:
			return fmt.Errorf("node %s is unreachable, and may lack the secret %s; start it, or remove it from the cluster", n.ID, id)
		case n.SecretID != access.NoSecret && !slices.Contains(n.SecretFiles, id):
			lacking = append(lacking, n.ID)
		}
	}

	if lacking == nil {
		return nil
	}
	return fmt.Errorf("the secret %s is missing on node %s; put its file next to the secret_file, with the same owner and mode: "+
		"see recovery.md#replace-the-secret", id, strings.Join(lacking, ", node "))
}

// checkNoneHasSecret returns an error if a member may have a secret that this node lacks.
func checkNoneHasSecret(nodes []monitor.NodeStatus, id string) error {
	for i := range nodes {
		if n := &nodes[i]; n.Role == monitor.RoleUnreachable || slices.Contains(n.SecretFiles, id) || n.Conditions.Secret.Remembered > 0 {
			return fmt.Errorf("values that this node cannot decrypt may need the secret %s, which node %s may still have; "+
				"give it to all nodes first", id, n.ID)
		}
	}
	return nil
}
