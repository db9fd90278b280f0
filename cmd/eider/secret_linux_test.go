package main

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Each kind of key, also as the only one, protects the secret that encrypts it.
func TestReplacedSecretIsNoticedRepairedOrAdopted(t *testing.T) {
	keytab, err := base64.StdEncoding.DecodeString("BQIAAAAqAAIAAVQAA0ROUwABbgAAAAEAAAABAQARABAwMTIzNDU2Nzg5YWJjZGVm")
	require.NoError(t, err)
	for _, tt := range []struct{ label, create, replace string }{
		{"TSIG key k.", "eider key add k; eider acl add --zone a.test --key k --allow update", "eider key add k"},
		{"keytab entry", `eider keytab import "$PWD/keytab"`, `eider keytab import "$PWD/keytab"`},
		{
			"of zone a.test.", `eider zone create a.test dnssec=on; eider dnssec export a.test "$PWD/keys"`,
			`eider dnssec import a.test "$PWD"/keys/*.private; eider record add new.a.test A 192.0.2.1`,
		},
		{"deleted zone a.test.", "eider zone create a.test dnssec=on; eider zone delete --force a.test", "eider zone list"},
	} {
		t.Run(tt.label, func(t *testing.T) {
			t.Parallel()
			n := startAdviceNode(t)
			path := filepath.Join(n.dir, "secret.key")
			waitProblem := func(code, next string) {
				t.Helper()
				testenv.Until(t, "health reports "+code+" with "+next, func() bool {
					out, _ := n.paste("eider cluster health")
					return strings.Contains(out, "CRITICAL "+code) && strings.Contains(out, tt.label) && strings.Contains(out, next)
				})
			}
			wantRefused := func(line, reason string) {
				t.Helper()
				out, status := n.paste(line)
				require.NotEqual(t, exit.OK, status, line)
				require.Contains(t, out, reason, line)
			}
			require.NoError(t, os.WriteFile(filepath.Join(n.dir, "keytab"), keytab, 0o600))
			n.must("eider zone create b.test")
			n.must(strings.Split(tt.create, "; ")...)
			original, err := os.ReadFile(path)
			require.NoError(t, err)

			require.NoError(t, os.Remove(path))
			waitProblem("secret_missing", "export-secret")
			out, status := n.paste("eider cluster wait --can-stop --timeout 200ms")
			assert.NotEqual(t, exit.OK, status, "the last copy of the secret can stop: %s", out)
			n.must("eider key init-secret --force")
			wantRefused("eider key adopt-secret", "not lost")
			assert.Equal(t, string(original), n.must("eider key export-secret"), "the node has forgotten its secret")

			n.Stop(n.node)
			require.NoError(t, n.Start(n.node))
			n.must("eider cluster wait --leader")
			waitProblem("secret_wrong", "adopt-secret")
			encrypting := []string{"eider key add new", "eider zone set b.test dnssec=on", `eider keytab import "$PWD/keytab"`}
			for _, line := range append(encrypting, "eider key export-secret") {
				wantRefused(line, "another secret")
			}
			n.must("eider key adopt-secret")
			for line := range strings.SplitSeq(tt.replace, "; ") {
				out := n.must(line)
				assert.NotContains(t, out, "dnssec=on", "%s gives needless advice", line)
				assert.NotContains(t, out, "cannot be signed", "%s gives needless advice", line)
			}
			n.must(encrypting...)
			wantRefused("eider key add new", "exists")
			testenv.Until(t, "the problem ends", func() bool {
				out, _ := n.paste("eider cluster health")
				return !strings.Contains(out, "secret_")
			})
		})
	}
}

func TestKeysWithDifferentSecretsEndWithOne(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	path := filepath.Join(n.dir, "secret.key")
	n.must("eider key add saved", `eider backup "$PWD/saved.backup"`, "eider key remove saved")
	require.NoError(t, os.Rename(path, path+".saved"))
	n.must("eider key init-secret", "eider zone create a.test dnssec=on")
	require.NoError(t, os.Rename(path+".saved", path))
	n.must(`eider restore --yes --with-credentials "$PWD/saved.backup"`)
	testenv.Until(t, "health advises to keep the file", func() bool {
		out, _ := n.paste("eider cluster health")
		return strings.Contains(out, "recovery.md#keys-with-different-secrets")
	})

	require.NoError(t, os.WriteFile(path+".exported", []byte(n.must("eider key export-secret")), 0o600))
	n.must(`eider key new-secret --from "$PWD/secret.key.exported"`, "eider key switch-secret", "eider key retire-secret")
	require.NoError(t, os.Remove(path))
	n.Stop(n.node)
	require.NoError(t, n.Start(n.node))
	n.must("eider cluster wait --leader", "eider record add new.a.test A 192.0.2.1", "eider key export saved")
}

func TestKeysOfReplacedSecretReturnWithWarning(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	wantWarnings := func(want bool) {
		t.Helper()
		for _, line := range []string{"eider zone undelete a.test", `eider restore --exact --dry-run "$PWD/old.backup"`} {
			out := n.must(line)
			assert.Equal(t, want, strings.Contains(out, "stolen"), "%s: want a warning", line)
		}
	}
	n.must("eider key add k", "eider zone create a.test dnssec=on", `eider backup "$PWD/old.backup"`, "eider zone delete --force a.test")
	wantWarnings(false)
	n.must("eider zone delete --force a.test", "eider key new-secret", "eider key switch-secret", "eider key retire-secret")
	wantWarnings(true)
}
