package setupcmd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
)

func TestNewClusterNeverGuessesItsSecret(t *testing.T) {
	tests := []struct {
		name     string
		secrets  int
		isRecord bool // the host has recorded that the second secret has retired the first
		isCopy   bool // the secrets are a copy for a host without a configuration
		named    int  // number of the secret in --secret; 0: none
		want     int  // number of the current secret; 0: no record is needed
		refusal  string
	}{
		{name: "one secret needs no choice", secrets: 1},
		{name: "several secrets need --secret", secrets: 2, refusal: "add --secret"},
		{name: "--secret chooses", secrets: 2, named: 2, want: 2},
		{name: "a record chooses", secrets: 2, isRecord: true, want: 2},
		{name: "a later secret makes the record uncertain", secrets: 3, isRecord: true, refusal: "add --secret"},
		{name: "--secret overrides the record", secrets: 3, isRecord: true, named: 3, want: 3},
		{name: "a retired secret cannot be named", secrets: 2, isRecord: true, named: 1, refusal: "is retired"},
		{name: "a retired secret is not used as the only one", secrets: 1, isRecord: true, refusal: "add --secret"},
		{name: "a copy follows its record", isCopy: true, secrets: 2, isRecord: true, named: 1, want: 2},
		{name: "a copy without a record uses the named secret", isCopy: true, secrets: 2, named: 1},
		{name: "a copy may name the successor", isCopy: true, secrets: 3, isRecord: true, named: 3},
		{name: "a copy of only a retired secret is refused", isCopy: true, secrets: 1, isRecord: true, named: 1, refusal: "is retired"},
		{name: "an uncertain record still retires", isCopy: true, secrets: 3, isRecord: true, named: 1, refusal: "is retired"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "secret.key")
			require.NoError(t, access.Init(path))
			first, err := access.SecretIDOf(path)
			require.NoError(t, err)
			secondFile, second, err := access.AddSecretFile(path, "")
			require.NoError(t, err)
			thirdFile, third, err := access.AddSecretFile(path, "")
			require.NoError(t, err)

			files := []string{"", path, secondFile, thirdFile}
			ids := []string{"", first, second, third}
			for _, file := range files[1+tt.secrets:] {
				require.NoError(t, os.Remove(file))
			}
			if tt.isRecord {
				require.NoError(t, access.WriteSecretRecord(path, access.SecretChoice{Current: second, Retired: []string{first}}))
			}

			choice, err := chooseOwnSecret(path, files[tt.named])
			if tt.isCopy {
				choice, err = chooseFirstSecret(filepath.Join(t.TempDir(), "secret.key"), files[tt.named])
			}

			if tt.refusal != "" {
				assert.ErrorContains(t, err, tt.refusal)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, ids[tt.want], choice.Current)
		})
	}
}

func TestTakeoverRefusesAnotherSecret(t *testing.T) {
	own := filepath.Join(t.TempDir(), "secret.key")
	other := filepath.Join(t.TempDir(), "secret.key")
	require.NoError(t, access.Init(own))
	require.NoError(t, access.Init(other))

	assert.ErrorContains(t, checkSameSecret(other, []string{own}), "differs from the secret of the node")
	assert.NoError(t, checkSameSecret(own, []string{other, own}))
	assert.NoError(t, checkSameSecret(other, nil))
}
