package deployment_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/suggest"
)

// shippedNode is a running node of a package, a container or a chart.
type shippedNode struct {
	exec    string // prefix that runs a command next to the node
	query   string // its DNS address and port
	secret  string // its secret_file
	restart string // command that restarts it
}

// packagedNode is the first host of testdata/machines.sh.
var packagedNode = shippedNode{
	exec: "ssh ns1 sudo", query: "192.0.2.1:53", secret: "/etc/eider/secret.key", restart: "ssh ns1 sudo systemctl restart eider",
}

// tour returns a shell command that signs a zone, updates it with TSIG, backs it up, restarts the
// node, and checks health. It fails if any step does.
func tour(t *testing.T, n shippedNode) string {
	t.Helper()
	RequireTools(t, "dig", "nsupdate", "jq")
	script, err := filepath.Abs("testdata/tour.sh")
	require.NoError(t, err)
	return fmt.Sprintf("bash %s %s %s %s %s < /dev/null",
		suggest.Word(script), suggest.Word(n.exec), n.query, n.secret, suggest.Word(n.restart))
}
