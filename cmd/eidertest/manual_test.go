package eidertest_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The manual's TLS example runs unmodified.
func TestManualTLS(t *testing.T) {
	t.Parallel()
	out := runManualBlock(t, "tls")
	for _, want := range []string{
		"node ns3", "eider://prod/node/ns1", "OK index=", "leader ns", "only the newest CA", "operator alice", "example.org.",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("block output lacks %q:\n%s", want, out)
		}
	}
}

// runManualBlock runs a code block of the manual in a directory with bin/eider and the examples.
// Only the ports are changed.
func runManualBlock(t *testing.T, name string) string {
	t.Helper()
	cmd, _ := blockCommand(t, "", name)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// manualBlock returns the only code block that follows a comment starting with marker.
func manualBlock(t *testing.T, marker string) string {
	t.Helper()
	blocks := manualBlocks(t, marker)
	if len(blocks) != 1 {
		t.Fatalf("README.md and docs/*.md have %d blocks marked %q, want 1", len(blocks), marker)
	}
	return blocks[0]
}

// manualBlocks returns the code blocks in docs/*.md and README.md that follow a comment starting
// with marker.
func manualBlocks(t *testing.T, marker string) (blocks []string) {
	t.Helper()
	pages, err := filepath.Glob("../../docs/*.md")
	must(t, err)
	for _, page := range append(pages, "../../README.md") {
		text, err := os.ReadFile(page)
		must(t, err)
		for _, rest := range strings.Split(string(text), "<!-- "+marker)[1:] {
			_, rest, ok := strings.Cut(rest, " -->\n```")
			_, rest, ok2 := strings.Cut(rest, "\n") // skip the language tag
			block, _, ok3 := strings.Cut(rest, "```\n")
			if !ok || !ok2 || !ok3 {
				t.Fatalf("%s: no block follows the comment %q", page, marker)
			}
			blocks = append(blocks, block)
		}
	}
	return blocks
}

// Commands that users paste from these pages work in all common shells. Interactive zsh treats # as
// an argument, so they must not contain comments.
func TestManualBlocksArePortable(t *testing.T) {
	t.Parallel()
	for _, page := range []string{
		"install", "first-cluster", "containers", "kubernetes", "monitoring", "zones", "zone-files", "history",
		"guards", "records", "input-lines", "migrate-hosted",
	} {
		text, err := os.ReadFile("../../docs/" + page + ".md")
		must(t, err)
		for _, rest := range strings.Split(string(text), "\n```sh\n")[1:] {
			block, _, _ := strings.Cut(rest, "\n```")
			if regexp.MustCompile(`(?m)(^|\s)#`).MatchString(block) {
				t.Errorf("docs/%s.md: shell block contains a comment:\n%s", page, block)
			}
			if strings.HasSuffix(block, "&&") { // a fragment of another block
				continue
			}
			for _, shell := range []string{"sh", "bash", "zsh"} {
				if path, err := exec.LookPath(shell); err == nil {
					if out, err := exec.Command(path, "-n", "-c", block).CombinedOutput(); err != nil {
						t.Errorf("docs/%s.md, %s: %v\n%s\n%s", page, shell, err, out, block)
					}
				}
			}
		}
	}
}

// blockCommand returns a command that runs the named blocks of the manual and then the script
// after.
func blockCommand(t *testing.T, after string, names ...string) (cmd *exec.Cmd, remapPorts func(string) string) {
	t.Helper()
	root, err := filepath.Abs("../..")
	must(t, err)
	blocks := ""
	for _, name := range names {
		blocks += manualBlock(t, name+":")
	}
	ports, err := eidertest.FreePorts(48) // enough for all examples
	must(t, err)
	mapped := map[string]string{}
	remapPorts = func(text string) string {
		return regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(text, func(addr string) string {
			if mapped[addr] == "" {
				mapped[addr] = "127.0.0.1:" + strconv.Itoa(ports[len(mapped)])
			}
			return mapped[addr]
		})
	}
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, "bin"), 0o755))
	must(t, os.Symlink(eider, filepath.Join(dir, "bin", "eider")))
	must(t, os.Mkdir(filepath.Join(dir, "examples"), 0o755))
	examples, err := os.ReadDir(filepath.Join(root, "examples"))
	must(t, err)
	for _, e := range examples {
		if e.IsDir() { // examples for other environments
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, "examples", e.Name()))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, "examples", e.Name()), []byte(remapPorts(string(text))), 0o644))
	}
	cmd = exec.Command("bash", "-c", "set -eu\ntrap 'kill -9 $(jobs -p) 2>/dev/null' EXIT\n"+remapPorts(blocks)+after)
	cmd.Dir = dir
	cmd.WaitDelay = 10 * time.Second
	return cmd, remapPorts
}

