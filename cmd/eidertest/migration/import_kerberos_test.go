package migration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// writeImportKeytab writes a keytab with key versions 1 to versions of one DNS service.
func writeImportKeytab(t *testing.T, path, password string, versions uint8) string {
	t.Helper()
	table := keytab.New()
	for i := range versions {
		require.NoError(t, table.AddEntry("DNS/ns1.ad.test", "AD.TEST", password, time.Unix(1, 0), i+1, etypeID.AES256_CTS_HMAC_SHA1_96))
	}
	file, err := table.Marshal()
	require.NoError(t, err)
	return WriteFile(t, path, string(file))
}

// The import adds BIND's Kerberos grants and the missing entries of its keytab, once.
func TestImportKerberos(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	dir := t.TempDir()
	WriteFile(t, dir+"/z", oldZone(1))
	oldKeytab := writeImportKeytab(t, dir+"/dns.keytab", "of the old server", 2)
	conf := WriteFile(t, dir+"/named.conf", fmt.Sprintf(`
options { directory %q; allow-transfer { none; }; tkey-gssapi-keytab "dns.keytab"; };
zone ad.test { type primary; file "z"; update-policy {
  grant AD.TEST ms-self * A AAAA;
  grant DC1$@ad.test wildcard * A AAAA SRV CNAME;
}; };
zone 2.0.192.in-addr.arpa { type primary; file "z"; update-policy { grant AD.TEST ms-subdomain-self-rhs . PTR; }; };
`, dir))
	WantTexts(t, runImport(t, c, true, "--yes", conf), "Keytab entries to add: 2", "run `eider key init-secret -c "+c.Config+"`")

	Run(t, c, "key", "init-secret")
	clusterKeytab := writeImportKeytab(t, dir+"/cluster.keytab", "of the cluster", 1)
	Run(t, c, "keytab", "import", clusterKeytab)
	WantTexts(t, runImport(t, c, false, "--dry-run", "--json", conf), `"here":false,"keytab":"DNS/ns1.ad.test@AD.TEST","kvno":2`)
	WantTexts(t, runImport(t, c, false, "--yes", conf),
		"Keytab entries to add: 1\n   DNS/ns1.ad.test@AD.TEST kvno 2",
		"Existing keytab entries (unchanged): 1\n   DNS/ns1.ad.test@AD.TEST kvno 1",
		"--zone ad.test. --principal '*$@AD.TEST' --allow update --name self --type A --type AAAA",
		"--zone ad.test. --principal 'DC1$@AD.TEST' --allow update --type A",
		"--zone 2.0.192.in-addr.arpa. --principal '*$@AD.TEST' --allow update --name self --type PTR",
		"Imported 0 keys, 1 keytab, 3 access rules and 2 zones")
	WantTexts(t, Run(t, c, "acl", "list"), "*$@AD.TEST", "DC1$@AD.TEST")
	WantTexts(t, runImport(t, c, false, "--yes", conf), "Existing keytab entries (unchanged): 2", "Nothing to import.")

	// Version 1 still has the keys of the cluster, and version 2 those of the old server.
	WantTexts(t, Run(t, c, "keytab", "import", "--json", clusterKeytab), `"unchanged"`)
	WantTexts(t, Run(t, c, "keytab", "import", "--json", oldKeytab), `"replaced"`, `"unchanged"`)
}
