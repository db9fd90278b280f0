package migrate

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/bind"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
	"github.com/eider-dns/eider/store/record"
)

func TestSecondariesWithKeysAreListedForNotify(t *testing.T) {
	const apex = "$TTL 300\n@ SOA ns1.a.test. h 7 3600 900 604800 300\n@ NS ns1.a.test.\n@ NS ns2.a.test.\n"
	const conf = `key k { algorithm hmac-sha256; secret "c2VjcmV0"; }; options { directory "DIR"; recursion no; };
		view guest { match-clients { 10.7/16; }; };
		view inside { match-clients { %s 10/8; }; zone a.test { type primary; file "inside"; }; %s };
		view outside { zone a.test { type primary; file "outside"; }; %s };`
	zone := func(options string) string { return `zone b.test { type primary; file "b"; ` + options + ` };` }
	byKey := zone("allow-transfer { key k; };")
	tests := []struct{ name, clients, inside, outside, want string }{
		{name: "a transfer with a key", inside: byKey, outside: byKey, want: "10.1.0.2"},
		{name: "a server statement", inside: "server 10.1.0.2 { keys k; };" + byKey, outside: byKey, want: "10.1.0.2%k"},
		{name: "a transfer by address", inside: zone("allow-transfer { 10.1.0.2; };"), outside: byKey},
		{name: "a view without NOTIFY", inside: zone("allow-transfer { key k; }; notify no;"), outside: byKey},
		{
			name:    "one secondary for both views",
			inside:  zone("notify explicit; also-notify { 100.64.0.2 key k; };"),
			outside: zone("allow-transfer { 100.64.0.2; };"),
			want:    "100.64.0.2%k,100.64.0.2",
		},
		{name: "a hidden zone whose key is valid outside", clients: "key k;", inside: byKey, want: "only:10.1.0.2"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{
				"named.conf": fmt.Sprintf(conf, tt.clients, tt.inside, tt.outside),
				"inside":     apex + "ns1 A 10.1.0.1\nns2 A 10.1.0.2\n",
				"outside":    apex + "ns1 A 100.64.0.1\nns2 A 100.64.0.2\n",
				"b":          apex,
			})
			p, err := bind.Read(filepath.Join(dir, "named.conf"), plan.Options{})
			require.NoError(t, err)
			importer := &Importer{Plan: p}

			require.NoError(t, importer.Prepare(t.Context()))

			settings := map[record.Name]string{}
			for _, task := range importer.tasks {
				settings[task.zone.Apex] = task.zone.Notify().String()
			}
			assert.Equal(t, tt.want, settings[record.MustName("b.test.")])
		})
	}
}
