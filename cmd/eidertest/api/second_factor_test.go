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

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
	Must(t, json.Unmarshal([]byte(text), &offer))
	if status != http.StatusOK || len(offer.QR) < 21 || len(offer.QR) != len(offer.QR[0]) {
		t.Fatalf("the offer of a factor is %d %s, want 200 with a square QR code", status, text)
	}
	last := ""
	code := func() string {
		t.Helper()
		Must(t, eidertest.Until("the next code", func() bool {
			otp, err := totp.GenerateCode(offer.Secret, time.Now())
			Must(t, err)
			fresh := otp != last
			last = otp
			return fresh
		}))
		return last
	}
	body := func(fields string) string {
		return `{"password":"` + goodPassword + `","secret":"` + offer.Secret + `",` + fields + `}`
	}
	status, text = b.do(c.Nodes[0], "POST", "/eider/v1/account/factor", body(`"code":"12345x"`))
	if status != http.StatusForbidden || !strings.Contains(text, `"code":true`) {
		t.Errorf("setup with a wrong code: %d %s", status, text)
	}
	status, text = b.do(c.Nodes[0], "POST", "/eider/v1/account/factor", body(`"code":"`+code()+`"`))
	var enrolled struct{ Paper []string }
	Must(t, json.Unmarshal([]byte(text), &enrolled))
	if status != http.StatusOK || len(enrolled.Paper) != 10 {
		t.Fatalf("enrolling returned %d %s, want 200 with 10 recovery codes", status, text)
	}
	status, text = b.do(c.Nodes[1], "GET", "/eider/v1/session", "")
	if status != http.StatusOK || !strings.Contains(text, `"factor":true`) {
		t.Errorf("the session that set it up: %d %s", status, text)
	}
	signIn := func(rule string, node int, otp string, want int) {
		t.Helper()
		status, text, _ := APIClient{T: t, Node: c.Nodes[node]}.DoWithRetry("POST", "/eider/v1/session",
			`{"name":"alice","password":"`+goodPassword+`","code":"`+otp+`"}`)
		if status != want {
			t.Errorf("%s: %d %s, want %d", rule, status, text, want)
		}
	}
	signIn("without a code", 1, "", 401)
	signIn("the code that set it up", 1, last, 401)
	Run(t, c, "key", "new-secret") // the factor survives its replacement, and the session does not
	WaitOutput(t, "OK index=", func() string { out, _ := c.Run("key", "switch-secret", "-c", c.Config, "-n", "1"); return out })
	Run(t, c, "key", "retire-secret")
	if status, text := b.do(c.Nodes[1], "GET", "/eider/v1/account/factor", ""); status != http.StatusUnauthorized {
		t.Errorf("a session of the previous secret: %d %s", status, text)
	}
	next := code()
	signIn("the next code", 1, next, 200)
	signIn("the same code on another node", 2, next, 401)
	signIn("a recovery code", 2, enrolled.Paper[0], 200)
	signIn("the same recovery code on another node", 0, enrolled.Paper[0], 401)
	for i := range 4 {
		signIn("a wrong code", i%3, "12345x", 401)
	}
	signIn("a valid code after five wrong ones across the nodes", 1, enrolled.Paper[1], 429)
	if out := Run(t, c, "person", "list", "-n", "2"); !strings.Contains(out, "yes, 9 recovery codes") {
		t.Errorf("the list does not show the second factor:\n%s", out)
	}
	Run(t, c, "person", "forget-factor", "alice", "-n", "2")
	signIn("after the second factor is removed", 2, "", 200)

	// Users remove their second factor with a code; an admin needs none. The earlier session has
	// ended.
	b = signInNewUser(t, c, "carol", "admin")
	enroll := func() {
		t.Helper()
		_, text := b.do(c.Nodes[0], "GET", "/eider/v1/account/factor", "")
		Must(t, json.Unmarshal([]byte(text), &offer))
		status, text := b.do(c.Nodes[0], "POST", "/eider/v1/account/factor", body(`"code":"`+code()+`"`))
		Must(t, json.Unmarshal([]byte(text), &enrolled))
		if status != http.StatusOK {
			t.Fatalf("setting up another factor: %d %s", status, text)
		}
	}
	enroll()
	status, text = b.do(c.Nodes[0], "POST", "/eider/v1/account/factor/remove", body(`"code":"12345x"`))
	if status != http.StatusForbidden {
		t.Errorf("removal with a wrong code: %d %s", status, text)
	}
	status, text = b.do(c.Nodes[0], "POST", "/eider/v1/account/factor/remove", body(`"code":"`+enrolled.Paper[0]+`"`))
	if status != http.StatusNoContent {
		t.Errorf("removal with a recovery code: %d %s", status, text)
	}
	enroll()
	if status, text := b.do(c.Nodes[1], "DELETE", "/eider/v1/people/carol/factor", ""); status != http.StatusOK {
		t.Errorf("removal by an admin: %d %s", status, text)
	}
	if out := Run(t, c, "person", "list", "-n", "1"); strings.Contains(out, "recovery codes") {
		t.Errorf("a user still has a second factor:\n%s", out)
	}

	c.StopAll()
	secrets := []string{offer.Secret, goodPassword, enrolled.Paper[0], strings.ReplaceAll(enrolled.Paper[0], "-", "")}
	Must(t, filepath.WalkDir(c.Dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		for _, secret := range secrets {
			if strings.Contains(string(b), secret) {
				t.Errorf("%s contains a secret", path)
			}
		}
		return err
	}))
	for _, n := range c.Nodes {
		for _, secret := range secrets {
			if strings.Contains(n.Log(), secret) {
				t.Errorf("the log of node %s contains a secret", n.ID)
			}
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
		if status, text := b.do(c.Nodes[lagging], "GET", "/eider/v1/session", ""); status != http.StatusOK {
			t.Errorf("the lagging node rejects the session of %s: %d %s", name, status, text)
		}
	}
}

func TestBackupVerifyDecryptsSecondFactors(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	const secret = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
	b := signInNewUser(t, c, "alice", "admin")
	code, err := totp.GenerateCode(secret, time.Now())
	Must(t, err)
	body := `{"password":"` + goodPassword + `","secret":"` + secret + `","code":"` + code + `"}`
	if status, text := b.do(c.Nodes[0], "POST", "/eider/v1/account/factor", body); status != http.StatusOK {
		t.Fatalf("enrolling returned %d %s, want 200", status, text)
	}
	Run(t, c, "backup", "-n", "0", "saved")
	Must(t, os.WriteFile(filepath.Join(c.Dir, "other.key"), []byte(strings.Repeat("a", 64)), 0o600))
	for file, want := range map[string]int{"secret.key": 0, "other.key": 1} {
		cmd := exec.CommandContext(t.Context(), c.Bin, "backup", "verify", "--deep", "--secret-file", file, "saved")
		cmd.Dir = c.Dir
		out, _ := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != want {
			t.Errorf("verifying %s ended with %v, want the exit status %d: %s", file, cmd.ProcessState, want, out)
		}
	}
}
