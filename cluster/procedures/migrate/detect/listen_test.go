package detect

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
)

// The listen addresses of the old server are read, so that its responses can be compared with the
// cluster's.
func TestListens(t *testing.T) {
	for _, tt := range []struct{ rule, file, text, want string }{
		{"BIND default", "named.conf", `options { directory "/"; };`, "[127.0.0.1:53]"},
		{"global port", "named.conf", `options { port 5300; listen-on { 192.0.2.1; !192.0.2.9; }; };`, "[192.0.2.1:5300]"},
		{
			"encrypted listeners are ignored", "named.conf",
			`options { listen-on port 5300 { 192.0.2.1; }; listen-on port 853 tls x { any; }; listen-on-v6 { any; }; };`,
			"[192.0.2.1:5300 [::1]:53]",
		},
		{
			"nsd.conf", "nsd.conf", "server:\n  ip-address: 192.0.2.1\n  ip-address: 2001:db8::1@5301\n  port: 5300\n",
			"[192.0.2.1:5300 [2001:db8::1]:5301]",
		},
		{"NSD default", "nsd.conf", "server:\n  verbosity: 1\n", "[127.0.0.1:53]"},
		{"knot.conf", "knot.conf", "server:\n  listen: [ 0.0.0.0@5300, /run/knot.sock, ::@53 ]\n", "[127.0.0.1:5300 [::1]:53]"},
		{
			"pdns.conf", "pdns.conf",
			"launch=bind\nbind-config=DIR/named.conf\nlocal-address=192.0.2.1, 192.0.2.2:54 [::1]:55\nlocal-port=5300\n",
			"[192.0.2.1:5300 192.0.2.2:54 [::1]:55]",
		},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"named.conf": "", tt.file: tt.text} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600))
		}
		p, err := Read(filepath.Join(dir, tt.file), "", plan.Options{})
		if !assert.NoError(t, err, "%s: cannot read the configuration", tt.rule) {
			continue
		}
		assert.Equal(t, tt.want, fmt.Sprint(p.Listens), tt.rule)
	}
}

func TestNameOfAServerIsNotTakenForADirectory(t *testing.T) {
	root := plantest.Write(t, map[string]string{"etc/bind/named.conf": ""})
	t.Chdir(root + "/etc")

	_, err := Read("bind", "bind", plan.Options{Files: plan.Files{Root: root}})

	assert.NoError(t, err)
}
