package eidertest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// examples/zones-in-git keeps a cluster in sync with a repository. The test commits changes and
// runs the workflow's steps.
func TestZonesInGit(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it compares zones with their files")
	requireTools(t, "git", "sh")
	c, addrs := startOperatorCluster(t)
	repo := t.TempDir()
	must(t, os.CopyFS(repo, os.DirFS("../../examples/zones-in-git")))
	must(t, os.Chmod(filepath.Join(repo, "zones.sh"), 0o755))
	ca, err := os.ReadFile(filepath.Join(c.Dir, "tls", "ca.pem"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(repo, "ca.pem"), ca, 0o644))
	workflow, err := os.ReadFile(filepath.Join(repo, ".github", "workflows", "zones.yml"))
	must(t, err)
	show, apply, ok := strings.Cut(string(workflow), "\n  apply:\n")
	if !ok {
		t.Fatal("the workflow has no job apply")
	}
	tokens := map[string]string{}
	for _, m := range regexp.MustCompile(`eider (token add (\S+).*)`).FindAllStringSubmatch(show, -1) {
		text, _, _ := strings.Cut(runEider(t, c, append(strings.Fields(m[1]), "-c", c.Config)...), "\n")
		tokens[m[2]] = text
	}
	env := append(os.Environ(), "PATH="+filepath.Dir(eider)+":"+os.Getenv("PATH"), "EIDER_SOCKET="+addrs[1], "GIT_CONFIG_GLOBAL=/dev/null",
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@example.org", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@example.org")
	for _, m := range regexp.MustCompile(`(?m)^  (EIDER_\w+): (.*)$`).FindAllStringSubmatch(show, -1) {
		if m[1] != "EIDER_SOCKET" {
			env = append(env, m[1]+"="+m[2])
		}
	}
	sh := func(script, token string) (string, error) {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir, cmd.Env = repo, append(env, "EIDER_TOKEN="+tokens[token])
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	steps := func(job string) string {
		lines := ""
		for _, m := range regexp.MustCompile(`- run: (.*)`).FindAllStringSubmatch(job, -1) {
			lines += m[1] + "\n"
		}
		return lines
	}
	if out, err := sh("git init -q -b main", ""); err != nil {
		t.Fatal(out)
	}

	const file, conflictCase = "zones/example.com.zone", "a direct change in the cluster is not overwritten"
	for _, tt := range []struct {
		name, change string // change is a shell command whose result is committed
		job, token   string
		want         string
		fails        bool
	}{
		{"a new zone is previewed", "true", show, "git-show", "a new zone", false},
		{"the zone is created", "true", apply, "git", "OK index=", false},
		{"an invalid file fails with its line number", "echo 'ftp A 192.0.2' >> " + file, show, "git-show", file + ":8:", true},
		{"a difference is shown", "sed -i 's/^ftp.*/ftp A 192.0.2.21/' " + file, show, "git-show", "+ ftp.example.com.\t3600\tIN\tA\t192.0.2.21", false},
		{"the read-only token cannot apply", "true", apply, "git-show", "has the role read", true},
		{"the difference is applied", "true", apply, "git", "removed=0 added=1", false},
		{conflictCase, "echo 'new A 192.0.2.22' >> " + file, apply, "git", "zone history --diff example.com", true},
		{"the direct change is committed on its own", "sed -i 's/^new.*/night A 192.0.2.99/' " + file, apply, "git", "UNCHANGED", false},
		{"the remaining change is applied", "echo 'new A 192.0.2.22' >> " + file, apply, "git", "removed=0 added=1", false},
	} {
		if tt.name == conflictCase {
			runEider(t, c, "record", "add", "-c", c.Config, "night.example.com", "A", "192.0.2.99")
		}
		out, err := sh(tt.change+"\ngit add -A; git commit -q --allow-empty -m change\n", "")
		if err != nil {
			t.Fatalf("%s: %v\n%s", tt.name, err, out)
		}
		must(t, eidertest.Until("a leader is elected and the node accepts the token", func() bool {
			out, err = sh(steps(tt.job), tt.token)
			return err == nil || !strings.Contains(out, "not done") && !strings.Contains(out, "authentication required")
		}))
		if (err != nil) != tt.fails || !strings.Contains(out, tt.want) {
			t.Fatalf("%s: %v, want %q in\n%s", tt.name, err, tt.want, out)
		}
	}
	for _, node := range c.Nodes {
		waitData(t, node, "new.example.com.", dns.TypeA, "192.0.2.22")
		waitData(t, node, "night.example.com.", dns.TypeA, "192.0.2.99")
	}
}
