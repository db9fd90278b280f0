package setupcmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
)

func TestNewClusterNeverGuessesItsSecret(t *testing.T) {
	for _, tt := range []struct {
		rule     string
		secrets  int
		isRecord bool // the host has recorded that the second secret has retired the first
		isCopy   bool // the secrets are a copy for a host without a configuration
		named    int  // number of the secret in --secret; 0: none
		want     int  // number of the current secret; 0: no record is needed
		refusal  string
	}{
		{rule: "one secret needs no choice", secrets: 1},
		{rule: "several secrets need --secret", secrets: 2, refusal: "add --secret"},
		{rule: "--secret chooses", secrets: 2, named: 2, want: 2},
		{rule: "a record chooses", secrets: 2, isRecord: true, want: 2},
		{rule: "a later secret makes the record uncertain", secrets: 3, isRecord: true, refusal: "add --secret"},
		{rule: "--secret overrides the record", secrets: 3, isRecord: true, named: 3, want: 3},
		{rule: "a retired secret cannot be named", secrets: 2, isRecord: true, named: 1, refusal: "is retired"},
		{rule: "a retired secret is not used as the only one", secrets: 1, isRecord: true, refusal: "add --secret"},
		{rule: "a copy follows its record", isCopy: true, secrets: 2, isRecord: true, named: 1, want: 2},
		{rule: "a copy without a record uses the named secret", isCopy: true, secrets: 2, named: 1},
		{rule: "a copy may name the successor", isCopy: true, secrets: 3, isRecord: true, named: 3},
		{rule: "a copy of only a retired secret is refused", isCopy: true, secrets: 1, isRecord: true, named: 1, refusal: "is retired"},
		{rule: "an uncertain record still retires", isCopy: true, secrets: 3, isRecord: true, named: 1, refusal: "is retired"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "secret.key")
			initErr := access.Init(path)
			first, firstErr := access.SecretIDOf(path)
			secondFile, second, secondErr := access.AddSecretFile(path, "")
			thirdFile, third, thirdErr := access.AddSecretFile(path, "")
			files := []string{"", path, secondFile, thirdFile}
			ids := []string{"", first, second, third}

			err := errors.Join(initErr, firstErr, secondErr, thirdErr)
			for _, file := range files[1+tt.secrets:] {
				err = errors.Join(err, os.Remove(file))
			}
			if tt.isRecord {
				err = errors.Join(err, access.WriteSecretRecord(path, access.SecretChoice{Current: second, Retired: []string{first}}))
			}
			if err != nil {
				t.Fatal(err)
			}

			choice, err := chooseOwnSecret(path, files[tt.named])
			if tt.isCopy {
				choice, err = chooseFirstSecret(filepath.Join(t.TempDir(), "secret.key"), files[tt.named])
			}
			if (err != nil) != (tt.refusal != "") || (err != nil && !strings.Contains(err.Error(), tt.refusal)) {
				t.Fatalf("got the error %v, want %q", err, tt.refusal)
			}
			if err == nil && choice.Current != ids[tt.want] {
				t.Errorf("got %+v, want the current secret %q", choice, ids[tt.want])
			}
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
