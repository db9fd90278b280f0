package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

func (s *accessOps) listSecrets(r *request) (any, error) {
	nodes := s.status.Cluster(r.Context()).Nodes
	found := s.access.Secret.Inventory()
	for i := range nodes {
		n := &nodes[i]
		found.AddNode(n.ID, n.SecretFiles)
		if n.Level < record.ReencryptLevel && n.SecretID != "" && n.SecretID != access.NoSecret { // it reports only one
			found.AddNode(n.ID, []string{n.SecretID})
		}
	}
	for i := range found.Secrets {
		if info := &found.Secrets[i]; info.State == access.SecretNew && monitor.IsSecretSuperseded(nodes, info.ID) {
			info.State = "superseded"
		}
	}
	return found, nil
}

func (s *accessOps) switchSecret(r *request) (any, error) {
	id, nodes := r.query.Get("id"), s.status.Cluster(r.Context()).Nodes
	return changedResponse(s.access.SwitchSecret(r.Context(), id, func() error {
		return withStatus(http.StatusConflict, checkMaySwitch(nodes, id))
	}))
}

func (s *accessOps) retireSecrets(r *request) (any, error) {
	return changedResponse(s.access.RetireSecrets(r.Context(), func(id string) error {
		return withStatus(http.StatusConflict, checkNoneHasSecret(s.status.Cluster(r.Context()).Nodes, id))
	}))
}

// checkMaySwitch returns an error if a secret is superseded, or if a member that has any secret lacks it.
func checkMaySwitch(nodes []monitor.NodeStatus, id string) error {
	if monitor.IsSecretSuperseded(nodes, id) {
		return fmt.Errorf("a rekey has superseded the secret %s, which may be stolen; move its files away on all hosts", id)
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