// The quick start in README.md works: a line typed into `make run`, then a query to another node.
func TestManualQuickStart(t *testing.T) {
	t.Parallel()
	dig, err := exec.LookPath("dig")
	if err != nil {
		t.Skip("dig is not installed")
	}
	workspace, remapPorts := blockCommand(t, "")
	config, err := os.ReadFile("../../cluster-config.json")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(workspace.Dir, "cluster-config.json"), []byte(remapPorts(string(config))), 0o644))
	cmd := exec.Command("sh", "examples/run.sh", "bin/eider")
	cmd.Dir, cmd.WaitDelay = workspace.Dir, 10*time.Second
	out, err := os.Create(filepath.Join(workspace.Dir, "output"))
	must(t, err)
	defer out.Close()
	printed := func(text string) func() bool {
		return func() bool {
			all, err := os.ReadFile(out.Name())
			return err == nil && strings.Contains(string(all), text)
		}
	}
	cmd.Stdout, cmd.Stderr = out, out
	stdin, err := cmd.StdinPipe()
	must(t, err)
	must(t, cmd.Start())
	defer func() {
		must(t, cmd.Process.Signal(syscall.SIGTERM)) // stops the nodes
		if err := cmd.Wait(); err != nil {
			t.Errorf("make run exited with %v", err)
		}
	}()
	must(t, eidertest.Until("three nodes", printed("Three nodes are running")))
	_, err = stdin.Write([]byte(manualBlock(t, "first change:")))
	must(t, err)
	must(t, eidertest.Until("OK", printed("OK index=")))
	_, port, _ := strings.Cut(remapPorts("127.0.0.1:10063"), ":")
	digArgs := strings.Fields(strings.Replace(manualBlock(t, "first question:"), "10063", port, 1))
	must(t, eidertest.Until("response from another node", func() bool {
		answer, err := exec.Command(dig, digArgs[1:]...).Output()
		return err == nil && string(answer) == "192.0.2.77\n"
	}))

	second := exec.Command("sh", "examples/run.sh", "bin/eider")
	second.Dir = workspace.Dir
	if out, err := second.CombinedOutput(); err == nil ||
		!regexp.MustCompile(
			`node 0 of an earlier run is still running, so nothing was started[^$]*Ctrl-C in its terminal, or: kill( \d+){3}\n$`,
		).Match(out) {
		t.Errorf("second concurrent run: %v:\n%s", err, out)
	}
}

