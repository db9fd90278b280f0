package main

import (
	"io"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/contexts"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
)

// The admin socket would run the command with all permissions instead of those of the token.
func TestTokenFlagIsRefusedAtTheAdminSocket(t *testing.T) {
	var stderr strings.Builder
	app := newApp(strings.NewReader(tokens.New().Text()), io.Discard, &stderr)
	status := runApp(t.Context(), app, []string{"eider", "zone", "list", "-d", t.TempDir(), "--token-file", "-"})
	if status != exit.Usage || !strings.Contains(stderr.String(), "ignores tokens") {
		t.Errorf("status %d: %s", status, &stderr)
	}
}

// In the directory of `eider cluster init`, a token selects the operator_loc of the nodes.
func TestTokenFlagSelectsTheConfiguredNodes(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv(contexts.FileVariable, "contexts.json")
	var stderr strings.Builder
	runLine := func(line string) int {
		return runApp(t.Context(), newApp(strings.NewReader(tokens.New().Text()), io.Discard, &stderr), strings.Fields(line))
	}
	if status := runLine("eider cluster init --node ns1=127.0.0.1:2:3:1"); status != exit.OK {
		t.Fatalf("status %d: %s", status, &stderr)
	}
	status := runLine("eider zone list --token-file -")
	if status != exit.Failed || !strings.Contains(stderr.String(), "127.0.0.1:1 (operator_loc of node ns1") {
		t.Errorf("status %d: %s", status, &stderr)
	}
}
