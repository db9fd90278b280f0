package zones_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
)

// declaration is a file of `eider sync` for the owner git.
type declaration struct {
	zones   map[string]map[string]string // their settings
	records map[string]string            // of the zones that have a file, besides SOA and NS
	secrets map[string]int               // by key; see secretNumber
	views   map[string][]string
	rules   []string
}

const declaredZoneStart = "$TTL 1h\n@ SOA ns.invalid. hostmaster 1 2h 15m 2w 5m\n@ NS ns.invalid.\n"

func secretNumber(n int) string {
	return base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "the secret with the number %05d", n))
}

func writeFileIn(t *testing.T, dir, name, text string) {
	path := filepath.Join(dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// write saves the declaration in the directory of a cluster, as eider.json.
func (d *declaration) write(t *testing.T, c *eidertest.Cluster) {
	zones := map[string]map[string]string{}
	for apex, settings := range d.zones {
		zones[apex] = map[string]string{}
		maps.Copy(zones[apex], settings)
		if records, ok := d.records[apex]; ok {
			zones[apex]["file"] = "zones/" + apex + ".zone"
			writeFileIn(t, c.Dir, zones[apex]["file"], declaredZoneStart+records)
		}
	}

	keys := map[string]map[string]string{}
	for name, n := range d.secrets {
		keys[name] = map[string]string{"secret_file": "secrets/" + name}
		writeFileIn(t, c.Dir, "secrets/"+name, secretNumber(n)+"\n")
	}

	file := map[string]any{"owner": "git", "zones": zones, "keys": keys, "rules": append([]string{}, d.rules...)}
	if d.views != nil {
		file["views"] = d.views
	}
	text, err := json.Marshal(file)
	require.NoError(t, err)
	writeFileIn(t, c.Dir, "eider.json", string(text))
}

// sync writes the declaration, and runs `eider sync --yes` with further arguments.
func (d *declaration) sync(t *testing.T, c *eidertest.Cluster, args ...string) (string, error) {
	d.write(t, c)
	return c.Run(append([]string{"sync", "--yes", "eider.json", SocketOption(c.Nodes[0])}, args...)...)
}

// mustSync also requires that nothing remains to be done.
func (d *declaration) mustSync(t *testing.T, c *eidertest.Cluster, args ...string) {
	t.Helper()
	out, err := d.sync(t, c, args...)
	require.NoError(t, err, out)
	Run(t, c, "sync", "--check", "eider.json")
}

func startClusterWithSecret(t *testing.T) *eidertest.Cluster {
	c := StartEmptyCluster(t, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	return c
}

func declaredObjects(t *testing.T, c *eidertest.Cluster) []client.DeclaredObject {
	node := client.New(c.Nodes[0].Socket)
	defer node.Close()

	state, err := client.RouteDeclared.Call(t.Context(), node, nil, client.NoBody{})
	require.NoError(t, err)
	return state.Objects
}

// secretOf returns the secret of a key, or "" if the key is missing.
func secretOf(t *testing.T, c *eidertest.Cluster, name string) string {
	node := client.New(c.Nodes[0].Socket)
	defer node.Close()

	key, _ := node.Key(t.Context(), record.MustName(name))
	return key.Secret
}

func TestSyncWithoutDifferencesWritesNothing(t *testing.T) {
	t.Parallel()
	c := startClusterWithSecret(t)
	d := privateDeclaration(1)
	d.mustSync(t, c)

	var writes atomic.Int64
	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool {
		if r.Method != http.MethodGet {
			writes.Add(1)
		}
		return true
	})
	defer stop()
	counters := settingCounters(t, c)

	out, err := c.Run("sync", "--yes", "eider.json", "--socket", socket)

	require.NoError(t, err, out)
	assert.EqualValues(t, 1, writes.Load(), "only the comparison of secrets is no GET request")
	assert.Equal(t, counters, settingCounters(t, c))
}

// settingCounters returns the versions of keys, rules, views and their owners.
func settingCounters(t *testing.T, c *eidertest.Cluster) (counters []string) {
	path := filepath.Join(t.TempDir(), "backup")
	Run(t, c, "backup", path)
	file, err := backup.Open(path, t.TempDir())
	require.NoError(t, err)
	defer file.Close()

	view := file.Store.View()
	defer view.Close()
	for _, id := range []record.Setting{record.SettingAccess, record.SettingViews, record.SettingDeclarations} {
		counters = append(counters, string(view.Setting(id)))
	}
	return counters
}

// privateDeclaration has two private zones. All its objects differ between generations.
func privateDeclaration(generation int) *declaration {
	key := fmt.Sprint("ns", generation)
	view := fmt.Sprint("office", generation)
	network := fmt.Sprintf("10.%d.0.0/16", generation)
	target := fmt.Sprintf("192.0.2.%d%%%s", generation, key)

	return &declaration{
		zones: map[string]map[string]string{
			"corp.test":   {"notify": target, "guard": "www A", "journal": []string{"", "count:9", ""}[generation]},
			"bare.test":   {"member": "cat.invalid"},
			"cat.invalid": {"catalog": "producer", "notify": target},
		},
		records: map[string]string{"corp.test": fmt.Sprintf("www A 192.0.2.%d\nwww@%s A 10.0.0.1\n", generation, view)},
		secrets: map[string]int{key: generation},
		views:   map[string][]string{view: {network, "172.16.0.0/12"}},
		rules: []string{
			"--zone corp.test,bare.test --allow query --prefix " + network,
			"--zone corp.test,bare.test,cat.invalid --allow transfer --key " + key,
		},
	}
}

func TestInterruptedSyncOpensNoZoneAndIsCompletedLater(t *testing.T) {
	t.Parallel()
	c := startClusterWithSecret(t)

	// Each run makes one more change than the previous one has left, so every step is interrupted once.
	var writesLeft atomic.Int64
	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool {
		changesNothing := r.Method == http.MethodGet || strings.HasPrefix(r.URL.Path, client.SandboxPath)
		return changesNothing || writesLeft.Add(-1) >= 0
	})
	defer stop()

	for generation := 1; generation <= 2; generation++ {
		d := privateDeclaration(generation)
		d.write(t, c)

		interruptions := 0
		for writes := int64(2); ; interruptions++ { // the first write only compares the secrets
			writesLeft.Store(writes)
			before := declaredState(t, c, d)
			out, err := c.Run("sync", "--yes", "eider.json", "--socket", socket)

			wantNoAnswer(t, c.Nodes[0], "corp.test.", dns.TypeSOA)
			wantNoAnswer(t, c.Nodes[0], "bare.test.", dns.TypeSOA)
			for _, object := range declaredObjects(t, c) {
				assert.EqualValues(t, "git", object.Owner, "%s %s", object.Kind, object.Name)
			}
			if err == nil {
				break
			}

			require.Contains(t, out, "run the command again")
			if declaredState(t, c, d) == before { // the step needs several requests
				writes++
			}
			require.Less(t, interruptions, 30, out)
		}

		assert.GreaterOrEqual(t, interruptions, 5)
		Run(t, c, "sync", "--check", "eider.json")
		assert.Len(t, declaredObjects(t, c), 4)
	}
}

func TestSecretThatWasEndedByHandNeverReturns(t *testing.T) {
	t.Parallel()
	withSecret := func(key string, n int) *declaration { return &declaration{secrets: map[string]int{key: n}} }
	rotateTo := func(n int) string { return "key rotate k --secret " + secretNumber(n) }

	// The key k has the secret 1, and the file "before" is a backup of that state.
	for _, tt := range []struct {
		name   string
		byHand []string
		then   []*declaration // succeed
		last   []string       // run after these
		wanted *declaration
	}{
		{name: "rotated", byHand: []string{"key rotate k"}, wanted: withSecret("k", 1)},
		{name: "removed", byHand: []string{"key remove k"}, wanted: withSecret("k", 1)},
		{name: "disconnected", byHand: []string{"disconnect k --yes"}, wanted: withSecret("k", 1)},
		{name: "never applied by a sync", byHand: []string{rotateTo(2), rotateTo(3)}, wanted: withSecret("k", 2)},
		{name: "under another name", byHand: []string{"key rotate k"}, wanted: withSecret("other", 1)},
		{
			name: "revert after a new secret", byHand: []string{"key rotate k"},
			then: []*declaration{withSecret("k", 2)}, wanted: withSecret("k", 1),
		},
		{
			name: "revert after the file has caught up", byHand: []string{rotateTo(2)},
			then: []*declaration{withSecret("k", 2)}, wanted: withSecret("k", 1),
		},
		{name: "revert after the key has left", byHand: []string{"key rotate k"}, then: []*declaration{{}}, wanted: withSecret("k", 1)},
		{
			name: "rollback of the whole cluster", byHand: []string{rotateTo(2), rotateTo(3)},
			last: []string{"restore --yes --exact before"}, wanted: withSecret("k", 2),
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := startClusterWithSecret(t)
			withSecret("k", 1).mustSync(t, c)
			RunLines(t, c, "zone create a.test", "backup before")

			RunLines(t, c, tt.byHand...)
			for _, d := range tt.then {
				d.mustSync(t, c)
			}
			RunLines(t, c, tt.last...)
			secret := secretOf(t, c, "k.")

			out, err := tt.wanted.sync(t, c, "--force", "--force=exposure")

			require.Error(t, err, out)
			assert.Contains(t, out, "was rotated or removed by hand")
			assert.Equal(t, secret, secretOf(t, c, "k."))
			assert.Empty(t, secretOf(t, c, "other."))
		})
	}
}

