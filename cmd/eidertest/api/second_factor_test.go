package api_test

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A second factor that is set up on one node is required on all. Each code works once across the
// cluster, and wrong codes are counted cluster-wide. No log or store contains the secret.
func TestSecondFactor(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	b := signInNewUser(t, c, "alice", "admin")
	var offer struct {
		Secret, URL string
		QR          []string
	}

	status, text := b.do(c.Nodes[0], "GET", "/eider/v1/account/factor", "")
	require.NoError(t, json.Unmarshal([]byte(text), &offer))
	require.Equal(t, http.StatusOK, status, text)
	require.GreaterOrEqual(t, len(offer.QR), 21)
	require.Len(t, offer.QR, len(offer.QR[0]), "the QR code must be square")

	last := ""
	code := func() string {
		t.Helper()
		testenv.Until(t, "the next code", func() bool {
			otp, err := totp.GenerateCode(offer.Secret, time.Now())
			require.NoError(t, err)
			fresh := otp != last
			last = otp
			return fresh
		})

		return last
	}

	body := func(fields string) string {
		return `{"password":"` + goodPassword + `","secret":"` + offer.Secret + `",` + fields + `}`
	}

	// The setup needs a valid code.
	status, text = b.do(c.Nodes[0], "POST", "/eider/v1/account/factor", body(`"code":"12345x"`))
	assert.Equal(t, http.StatusForbidden, status, "setup with a wrong code: %s", text)
	assert.Contains(t, text, `"code":true`)

	status, text = b.do(c.Nodes[0], "POST", "/eider/v1/account/factor", body(`"code":"`+code()+`"`))
	var enrolled struct{ Paper []string }
	require.NoError(t, json.Unmarshal([]byte(text), &enrolled))
	require.Equal(t, http.StatusOK, status, text)
	require.Len(t, enrolled.Paper, 10)

	status, text = b.do(c.Nodes[1], "GET", "/eider/v1/session", "")
	assert.Equal(t, http.StatusOK, status, "the session that set it up: %s", text)
	assert.Contains(t, text, `"factor":true`)

	signIn := func(rule string, node int, otp string, want int) {
		t.Helper()
		status, text, _ := APIClient{T: t, Node: c.Nodes[node]}.DoWithRetry("POST", "/eider/v1/session",
			`{"name":"alice","password":"`+goodPassword+`","code":"`+otp+`"}`)
		assert.Equal(t, want, status, "%s: %s", rule, text)
	}

	signIn("without a code", 1, "", 401)
	signIn("the code that set it up", 1, last, 401)

	Run(t, c, "key", "new-secret") // the factor survives its replacement, and the session does not
	WaitOutput(t, "OK index=", func() string { out, _ := c.Run("key", "switch-secret", "-c", c.Config, "-n", "1"); return out })
	Run(t, c, "key", "retire-secret")
	status, text = b.do(c.Nodes[1], "GET", "/eider/v1/account/factor", "")
	assert.Equal(t, http.StatusUnauthorized, status, "a session of the previous secret: %s", text)

	// Each code works once in the cluster.
	next := code()
	signIn("the next code", 1, next, 200)
	signIn("the same code on another node", 2, next, 401)
	signIn("a recovery code", 2, enrolled.Paper[0], 200)
	signIn("the same recovery code on another node", 0, enrolled.Paper[0], 401)

	// Wrong codes are counted across the nodes.
	for i := range 4 {
		signIn("a wrong code", i%3, "12345x", 401)
	}
	signIn("a valid code after five wrong ones across the nodes", 1, enrolled.Paper[1], 429)
	assert.Contains(t, Run(t, c, "user", "list", "-n", "2"), "yes, 9 recovery codes", "the list does not show the second factor")

	Run(t, c, "user", "remove-2fa", "alice", "-n", "2")
	signIn("after the second factor is removed", 2, "", 200)

	// Users remove their second factor with a code; an admin needs none. The earlier session has
	// ended.
	b = signInNewUser(t, c, "carol", "admin")
	enroll := func() {
		t.Helper()
		_, text := b.do(c.Nodes[0], "GET", "/eider/v1/account/factor", "")
		require.NoError(t, json.Unmarshal([]byte(text), &offer))
		status, text := b.do(c.Nodes[0], "POST", "/eider/v1/account/factor", body(`"code":"`+code()+`"`))
		require.NoError(t, json.Unmarshal([]byte(text), &enrolled))
		require.Equal(t, http.StatusOK, status, "setting up another factor: %s", text)
	}

	enroll()
	status, text = b.do(c.Nodes[0], "POST", "/eider/v1/account/factor/remove", body(`"code":"12345x"`))
	assert.Equal(t, http.StatusForbidden, status, "removal with a wrong code: %s", text)

	status, text = b.do(c.Nodes[0], "POST", "/eider/v1/account/factor/remove", body(`"code":"`+enrolled.Paper[0]+`"`))
	assert.Equal(t, http.StatusNoContent, status, "removal with a recovery code: %s", text)

	enroll()
	status, text = b.do(c.Nodes[1], "DELETE", "/eider/v1/people/carol/factor", "")
	assert.Equal(t, http.StatusOK, status, "removal by an admin: %s", text)
	assert.NotContains(t, Run(t, c, "user", "list", "-n", "1"), "recovery codes", "a user still has a second factor")

	// No file or log contains a secret.
	c.StopAll()
	secrets := []string{offer.Secret, goodPassword, enrolled.Paper[0], strings.ReplaceAll(enrolled.Paper[0], "-", "")}
	require.NoError(t, filepath.WalkDir(c.Dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		for _, secret := range secrets {
			leaked := strings.Contains(string(b), secret) // NotContains would print the whole store
			assert.False(t, leaked, "%s contains a secret", path)
		}
		return err
	}))

	for _, n := range c.Nodes {
		for _, secret := range secrets {
			assert.NotContains(t, n.Log(), secret, "the log of node %s contains a secret", n.ID)
		}
	}
}

