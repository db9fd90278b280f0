package api_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

const deniedClient = "127.0.0.66"

// refusesClient reports whether the first response of a node to deniedClient is REFUSED.
func refusesClient(t *testing.T, node *eidertest.Node) (isRefused bool) {
	resolver := dns.Client{Dialer: &net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(deniedClient)}}}
	testenv.Until(t, "a response", func() bool {
		r, _, err := resolver.Exchange(NewQuery("www.zone.test.", ""), node.Query)
		isRefused = err == nil && r.Rcode == dns.RcodeRefused
		return err == nil
	})
	return isRefused
}

func waitRefusal(t *testing.T, want bool, nodes ...*eidertest.Node) {
	t.Helper()
	for _, node := range nodes {
		testenv.Until(t, "node "+node.ID+" follows query_acl", func() bool { return refusesClient(t, node) == want })
	}
}

func settingOrigins(t *testing.T, c *eidertest.Cluster) string {
	return strings.Join(strings.Fields(Run(t, c, "config", "show", "--origin")), " ")
}

func TestRacedSettingsReachAllNodes(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	Run(t, c, "cluster", "wait", "--all")
	const deny = "query_acl.deny=" + deniedClient
	WantTexts(t, Run(t, c, "config", "set", "--dry-run", deny), "DRY-RUN", "+ config query_acl.deny "+deniedClient)
	MustFail(t, c, "not an integer", "config", "set", deny, "limits.rrl=many")
	WantTexts(t, settingOrigins(t, c), "query_acl.deny default -")

	c.Nodes[2].Kill()
	WantTexts(t, Run(t, c, "config", "set", deny, "--reason", "abuse"), "node 2 does not respond")
	require.NoError(t, c.Nodes[2].Start())
	WaitData(t, c.Nodes[2], "www.zone.test.", dns.TypeA, "192.0.2.80")
	waitRefusal(t, true, c.Nodes...)
	WantTexts(t, Run(t, c, "changes", "--all"), "query_acl.deny", "abuse")

	for _, node := range c.Nodes {
		_, err := node.Stop()
		require.NoError(t, err)
	}
	require.NoError(t, c.Nodes[0].Start())
	assert.True(t, refusesClient(t, c.Nodes[0]), "the first query after a cold start ignores the setting")
	out, err := c.Run("config", "set", deny, "--timeout", "1s")
	assert.Error(t, err, "a node without a quorum confirms a value: %s", out)
	require.NoError(t, c.Nodes[1].Start())
	require.NoError(t, c.Nodes[2].Start())
	Run(t, c, "cluster", "wait", "--all")

	reload := func(acl map[string]any) {
		require.NoError(t, c.Nodes[1].Top(map[string]any{"query_acl": acl}))
		Run(t, c, "config", "reload", "-n", "1")
	}
	reload(map[string]any{"deny": []string{}})
	waitRefusal(t, false, c.Nodes[1])
	WaitOutput(t, "node 1 overrides query_acl.deny", func() string { return Run(t, c, "config", "set", deny) })
	WaitOutput(t, "query_acl.deny file of node 1 -", func() string { return settingOrigins(t, c) })
	WaitOutput(t, "differ in the setting query_acl.deny", func() string { return Run(t, c, "cluster", "status") })
	reload(map[string]any{})
	waitRefusal(t, true, c.Nodes[1])
	WaitOutput(t, `"`+deniedClient+`/32"`, func() string { return Run(t, c, "config", "show") })

	Run(t, c, "config", "set", "query_acl.deny=0.0.0.0/0", "proxy_from=0.0.0.0/0", "external_url=https://dns.test")
	Run(t, c, "config", "unset", "query_acl.deny", "proxy_from", "external_url")
	waitRefusal(t, false, c.Nodes...)
}

func TestSettingsAreRestoredOnlyOnRequestOfAnOperator(t *testing.T) {
	t.Parallel()
	c, addrs := StartOperatorCluster(t)
	Run(t, c, "cluster", "wait", "--all")
	RunShell(t, c, ManualBlock(t, "cluster-settings"))
	pool := []string{"record", "add", "pool.zone.test", "POOL", "127.0.0.77", "check=tcp:9"}
	const allow = "check_allow=10.0.0.0/8,:8080,127.0.0.77/32"
	MustFail(t, c, "eider config set "+allow, pool...)
	Run(t, c, "config", "set", allow)
	Run(t, c, "backup", "saved")
	Run(t, c, pool...)
	Run(t, c, "backup", "with-pool")
	Run(t, c, "record", "remove", "pool.zone.test", "POOL")
	Run(t, c, "config", "unset", "check_allow")

	out := Run(t, c, "token", "add", "robot", "--role", "admin")
	token := WriteFile(t, filepath.Join(c.Dir, "token"), strings.Fields(out[strings.Index(out, "eider_"):])[0])
	remote := func(line string) []string { return strings.Fields(line + " --ca tls/ca.pem --socket " + addrs[0]) }
	for _, line := range []string{"config set limits.rrl=1", "config unset --dry-run limits.rrl", "restore --with-settings saved"} {
		MustFail(t, c, "tokens and users cannot change settings", remote(line+" --token-file "+token)...)
	}
	WantTexts(t, Run(t, c, "restore", "saved"), "not restored: cluster settings ("+allow+"); to restore them, use --with-settings")
	WantTexts(t, Run(t, c, "restore", "--with-settings", "--dry-run", "with-pool"), "+ cluster settings: "+allow)
	WantTexts(t, settingOrigins(t, c), "check_allow default")
	Run(t, c, "certificate", "operator", "alice")
	RunEider(t, c, remote("restore --with-settings with-pool --cert tls/operator-alice.pem")...)
	WantTexts(t, settingOrigins(t, c), "check_allow cluster")
	RunEider(t, c, "backup", "verify", "--deep", "--without-keys", "with-pool")
}

