package zones_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// examples/zones-in-git keeps a cluster in sync with a repository. The test edits the files and runs
// the eider commands of the workflow's jobs.
func TestZonesInGit(t *testing.T) {
	t.Parallel()
	RequireTools(t, "sh", "printenv")
	c, addrs := StartOperatorClusterWith(t, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	repo := t.TempDir()
	require.NoError(t, os.CopyFS(repo, os.DirFS("../../../examples/zones-in-git")))
	ca, err := os.ReadFile(filepath.Join(c.Dir, "tls", "ca.pem"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(repo, "ca.pem"), ca, 0o644))

	// The tokens, the environment and the commands come from the workflow.
	text, err := os.ReadFile(filepath.Join(repo, ".github", "workflows", "zones.yml"))
	require.NoError(t, err)
	workflow := string(text)
	tokens := map[string]string{}
	for _, m := range regexp.MustCompile(`eider (token add (\S+).*)`).FindAllStringSubmatch(workflow, -1) {
		tokens[m[2]], _, _ = strings.Cut(RunEider(t, c, append(strings.Fields(m[1]), "-c", c.Config)...), "\n")
	}
	tokens["robot"], _, _ = strings.Cut(RunEider(t, c, "token", "add", "robot", "--role", "rules", "-c", c.Config), "\n")

	env := append(os.Environ(), "PATH="+timelimit.Dir(Binary)+":"+os.Getenv("PATH"))
	for _, m := range regexp.MustCompile(`(?m)^  (EIDER_\w+): "?(.*?)"?$`).FindAllStringSubmatch(workflow, -1) {
		env = append(env, m[1]+"="+m[2])
	}

	sh := func(script, token string) (string, int) {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = repo
		cmd.Env = append(env, "EIDER_SOCKET="+addrs[1], "TOKEN="+tokens[token])
		if token == "git" { // only the job sync has the secrets of keys
			cmd.Env = append(cmd.Env, "CERTBOT_SECRET="+UpdateSecret)
		}
		out, _ := cmd.CombinedOutput()
		return string(out), cmd.ProcessState.ExitCode()
	}

	job := func(name string) string {
		return regexp.MustCompile(`(?s)\n  ` + name + `:.*?- run: (printenv [^\n]*)`).FindStringSubmatch(workflow)[1]
	}
	const file = "zones/example.com.zone"

	tests := []struct {
		name, edit, direct string // edit is a shell command, direct an eider command of an operator
		command, token     string
		want               string
		status             int
	}{
		{name: "a new zone is planned", command: job("plan"), token: "git-plan", want: "new zone example.com.", status: 0},
		{
			name:    "the read-only token cannot apply",
			command: job("sync"),
			token:   "git-plan",
			want:    "this token may only read",
			status:  1,
		},
		{name: "a restricted token cannot plan", command: job("plan"), token: "robot", want: "has the role rules", status: 1},
		{name: "the zone is created", command: job("sync"), token: "git", want: "OK index=", status: 0},
		{
			name:    "an invalid file fails with its line number",
			edit:    "echo 'ftp A 192.0.2' >> " + file,
			command: job("plan"),
			token:   "git-plan",
			want:    file + ":8:",
			status:  1,
		},
		{
			name:    "a difference is planned",
			edit:    "sed -i 's/^ftp.*/ftp A 192.0.2.21/' " + file,
			command: job("plan"),
			token:   "git-plan",
			want:    "+ ftp.example.com.  3600  A  192.0.2.21",
			status:  0,
		},
		{
			name:    "the push is applied next to a record of an operator",
			direct:  "record add night.example.com A 192.0.2.99",
			command: job("sync"),
			token:   "git",
			want:    "OK index=",
			status:  0,
		},
		{
			name:    "the drift check ignores records without the owner",
			command: job("drift"),
			token:   "git-plan",
			want:    "No changes",
			status:  0,
		},
		{
			name:    "a removal is planned",
			edit:    "sed -i '/^ftp/d' " + file,
			command: job("plan"),
			token:   "git-plan",
			want:    "- ftp.example.com.",
			status:  0,
		},
		{
			name:    "drift is detected",
			direct:  "record add --owner git ftp.example.com A 192.0.2.22",
			command: job("drift"),
			token:   "git-plan",
			want:    "2 records to remove",
			status:  3,
		},
		{
			name:    "a guard refuses the sync",
			direct:  "zone set example.com guard=ftp\tA",
			command: job("sync"),
			token:   "git",
			want:    "nothing was changed",
			status:  1,
		},
		{
			name:    "a token cannot override it",
			command: job("sync") + " --force",
			token:   "git",
			want:    "only users may do this",
			status:  1,
		},
		{
			name:    "the next run repairs the drift",
			direct:  "zone set example.com guard=",
			command: job("sync"),
			token:   "git",
			want:    "OK index=",
			status:  0,
		},
		{
			name:    "zone sync can use the token as the owner",
			edit:    "echo 'new A 192.0.2.23' >> " + file,
			command: "printenv TOKEN | eider zone sync --owner self --yes zones",
			token:   "git",
			want:    `owner "token:git": 1 zone to change; 1 record to add.`,
			status:  0,
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.direct != "" {
				RunEider(t, c, append(strings.Split(tt.direct, " "), "-c", c.Config)...)
			}
			out, status := sh(tt.edit, "")
			require.Zero(t, status, "the edit failed: %s", out)

			testenv.Until(t, "the node accepts the token", func() bool {
				out, status = sh(tt.command, tt.token)
				return !strings.Contains(out, "authentication required")
			})
			require.Equal(t, tt.status, status, out)
			require.Contains(t, out, tt.want)
		})
	}

	for _, node := range c.Nodes {
		WaitData(t, node, "new.example.com.", dns.TypeA, "192.0.2.23")
		WaitData(t, node, "night.example.com.", dns.TypeA, "192.0.2.99")
	}
}