// A session that was created while a node was paused is valid on that node as soon as it resumes.
func TestSessionOnLaggingNode(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	lagging := 1
	if LeaderIndex(t, c) == 1 {
		lagging = 2
	}
	for _, name := range []string{"dora", "emil", "frida"} {
		c.Nodes[lagging].Signal(syscall.SIGSTOP)
		b := signInNewUser(t, c, name, "read")
		c.Nodes[lagging].Signal(syscall.SIGCONT)
		status, text := b.do(c.Nodes[lagging], "GET", "/eider/v1/session", "")
		assert.Equal(t, http.StatusOK, status, "the lagging node rejects the session of %s: %d %s", name, status, text)
	}
}

func TestBackupVerifyDecryptsSecondFactors(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	const secret = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
	b := signInNewUser(t, c, "alice", "admin")
	code, err := totp.GenerateCode(secret, time.Now())
	require.NoError(t, err)
	body := `{"password":"` + goodPassword + `","secret":"` + secret + `","code":"` + code + `"}`
	status, text := b.do(c.Nodes[0], "POST", "/eider/v1/account/factor", body)
	require.Equal(t, http.StatusOK, status, "enrolling returned %d %s, want 200", status, text)
	Run(t, c, "backup", "-n", "0", "saved")
	require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "other.key"), []byte(strings.Repeat("a", 64)), 0o600))
	for file, want := range map[string]int{"secret.key": 0, "other.key": 1} {
		cmd := exec.CommandContext(t.Context(), c.Bin, "backup", "verify", "--deep", "--secret-file", file, "saved")
		cmd.Dir = c.Dir
		out, _ := cmd.CombinedOutput()
		assert.Equal(t, want, cmd.ProcessState.ExitCode(), "verifying %s: %s", file, out)
	}
}