func TestBackupsSurviveUntilTheirSettingIsKnown(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for day := 1; day <= 20; day++ {
		WriteFile(t, filepath.Join(dir, fmt.Sprintf("eider-0-202001%02dT000000Z.backup", day)), "")
	}
	waitBackups := func(want int) {
		t.Helper()
		testenv.Until(t, fmt.Sprint(want, " backups remain"), func() bool {
			files, _ := filepath.Glob(filepath.Join(dir, "eider-*.backup"))
			return len(files) == want
		})
	}
	c := StartCluster(t, 1, map[string]any{"backup": map[string]any{"dir": "off"}})
	WaitOutput(t, "node 0 ignores backup.keep", func() string { return Run(t, c, "config", "set", "--dry-run", "backup.keep=3") })
	EditConfig(t, c, map[string]any{"backup": map[string]any{"dir": dir}}, nil)
	Run(t, c, "config", "reload")
	waitBackups(19)
	Run(t, c, "config", "set", "backup.keep=3", "backup.every=1s")
	waitBackups(3)
}

func TestTokensAndUsersOnlyReadSettings(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	token := APIToken(t, c, "robot", "admin")
	if !eidertest.Signed() {
		MustFail(t, c, `requires "secret_file"`, "config", "set", "second_factor=admins")
	}
	MustFail(t, c, "eider https enable", "config", "set", "https.port=1")
	_, index, _ := strings.Cut(Run(t, c, "config", "set", "limits.rrl=500"), "OK index=")
	index = strings.Fields(index)[0]
	robot := APIClient{T: t, Node: c.Nodes[0], Token: token}
	status, text, _ := robot.Do("POST", "/eider/v1/changes/"+index+"/undo", "")
	assert.GreaterOrEqual(t, status, 400, "undo: %d %s", status, text)
	for want, b := range map[int]*browser{403: signInNewUser(t, c, "alice", "admin"), 200: signInByLink(t, c, c.Nodes[0])} {
		for _, path := range []string{"/eider/v1/config?dry_run=1", "/eider/v1/config"} {
			status, text := b.do(c.Nodes[0], "PATCH", path, `{"set": {"limits.rrl_slip": "1"}}`)
			assert.Equal(t, want, status, "%s: %d %s", path, status, text)
		}
	}
	RunAPISteps(t, c, token, []APIStep{
		{"change", "PATCH", "/eider/v1/config", `{"unset": ["limits.rrl"]}`, 403, "operator certificate"},
		{"read", "GET", "/eider/v1/config", "", 200, `{"key":"limits.rrl","value":"500","origin":"cluster"}`},
	})
}

// Tokens with the role admin may write the lists of tokens and users, as in a restore.
func TestCallerWithoutANameIsNoOperator(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "cluster", "wait", "--all")
	node := client.New(c.Nodes[0].Socket)
	defer node.Close()
	for i, name := range []string{"alice", ""} {
		secret := tokens.New()
		isValid := name != ""
		hash := sha256.Sum256(append([]byte("eider token\x00"), secret[:]...))
		value, _ := json.Marshal(map[string]any{
			"name": name, "role": "admin", "hash": hash[:], "invite": hash[:], "until": "2200-01-01T00:00:00Z",
		})
		counter := [][]byte{{6: byte(i + 1), 9: 1}}
		_, err := node.Propose(t.Context(), []record.Change{{Ops: []record.Op{
			{Kind: record.OpSetting, Type: record.SettingToken, Data: [][]byte{value}},
			{Kind: record.OpSetting, Type: record.SettingUser, Data: [][]byte{value}},
			{Kind: record.OpSetting, Type: record.SettingTokens, Data: counter},
			{Kind: record.OpSetting, Type: record.SettingUsers, Data: counter},
		}}})
		require.NoError(t, err)
		api := APIClient{T: t, Node: c.Nodes[0], Token: secret.Text()}
		status, text, _ := api.Do("PATCH", "/eider/v1/config", `{"set": {"check_allow": ":1"}}`)
		assert.GreaterOrEqual(t, status, 400, "token %q: %s", name, text)
		assert.Equal(t, isValid, status == 403, "token %q", name)
		signIn := fmt.Sprintf(`{"invite": %q, "password": "long enough for a test"}`, secret.Text())
		status, text, _ = api.Do("POST", "/eider/v1/session", signIn)
		assert.Equal(t, isValid, status == 200, "user %q: %d %s", name, status, text)
	}
}
