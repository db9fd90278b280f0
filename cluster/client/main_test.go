package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cmd/eidertest"
)

var (
	// cluster has the node of TestMain.
	cluster *eidertest.Cluster
	// prod reaches that node. Nothing listens at its first address.
	prod client.Options
)

// TestMain runs a node with the zone example.org, and sets the variables that the examples read.
// The node is a process: an import would compile all packages between it and this one a second time.
func TestMain(m *testing.M) {
	dir := must(os.MkdirTemp("", "eider"))
	defer os.RemoveAll(dir)
	free := must(eidertest.FreePorts(2))
	unused := fmt.Sprintf("127.0.0.1:%d", free[0])
	operatorLoc := fmt.Sprintf("127.0.0.1:%d", free[1])

	cluster = must(eidertest.New(buildEider(dir), dir, 1, map[string]any{"tls": map[string]any{"ca_file": "tls/ca.pem"}}))
	node := cluster.Nodes[0]
	check(node.Own(map[string]any{"operator_loc": operatorLoc}))
	must(cluster.Run("certificate", "init"))
	check(node.Start())
	defer cluster.StopAll()
	must(cluster.Run("cluster", "wait", "-c", cluster.Config, "--leader", "--timeout", eidertest.Patience.String()))

	ctx := context.Background()
	admin := must(client.Connect(ctx, client.Options{Addresses: []string{node.Socket}}))
	defer admin.Close()
	check(eidertest.Until("the first election", func() bool { return must(admin.Status(ctx)).ClusterLevel > 0 }))
	must(client.RouteTransaction.Call(ctx, admin, nil, client.Transaction{Ops: []client.Step{
		{Do: "create-zone", Name: "example.org."}, {Do: "create-zone", Name: "child.example.org."},
	}}))
	token := must(admin.AddToken(ctx, "examples", callers.Admin, 0)).Token

	prod = client.Options{Addresses: []string{unused, operatorLoc}, CA: filepath.Join(dir, "tls", "ca.pem"), Token: token}
	file := client.ContextFile{Path: filepath.Join(dir, "contexts.json"), Contexts: map[string]client.Options{"prod": prod}}
	check(os.WriteFile(file.Path, must(json.Marshal(file)), 0o600))
	for name, value := range map[string]string{
		"NODES": strings.Join(prod.Addresses, " "), "EIDER_CA": prod.CA, "EIDER_TOKEN": token, client.ContextsFileVariable: file.Path,
	} {
		check(os.Setenv(name, value))
	}

	m.Run()
	if crash := node.Crash(); crash != "" {
		panic("the node has crashed: " + crash)
	}
}

// buildEider builds the program, with the race detector if this test has it.
func buildEider(dir string) string {
	info, ok := debug.ReadBuildInfo()
	if ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return must(eidertest.Build(dir, "-race"))
	}
	return must(eidertest.Build(dir))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