// The manual's walkthrough runs unmodified, except that it uses free ports and skips `make build`.
// Marked blocks of other pages run after it. The update and API examples run if nsupdate and curl
// are installed.
func TestManualWalkthrough(t *testing.T) {
	t.Parallel()
	root, err := filepath.Abs("../..")
	must(t, err)
	block, update := manualBlock(t, "walkthrough:"), manualBlock(t, "update:")
	block += "PATH=$PWD/bin:$PATH\n" + strings.Join(manualBlocks(t, "runs:"), "")
	var tasks []apiTask
	wants := []string{"192.0.2.10", "192.0.2.77", "leader", "OK index=", "$ORIGIN example.org."}
	if _, err := exec.LookPath("curl"); err == nil {
		block += manualBlock(t, "with curl:")
	}
	if _, err := exec.LookPath("nsupdate"); err == nil {
		block += update
		wants = append(wants, "192.0.2.99", "--key ddns-key. --allow update --owner subtree:dyn.example.org.", "hmac-sha256")
	}
	if _, err := exec.LookPath("curl"); err == nil {
		tasks = apiTasks(t)
		block += manualBlock(t, "api:") + apiTaskScript(tasks)
		wants = append(wants, `"object_type":"record"`, `"name":"example.net."`)
	}
	config, err := os.ReadFile(filepath.Join(root, "cluster-config.json"))
	must(t, err)
	ports, err := eidertest.FreePorts(10)
	must(t, err)
	port := regexp.MustCompile(`127\.0\.0\.1[: ]\d+`) // nsupdate separates the port with a space
	mapped := map[string]string{}
	remapPorts := func(text string) string {
		return port.ReplaceAllStringFunc(text, func(addr string) string {
			host, number := addr[:len("127.0.0.1:")], addr[len("127.0.0.1:"):]
			if mapped[number] == "" {
				mapped[number] = strconv.Itoa(ports[len(mapped)])
			}
			return host + mapped[number]
		})
	}
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "cluster-config.json"), []byte(remapPorts(string(config))), 0o644))
	must(t, os.Symlink(filepath.Join(root, "examples"), filepath.Join(dir, "examples")))
	must(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	must(t, os.Symlink(eider, filepath.Join(dir, "bin", "eider")))
	script := "set -eu\ntrap 'kill -9 $(jobs -p) 2>/dev/null' EXIT\n" + remapPorts(strings.Replace(block, "make build\n", "", 1))
	cmd := exec.Command("bash", "-c", script)
	cmd.Dir = dir
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
	if tasks != nil {
		checkAPITasks(t, tasks, string(out))
	}
	for _, want := range wants {
		if !strings.Contains(string(out), want) {
			t.Errorf("walkthrough output lacks %q:\n%s", want, out)
		}
	}
	if strings.Count(string(out), "OK index=") < 2 {
		t.Errorf("want OK for both changes of the walkthrough:\n%s", out)
	}
}

// The examples for membership changes and quorum loss run unmodified during concurrent writes. No
// acknowledged change is lost.
func TestManualMembers(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	cmd, remapPorts := blockCommand(t, "touch finished\nwhile [ ! -e looked ]; do sleep 0.1; done\n", "members", "recover")
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	must(t, cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	nodes := map[string]*eidertest.Node{}
	for i := 1; i <= 6; i++ {
		id := strconv.Itoa(i)
		nodes[id] = &eidertest.Node{
			ID:     id,
			Query:  remapPorts("127.0.0.1:1014" + id),
			Socket: filepath.Join(cmd.Dir, "eider-data", id, "admin.sock"),
		}
	}
	type acknowledged struct {
		name, by string
		at       time.Time
	}
	var acked []acknowledged
	var lost time.Time
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for i := 0; ; i++ {
		select {
		case err := <-exited:
			t.Fatalf("%v\n%s", err, out.String())
		case <-ticker.C:
		}
		if _, err := os.Stat(filepath.Join(cmd.Dir, "finished")); err == nil {
			break
		}
		node := nodes[strconv.Itoa(1+i%6)]
		name := fmt.Sprintf("load%d.example.org.", i)
		got, err := node.Line("ADD: " + name + " A 192.0.2.7")
		if strings.HasPrefix(got, "OK") {
			acked = append(acked, acknowledged{name, node.ID, time.Now()})
		}
		if _, statErr := os.Stat(nodes["6"].Socket); err != nil && node.ID == "1" && statErr == nil && lost.IsZero() {
			lost = time.Now()
		}
	}
	// Changes acknowledged in the last seconds before the quorum was lost may be gone.
	count := 0
	for _, a := range acked {
		if a.by == "6" || a.at.After(lost) || a.at.Before(lost.Add(-10*time.Second)) {
			count++
			for _, id := range []string{"1", "2", "6"} {
				if err := eidertest.Until(a.name, func() bool { return len(nodes[id].Data(a.name, dns.TypeA)) == 1 }); err != nil {
					t.Fatalf("change acknowledged by node %s is missing on node %s: %v", a.by, id, err)
				}
			}
		}
	}
	t.Logf("%d changes acknowledged, %d verified", len(acked), count)
	must(t, os.WriteFile(filepath.Join(cmd.Dir, "looked"), nil, 0o644))
	if err := <-exited; err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	for _, want := range []string{"most recent", "OK epoch=1", "leader 6", "3 removed data directories can never join again"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("block output lacks %q:\n%s", want, out.String())
		}
	}
}
