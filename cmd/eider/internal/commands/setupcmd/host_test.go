package setupcmd

import (
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// emptyHost returns a host of --dir without files.
func emptyHost(t *testing.T) *host {
	app := &cli.App{Writer: io.Discard, ErrWriter: io.Discard, Metadata: map[string]any{}}
	return &host{c: cli.NewContext(app, new(flag.FlagSet), nil), dir: t.TempDir(), backupDir: "backups"}
}

// configOf returns the configuration of node ns1. Its host names keep the checks from opening ports.
func configOf(t *testing.T, keys, operatorHost string) *nodefiles.Files {
	t.Helper()
	node, err := config.ParseInitialNode("ns1=localhost:4321:10053")
	require.NoError(t, err)
	node.QueryLoc = []string{"localhost:10053"}
	node.HTTPLoc = "localhost:8080"
	node.OperatorLoc = operatorHost + ":4322"

	f, err := nodefiles.Configured(config.HostFile{Base: []byte(keys), Cluster: "prod", Node: node})
	require.NoError(t, err)
	return f
}

// foundedHost returns the host of a first node with the configuration of f.
func foundedHost(t *testing.T, f *nodefiles.Files) *host {
	t.Helper()
	h := emptyHost(t)
	require.NoError(t, f.Found(h.dir, ""))
	require.NoError(t, h.install(f))
	return h
}

// invitationFrom returns new files for node ns1, with the CA key.
func invitationFrom(t *testing.T, h *host, keys string) *nodefiles.Files {
	t.Helper()
	issuer, err := nodefiles.OpenIssuer(h.configPath(), "")
	require.NoError(t, err)

	f := configOf(t, keys, "localhost")
	require.NoError(t, issuer.Complete(f, true))
	return f
}

func TestInvitedHostUsesTheSharedBackupDirectory(t *testing.T) {
	f := configOf(t, `{"backup": {"dir": "/mnt/backups"}}`, "localhost")

	require.NoError(t, emptyHost(t).adapt(f))

	assert.Equal(t, "/mnt/backups", f.Config.Backup.Dir)
}

func TestInvitationKeepsTheOwnFilesOfAHost(t *testing.T) {
	const keys = `{"primary_ca_file": "primary.pem"}`
	h := foundedHost(t, configOf(t, keys, "localhost"))
	path := h.resolve("primary.pem")
	require.NoError(t, os.WriteFile(path, []byte("of the inviter"), 0o600))
	invited := invitationFrom(t, h, keys)
	require.NoError(t, os.WriteFile(path, []byte("own"), 0o600))

	h.keepOwnFiles(invited)
	require.NoError(t, h.installAsMember(invited))

	text, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, "own", string(text))
}

func TestRenewedCertificateKeepsAllAddressesOfAVoter(t *testing.T) {
	h := foundedHost(t, configOf(t, "{}", "admin.test"))

	require.NoError(t, h.installAsMember(invitationFrom(t, h, "{}")))

	certs, err := pki.ReadCertificates(h.resolve(h.current.Node.CertFile))
	require.NoError(t, err)
	assert.NoError(t, certs[0].VerifyHostname("admin.test"))
}

func TestRepeatedTakeoverFailsOnlyAfterAChangeOfAUser(t *testing.T) {
	for name, tt := range map[string]struct {
		authors []string // of the changes after the copy
		fails   bool
	}{
		"no change":           {},
		"an automatic change": {authors: []string{"lease"}},
		"a change of a user":  {authors: []string{"user bob", "lease"}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			h := emptyHost(t)
			s := storetest.New(t)
			s.LoadText("a.test. 60 SOA ns. h. 1 60 60 60 60\na.test. NS ns.\n")
			s.Apply(record.Change{By: "user bob", Ops: storetest.Add(t, "a.test. 60 TXT copied")})
			require.NoError(t, replaceFile(h.resolve(originFile), fmt.Appendln(nil, datadir.NewToken(), s.Applied())))
			for _, author := range tt.authors {
				s.Apply(record.Change{By: author, Ops: storetest.Add(t, "a.test. 60 TXT "+author)})
			}

			original := takeover{dir: t.TempDir()}
			require.NoError(t, s.Checkpoint(store.LogPosition{}))
			require.NoError(t, os.CopyFS(original.dir, os.DirFS(filepath.Dir(s.Path))))

			err := original.checkUnchanged(h)

			if tt.fails {
				assert.ErrorContains(t, err, "has changed since")
			} else {
				assert.NoError(t, err)
			}
		})
	}
}

func TestFurtherSecretMayBeReplacedByAnother(t *testing.T) {
	first := emptyHost(t).resolve("secret.key")
	second := first + ".0123456789abcdef"
	require.NoError(t, access.Init(first))
	require.NoError(t, access.Init(second))
	require.False(t, mayBeReplaced(second))

	require.NoError(t, access.Init(first+".fedcba9876543210"))

	assert.True(t, mayBeReplaced(second))
}