func TestRestoreSkipsKeyThatWasEndedByHand(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ byHand, option, wantedSecret string }{
		{"disconnect k --yes", "--with-credentials", ""},
		{"disconnect k --yes", "--exact", ""},
		{"key rotate k --secret " + secretNumber(2), "--exact", secretNumber(2)},
	} {
		t.Run(strings.Fields(tt.byHand)[0]+tt.option, func(t *testing.T) {
			t.Parallel()
			c := startClusterWithSecret(t)
			d := &declaration{
				zones:   map[string]map[string]string{"a.test": {"notify": "127.0.0.1@9%k"}},
				secrets: map[string]int{"k": 1, "other": 3},
				rules:   []string{"--zone a.test --key k --allow update,transfer"},
			}
			d.mustSync(t, c)
			RunLines(t, c, "backup before", tt.byHand)

			for range 2 {
				out, err := c.Run("restore", "--yes", tt.option, "before", SocketOption(c.Nodes[0]))

				require.NoError(t, err, out)
				assert.Contains(t, out, "rotated or removed by hand since the backup")
				assert.NotContains(t, out, "declared objects (key k.")
				assert.Equal(t, tt.wantedSecret, secretOf(t, c, "k."))
				assert.Equal(t, secretNumber(3), secretOf(t, c, "other."))
			}

			d.secrets["k"] = 4
			d.mustSync(t, c)
		})
	}
}

