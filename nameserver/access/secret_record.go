package access

import (
	"context"
	"encoding/json"
	"io"
	"path/filepath"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/usertext"
)

// The files of retired secrets stay on a host, since old backups need them. Only the SecretChoice of
// the cluster says which file is current, and it is lost with the data. A cluster that is created
// again would thus use the secret_file, which is the oldest secret and may be stolen.
//
// So a host can keep a copy of the choice next to its secrets: the record. Until its cluster has a
// choice of its own, a node follows the record. It contains only fingerprints.

const (
	// secretRecordName does not start like a secret_file, which scripts match with "secret.key.*".
	secretRecordName = "secret-state.json"
	maxSecretRecord  = 64 << 10
)

// SecretRecordPath returns the location of the record for the secret_file at path.
func SecretRecordPath(path string) string { return filepath.Join(filepath.Dir(path), secretRecordName) }

// ReadSecretRecord returns the record for the secret_file at path. It is zero if the file is missing or invalid.
func ReadSecretRecord(path string) SecretChoice {
	var choice SecretChoice
	text, err := usertext.ReadFile(SecretRecordPath(path), maxSecretRecord)
	if err != nil || json.Unmarshal(text, &choice) != nil {
		return SecretChoice{}
	}
	return choice
}

// WriteSecretRecord replaces the record for the secret_file at path.
func WriteSecretRecord(path string, choice SecretChoice) error {
	return atomicfile.Replace(SecretRecordPath(path), 0o644, func(w io.Writer) error { return json.NewEncoder(w).Encode(choice) })
}

// SecretIDOf returns the fingerprint of the secret in one file.
func SecretIDOf(file string) (string, error) {
	secret, err := parseSecret(file)
	if err != nil {
		return "", err
	}
	return fingerprintText(secret), nil
}

// FollowSecretRecord stores the record of this host as the choice of a cluster that has none, so that
// further nodes follow it, too. The caller must verify that this node is the only member.
func (e *Editor) FollowSecretRecord(ctx context.Context) (record.Result, error) {
	if e.Secret.path == "" || e.Secret.Choice().Current != "" {
		return record.Result{}, nil
	}

	recorded := ReadSecretRecord(e.Secret.path)
	if recorded.Current == "" || !slices.Contains(e.Secret.FileIDs(), recorded.Current) {
		return record.Result{}, nil
	}

	return e.editChoice(ctx, func(_ Reader, c *SecretChoice) error {
		if c.Current == "" {
			*c = SecretChoice{Current: recorded.Current, Previous: recorded.Previous, Retired: recorded.Retired, IsSwitched: true}
		}
		return nil
	})
}
