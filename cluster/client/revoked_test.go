package client_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestNewConnectionsRejectSavedRevocations(t *testing.T) {
	contexts := must(os.ReadFile(os.Getenv(client.ContextsFileVariable)))
	path := filepath.Join(t.TempDir(), "new", "contexts.json")
	t.Setenv(client.ContextsFileVariable, path)
	ctx := t.Context()
	c := connectAs(t, prod.Token)
	var valid []client.NodeCertificate
	check(eidertest.Until("the certificate is recorded", func() bool {
		valid = must(client.RouteNodeCertificates.Call(ctx, c, nil, client.NoBody{}))
		return len(valid) > 0
	}))
	revoked := valid[0]
	revoked.Revoked = time.Now()
	ofOtherCA := revoked
	ofOtherCA.CA = "00"
	check(client.SaveRevocations([]client.NodeCertificate{valid[0], ofOtherCA}))
	check(os.WriteFile(path, contexts, 0o600))
	must(client.ConnectNamed(ctx, "prod")).Close()

	check(os.Truncate(path+".revoked", 5)) // an interrupted write
	check(client.SaveRevocations([]client.NodeCertificate{revoked}))
	check(client.SaveRevocations([]client.NodeCertificate{valid[0], ofOtherCA})) // from a node that lags
	for way, err := range map[string]error{
		"options":            errorOf(client.Connect(ctx, prod)),
		"a context":          errorOf(client.ConnectNamed(ctx, "prod")),
		"an existing client": errorOf(c.DialLines(ctx)),
	} {
		if err == nil || !strings.Contains(err.Error(), revoked.Serial+" is revoked") {
			t.Errorf("%s: got %v", way, err)
		}
	}
}