func TestWithdrawnSecretIsAConflictForAnotherKeyThatHasIt(t *testing.T) {
	t.Parallel()
	c := startClusterWithSecret(t)
	(&declaration{secrets: map[string]int{"k": 1, "twin": 1}}).mustSync(t, c)
	Run(t, c, "key", "rotate", "k")

	out, err := (&declaration{secrets: map[string]int{"k": 2, "twin": 1}}).sync(t, c)

	require.Error(t, err, out)
	assert.Contains(t, out, "the secret of the key twin. was rotated or removed by hand")
	(&declaration{secrets: map[string]int{"k": 2, "twin": 3}}).mustSync(t, c)
}

func TestNewZoneIsCreatedWithTheSettingsThatLimitItsPublication(t *testing.T) {
	t.Parallel()
	c := startClusterWithSecret(t)
	d := &declaration{
		zones: map[string]map[string]string{
			"cat.invalid": {"catalog": "producer", "feed": "all-zones"}, "other.invalid": {"catalog": "producer"},
			"2.0.192.in-addr.arpa": {"reverse": "auto"},
			"joins.test":           {}, "off.test": {"feed": "off"}, "none.test": {"member": ""}, "bare.test": {"member": ""},
			"elsewhere.test": {"member": "other.invalid"}, "hidden.test": {"reverse": "exclude"},
		},
		records: map[string]string{
			"joins.test": "", "off.test": "", "none.test": "", "elsewhere.test": "", "hidden.test": "www A 192.0.2.77\n",
		},
	}
	d.mustSync(t, c)

	history := Run(t, c, "zone", "history", "--diff", "cat.invalid")
	assert.Contains(t, history, "joins.test.")
	for _, apex := range []string{"off.test.", "none.test.", "bare.test.", "elsewhere.test."} {
		assert.NotContains(t, history, apex)
	}
	assert.NotContains(t, Run(t, c, "zone", "history", "--diff", "2.0.192.in-addr.arpa"), "hidden.test.")
}

func TestSecretThatOnlyTheFileHasReplacedMayReturn(t *testing.T) {
	t.Parallel()
	c := startClusterWithSecret(t)

	for _, secrets := range []map[string]int{{"k": 1}, {"k": 2}, {"k": 1}, {}, {"k": 1}} {
		(&declaration{secrets: secrets}).mustSync(t, c)
	}

	assert.Equal(t, secretNumber(1), secretOf(t, c, "k."))
}

func TestRebuiltClusterKeepsOwnersAndWithdrawnSecrets(t *testing.T) {
	t.Parallel()
	old := startClusterWithSecret(t)
	d := privateDeclaration(1)
	d.mustSync(t, old)
	Run(t, old, "key", "rotate", "ns1")
	d.secrets["ns1"] = 2
	d.mustSync(t, old)
	saved := filepath.Join(t.TempDir(), "backup")
	Run(t, old, "backup", saved)

	c := StartEmptyCluster(t, map[string]any{"secret_file": filepath.Join(old.Dir, "secret.key")})
	restoreInSteps(t, c, func() {
		for _, object := range declaredObjects(t, c) {
			assert.EqualValues(t, "git", object.Owner, "%s %s", object.Kind, object.Name)
		}
	}, "--yes", saved)

	d.write(t, c)
	Run(t, c, "sync", "--check", "eider.json")
	out, err := privateDeclaration(1).sync(t, c)
	require.Error(t, err, out)
	assert.Contains(t, out, "was rotated or removed by hand")
}

func TestReadTokenPlansWithoutSecrets(t *testing.T) {
	t.Parallel()
	c, addrs := StartOperatorCluster(t)
	token, _, _ := strings.Cut(Run(t, c, "token", "add", "plan", "--role", "read"), "\n")
	Run(t, c, "cluster", "wait", "--all")
	writeFileIn(t, c.Dir, "token", token)
	privateDeclaration(1).write(t, c)
	require.NoError(t, os.RemoveAll(filepath.Join(c.Dir, "secrets")))

	out := RunEider(t, c, "sync", "--dry-run", "eider.json", "--socket", addrs[0], "--ca", "tls/ca.pem", "--token-file", "token")

	WantTexts(t, out, "+ key   ns1.", "new zone corp.test.", "secrets were neither read nor compared", "gets the private zones")
}
