package zones_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// examples/zones-in-git keeps a cluster in sync with a repository. The test edits the files and runs
// the eider commands of the workflow's jobs.
func TestZonesInGit(t *testing.T) {
	t.Parallel()
	RequireTools(t, "sh", "printenv")
	c, addrs := StartOperatorCluster(t)
	repo := t.TempDir()
	Must(t, os.CopyFS(repo, os.DirFS("../../../examples/zones-in-git")))
	ca, err := os.ReadFile(filepath.Join(c.Dir, "tls", "ca.pem"))
	Must(t, err)
	Must(t, os.WriteFile(filepath.Join(repo, "ca.pem"), ca, 0o644))
	text, err := os.ReadFile(filepath.Join(repo, ".github", "workflows", "zones.yml"))
	Must(t, err)
	workflow := string(text)
	tokens := map[string]string{}
	for _, m := range regexp.MustCompile(`eider (token add (\S+).*)`).FindAllStringSubmatch(workflow, -1) {
		tokens[m[2]], _, _ = strings.Cut(RunEider(t, c, append(strings.Fields(m[1]), "-c", c.Config)...), "\n")
	}
	tokens["robot"], _, _ = strings.Cut(RunEider(t, c, "token", "add", "robot", "--role", "rules", "-c", c.Config), "\n")
	env := append(os.Environ(), "PATH="+filepath.Dir(Binary)+":"+os.Getenv("PATH"))
	for _, m := range regexp.MustCompile(`(?m)^  (EIDER_\w+): "?(.*?)"?$`).FindAllStringSubmatch(workflow, -1) {
		env = append(env, m[1]+"="+m[2])
	}
	sh := func(script, token string) (string, int) {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = repo
		cmd.Env = append(env, "EIDER_SOCKET="+addrs[1], "TOKEN="+tokens[token])
		out, _ := cmd.CombinedOutput()
		return string(out), cmd.ProcessState.ExitCode()
	}
	job := func(name string) string {
		return regexp.MustCompile(`(?s)\n  ` + name + `:.*?- run: (printenv [^\n]*)`).FindStringSubmatch(workflow)[1]
	}
	const file = "zones/example.com.zone"
	for _, tt := range []struct {
		name, edit, direct string // edit is a shell command, direct an eider command of an operator
		command, token     string
		want               string
		status             int
	}{
		{"a new zone is planned", "", "", job("plan"), "git-plan", "new zone example.com.", 0},
		{"the read-only token cannot apply", "", "", job("apply"), "git-plan", "has the role read", 1},
		{"a restricted token cannot plan", "", "", job("plan"), "robot", "has the role rules", 1},
		{"the zone is created", "", "", job("apply"), "git", "OK index=", 0},
		{"an invalid file fails with its line number", "echo 'ftp A 192.0.2' >> " + file, "", job("plan"), "git-plan", file + ":8:", 1},
		{
			"a difference is planned", "sed -i 's/^ftp.*/ftp A 192.0.2.21/' " + file, "", job("plan"), "git-plan",
			"+ ftp.example.com.  3600  A  192.0.2.21", 0,
		},
		{
			"a change of another name does not affect the plan", "", "record add night.example.com A 192.0.2.99",
			job("apply"), "git", "OK index=", 0,
		},
		{"the drift check ignores records without the owner", "", "", job("drift"), "git-plan", "1 zone in sync", 0},
		{"a removal is planned", "sed -i '/^ftp/d' " + file, "", job("plan"), "git-plan", "- ftp.example.com.", 0},
		{
			"a stale plan is refused", "", "record add --owner git ftp.example.com A 192.0.2.22", job("apply"),
			"git", "ftp.example.com. A: expected 192.0.2.21", 1,
		},
		{"drift is detected", "", "", job("drift"), "git-plan", "2 records to remove", 3},
		{"a guard refuses the sync", "", "zone set example.com guard=ftp\tA", job("sync"), "git", "nothing was applied", 1},
		{"a token cannot override it", "", "", job("sync") + " --force", "git", "only users may do this", 1},
		{"the manual run repairs the drift", "", "zone set example.com guard=", job("sync"), "git", "OK index=", 0},
		{
			"self is the token", "echo 'new A 192.0.2.23' >> " + file, "", strings.Replace(job("sync"), "--owner git", "--owner self", 1),
			"git", `owner "token:git": 1 zone to change; 1 record to add.`, 0,
		},
	} {
		if tt.direct != "" {
			RunEider(t, c, append(strings.Split(tt.direct, " "), "-c", c.Config)...)
		}
		if out, status := sh(tt.edit, ""); status != 0 {
			t.Fatalf("%s: the edit failed: %s", tt.name, out)
		}
		var out string
		var status int
		Must(t, eidertest.Until("the node accepts the token", func() bool {
			out, status = sh(tt.command, tt.token)
			return !strings.Contains(out, "authentication required")
		}))
		if status != tt.status || !strings.Contains(out, tt.want) {
			t.Fatalf("%s: status %d, want %d and %q in\n%s", tt.name, status, tt.status, tt.want, out)
		}
	}
	for _, node := range c.Nodes {
		WaitData(t, node, "new.example.com.", dns.TypeA, "192.0.2.23")
		WaitData(t, node, "night.example.com.", dns.TypeA, "192.0.2.99")
	}
}
