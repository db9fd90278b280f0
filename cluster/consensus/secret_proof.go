package consensus

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/record"
)

// From record.SecretProofLevel on, nodes without certificates prove to each other that they have the secret of the
// cluster (peerconn/proof.go). Each node decides from its own state whether it requires that, never from what a peer says:
//
//   - A node without any secret requires nothing, so a cluster that has none, or has lost it, keeps working.
//   - A node that has applied no level cannot know whether its cluster has nodes of an earlier release. It offers a
//     proof, so that the first connections of a new cluster stay valid, but also works without one.

// SecretKeys returns a key for each secret of a node that the cluster has not retired. hasSecret is
// also true if the node has only retired ones, or a file that it cannot use: wrong permissions of
// that file must not open the cluster port.
type SecretKeys func() (keys [][]byte, hasSecret bool)

// secretProof decides about the proofs of a node.
type secretProof struct {
	settings *appliedSettings
	keys     SecretKeys // nil with certificates
}

func newSecretProof(settings *appliedSettings, o *Options) secretProof {
	if o.Keys != nil {
		return secretProof{settings: settings}
	}
	return secretProof{settings: settings, keys: o.SecretKeys}
}

// policy implements [peerconn.Options.Proof].
func (s secretProof) policy() peerconn.ProofPolicy {
	if s.keys == nil {
		return peerconn.ProofPolicy{}
	}

	keys, hasSecret := s.keys()
	level := s.settings.level()
	return peerconn.ProofPolicy{
		Keys:       keys,
		IsOffered:  hasSecret && level == 0,
		IsRequired: hasSecret && level >= record.SecretProofLevel,
	}
}

// pendingKeyIDs identifies the keys that this node will prove once the cluster reaches record.SecretProofLevel.
// It returns nil from then on.
func (s secretProof) pendingKeyIDs() (ids []string) {
	if s.keys == nil || s.settings.level() >= record.SecretProofLevel {
		return nil
	}

	keys, hasSecret := s.keys()
	if hasSecret && len(keys) == 0 {
		return []string{"unusable at node " + s.settings.id} // it will require a proof that nobody can give
	}

	for _, key := range keys {
		sum := sha256.Sum256(key)
		ids = append(ids, hex.EncodeToString(sum[:8]))
	}
	return ids
}

var errSecretsDiffer = errors.New("the members have no secret in common")

// checkSecretIsCommon returns an error if record.SecretProofLevel would cut a member off. Either all members must
// have one secret in common, or none may have any. It asks them, since a node may have restarted
// after the last poll.
func (m *memberManager) checkSecretIsCommon(ctx context.Context, servers []raft.Server) error {
	if m.config.TLS() {
		return nil
	}

	common := m.proof.pendingKeyIDs()
	hasSecret := len(common) > 0

	for _, s := range servers {
		id := string(s.ID)
		if id == m.id || isVacant(&s) {
			continue
		}

		others, err := m.queryProofKeyIDs(ctx, id)
		if err != nil {
			return fmt.Errorf("%w: the secrets of node %s are unknown: %w", errRetry, id, err)
		}

		common = slices.DeleteFunc(common, func(keyID string) bool { return !slices.Contains(others, keyID) })
		if len(common) == 0 && (hasSecret || len(others) > 0) {
			return fmt.Errorf("%w, so node %s could no longer connect to all others; give every node the same usable secret_file, "+
				"also a witness: `eider key list-secrets` shows which nodes have which", errSecretsDiffer, id)
		}
	}
	return nil
}

func (m *memberManager) queryProofKeyIDs(ctx context.Context, id string) ([]string, error) {
	response, err := m.calls.Call(ctx, id, callStatus, nil)
	if err != nil {
		return nil, err
	}

	var answer statusAnswer
	err = json.Unmarshal(response, &answer)
	return answer.ProofKeyIDs, err
}
