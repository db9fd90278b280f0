package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/eider-dns/eider/cluster/consensus/clustertest/ports"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

// TestNodeScripts tests commands against a running node. Each script has its own node at
// $EIDER_SOCKET, with the zone example.org and the record www.example.org 300 A 192.0.2.2.
func TestNodeScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/node",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds:                map[string]func(*testscript.TestScript, bool, []string){"status": status, "json": checkJSON, "await": await},
		Setup:               nodeForScript,
	})
}

func nodeForScript(env *testscript.Env) error {
	program, err := wrappedProgram()
	if err != nil {
		return err
	}
	env.Setenv("PATH_WITHOUT_TIME_LIMIT", env.Getenv("PATH"))
	env.Setenv("PATH", timelimit.Dir(program)+":"+env.Getenv("PATH"))

	free, err := ports.Free(2)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "eider") // socket paths must be short
	if err != nil {
		return err
	}

	env.Defer(func() { os.RemoveAll(dir) })
	socket := filepath.Join(dir, "s")
	env.Setenv("EIDER_SOCKET", socket)
	env.Setenv("SERVER", fmt.Sprintf("@127.0.0.1:%d", free[1]))
	env.Setenv("PRIMARY", fmt.Sprintf("127.0.0.1@%d", free[1]))
	env.Setenv("EIDER_IGNORE_LOW_DISK", "1")
	env.Setenv("GORACE", os.Getenv("GORACE"))
	examples, err := filepath.Abs("../../examples")
	if err != nil {
		return err
	}

	env.Setenv("EXAMPLES", examples)
	conf := filepath.Join(dir, "cluster-config.json")
	// Nothing listens at this resolver. Without one, the node would query those of the host.
	text := fmt.Sprintf(`{"nodes": {"0": {"raft_loc": "127.0.0.1:%d", "query_loc": "127.0.0.1:%d", "admin_loc": %q}}, `+
		`"resolvers": ["127.0.0.1:9"], "timeouts": {"propose": "1m"}, "secret_file": %q}`,
		free[0], free[1], socket, filepath.Join(dir, "secret.key"))
	if err := os.WriteFile(conf, []byte(text), 0o644); err != nil {
		return err
	}

	env.Setenv("CONFIG", conf)
	node := exec.Command("eider", "node", "-n", "0", "-c", conf, "-d", filepath.Join(dir, "data"))
	var stderr bytes.Buffer
	node.Stderr = &stderr
	if err := node.Start(); err != nil {
		return err
	}

	env.Defer(func() {
		_ = node.Process.Kill()
		_ = node.Wait()
	})

	for _, args := range [][]string{
		{"cluster", "wait", "--leader"},
		{"zone", "create", "example.org"},
		{"record", "add", "www.example.org", "300", "A", "192.0.2.2"},
	} {
		if out, err := exec.Command(timelimit.Command(program), append(args, "--socket", socket)...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s\n%s", args, err, out, stderr.String())
		}
	}

	return nil
}
