package powerdns

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
)

// Records that only PowerDNS supports are converted to their equivalents.
func TestBINDBackendFiles(t *testing.T) {
	const zone = "$TTL 3600\n@ SOA ns1.example.net. h.example.net. 7 3600 900 604800 300\n@ NS ns1\nns1 A 192.0.2.1\nns1 AAAA 2001:db8::1\n"
	tests := []struct{ name, settings, records, want string }{
		{
			name:     "ifportup",
			settings: "",
			records:  `www 60 IN LUA A "ifportup(443, {'192.0.2.10'})"`,
			want:     "www.z.test. 60 IN POOL 192.0.2.10 check=tcp:443",
		},
		{
			name: "an address of the other family next to it", settings: "",
			records: `www AAAA 2001:db8::7` + "\n" + `www 60 IN LUA A "ifportup(443, {'192.0.2.10'})"`,
			want:    "www.z.test. 60 IN POOL 192.0.2.10 2001:db8::7 check=tcp:443",
		},
		{
			name: "a name server keeps static addresses", settings: "",
			records: `ns2 60 LUA A "ifportup(53, {'192.0.2.10'})"` + "\n@ NS ns2", want: "ns2.z.test. 60 IN A 192.0.2.10",
		},
		{
			name: "hints of the name itself", settings: "svc-autohints=yes", records: "ns1 HTTPS 1 . alpn=h2 ipv4hint=auto ipv6hint=auto",
			want: "ns1.z.test.\t3600\tIN\tHTTPS\t1 . alpn=\"h2\" ipv4hint=\"192.0.2.1\" ipv6hint=\"2001:db8::1\"",
		},
		{
			name:     "hints of a relative target, without addresses of one family",
			settings: "svc-autohints",
			records:  "x A 192.0.2.7\n_dns SVCB 1 x ipv4hint=auto ipv6hint=auto",
			want:     "_dns.z.test.\t3600\tIN\tSVCB\t1 x.z.test. ipv4hint=\"192.0.2.7\"",
		},
		{
			name:     "svc-autohints is off",
			settings: "",
			records:  "ns1 HTTPS 1 . alpn=h2 ipv4hint=auto",
			want:     "ns1.z.test.\t3600\tIN\tHTTPS\t1 . alpn=\"h2\"",
		},
		{
			name:     "owner inherited from a LUA record",
			settings: "",
			records:  "x 60 LUA A \"ifportup(443, {'192.0.2.10'})\"\n  A 192.0.2.11",
			want:     "x.z.test. 60 IN POOL 192.0.2.10 192.0.2.11 check=tcp:443",
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{
				"pdns.conf":  "launch=bind\nbind-config=DIR/named.conf\n" + tt.settings + "\n",
				"named.conf": "options { directory \"DIR\"; };\nzone \"z.test\" { file \"z\"; };\n",
				"z":          zone + tt.records + "\n",
			})

			p, err := Read(dir+"/pdns.conf", plan.Options{})
			require.NoError(t, err)
			require.Len(t, p.Zones, 1)
			require.NotNil(t, p.Zones[0].Text)

			text, err := p.Zones[0].Text(t.Context())
			require.NoError(t, err)
			assert.Contains(t, "\n"+string(text), "\n"+tt.want+"\n")
		})
	}
}

func TestBINDBackendNotifiesTheTargetsOfBothFiles(t *testing.T) {
	for settings, want := range map[string]string{
		"":                                "notify=192.0.2.2",
		"also-notify=192.0.2.1,192.0.2.2": "notify=192.0.2.1,192.0.2.2",
		"only-notify=":                    "notify=only:192.0.2.2",
	} {
		dir := plantest.Write(t, map[string]string{
			"pdns.conf":  "launch=bind\nbind-config=DIR/named.conf\n" + settings + "\n",
			"named.conf": `zone "z.test" { type master; file "DIR/z"; also-notify { 192.0.2.2; }; };`,
			"z":          "@ 60 SOA ns.test. h.test. 7 3600 900 604800 300\n@ 60 NS ns.test.\n",
		})
		p, err := Read(dir+"/pdns.conf", plan.Options{})
		require.NoError(t, err, "%q", settings)
		require.Len(t, p.Zones, 1, "%q", settings)
		got := strings.Join(p.Zones[0].Settings, " ")
		assert.Equal(t, want, got, "%q: the settings are %q, want %q", settings, got, want)
	}
}
