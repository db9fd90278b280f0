package client_test

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cmd/eider/node"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// prod reaches the node of TestMain. Nothing listens at its first address.
var prod client.Options

// TestMain runs a node with the zone example.org, and sets the variables that the examples read.
func TestMain(m *testing.M) {
	dir := must(os.MkdirTemp("", "eider"))
	defer os.RemoveAll(dir)
	ctx := context.Background()
	conf, unused := nodeConfig(dir)
	self := conf.Nodes[0]
	n := must(node.Start(ctx, node.Settings{Config: conf, Node: self, Log: slog.New(slog.DiscardHandler)}))
	defer func() { check(n.Stop()) }()

	admin := must(client.Connect(ctx, client.Options{Addresses: []string{self.AdminLoc}}))
	defer admin.Close()
	check(eidertest.Until("the first election", func() bool { return must(admin.Status(ctx)).ClusterLevel > 0 }))
	must(client.RouteTransaction.Call(ctx, admin, nil, client.Transaction{Ops: []client.Step{
		{Do: "create-zone", Name: "example.org."}, {Do: "create-zone", Name: "child.example.org."},
	}}))
	token := must(admin.AddToken(ctx, "examples", tokens.Admin, 0)).Token

	prod = client.Options{Addresses: []string{unused, self.OperatorLoc}, CA: conf.CAFile, Token: token}
	file := client.ContextFile{Path: filepath.Join(dir, "contexts.json"), Contexts: map[string]client.Options{"prod": prod}}
	check(os.WriteFile(file.Path, must(json.Marshal(file)), 0o600))
	for name, value := range map[string]string{
		"NODES": strings.Join(prod.Addresses, " "), "EIDER_CA": prod.CA, "EIDER_TOKEN": token, client.ContextsFileVariable: file.Path,
	} {
		check(os.Setenv(name, value))
	}
	m.Run()
}

// nodeConfig returns the configuration of a single node with TLS, and a further free address.
func nodeConfig(dir string) (conf *config.Config, unused string) {
	free := must(eidertest.FreePorts(4))
	address := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", free[i]) }
	conf = config.Default()
	conf.Cluster = "examples"
	conf.CAFile = filepath.Join(dir, "ca.pem")
	conf.Limits.TuneThreads = false

	self := &conf.Nodes[0]
	self.RaftLoc = address(0)
	self.OperatorLoc = address(1)
	self.QueryLoc = []string{address(2)}
	self.DataDir = filepath.Join(dir, "data")
	self.AdminLoc = filepath.Join(dir, config.AdminSocketName)
	self.CertFile = filepath.Join(dir, "node.pem")
	self.KeyFile = filepath.Join(dir, "node.key")

	ca := must(pki.NewCA(conf.Cluster, time.Now(), 48*time.Hour))
	cert, key, err := ca.Issue(pki.Name{Cluster: conf.Cluster, Role: pki.RoleNode, ID: self.ID}, nil, time.Now(), 24*time.Hour)
	check(err)
	check(pki.WriteBundle(conf.CAFile, []*x509.Certificate{ca.Cert}))
	check(pki.WritePair(self.CertFile, self.KeyFile, []*x509.Certificate{cert}, key, false))
	return conf, address(3)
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
