package migration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// importReport is the output of an import with --json.
type importReport struct {
	Made    map[string]int // records by zone
	Bad     map[string]string
	Remarks []string // records, zones and permissions that cannot be imported
	Done    struct {
		Zones, Records int
		Failures       []string
	}
}

func readImportReport(t *testing.T, out string) (r importReport) {
	t.Helper()
	r.Made = map[string]int{}
	r.Bad = map[string]string{}
	for line := range strings.Lines(out) {
		if !strings.HasPrefix(line, "{") {
			continue
		}
		var l struct {
			Zone, State, Reason string
			Records             int
			Remark              struct {
				What string
				Lost bool
			}
			Done json.RawMessage
		}
		require.NoError(t, json.Unmarshal([]byte(line), &l))
		switch {
		case l.State == "make":
			r.Made[l.Zone] = l.Records
		case l.State == "bad":
			r.Bad[l.Zone] = l.Reason
		case l.Remark.Lost:
			r.Remarks = append(r.Remarks, l.Remark.What)
		case l.Done != nil:
			require.NoError(t, json.Unmarshal(l.Done, &r.Done))
		}
	}
	return r
}

// An unsupported record does not prevent the import of its zone. The dry run reports the same
// result as the import.
func TestImportMatchesDryRun(t *testing.T) {
	t.Parallel()
	const head = "$TTL 3600\n@ SOA ns1.example.net. h.example.net. 7 3600 900 604800 300\n@ NS ns1.example.net.\nmail A 192.0.2.25\n"
	many := strings.Builder{}
	for i := range 1001 {
		fmt.Fprintf(&many, "many A 10.0.%d.%d\n", i/250, i%250)
	}

	tests := []struct {
		name, config  string
		files         map[string]string
		sql           string
		recordsByZone map[string]int
		lost          []string
		answers       map[string]string // address by name
	}{
		{
			name: "PowerDNS with files", config: "pdns.conf",
			files: map[string]string{
				"pdns.conf": "launch=bind,geoip\ngeoip-zones-file=DIR/geo.yaml\nbind-config=DIR/named.conf\nsvc-autohints=yes\n",
				"named.conf": `options { directory "DIR"; }; zone "pool.test" { type native; file "pool"; };
				zone "program.test" { type native; file "program"; };
zone "auto.test" { type native; file "auto"; }; zone "untyped.test" { file "plain"; }; zone "odd.test" { file "odd"; };`,
				"geo.yaml": "domains:\n- domain: geo.test\n  ttl: 30\n",
				"plain":    head,
				"pool": head +
					"www 60 LUA A \"ifportup(443, {'192.0.2.10', '192.0.2.11'}, {backupSelector='empty', minimumFailures=3})\"\n",
				"program": head +
					"@ 60 IN LUA A (\";\"\n\"  if countryCode() == 'ca' then\" ; a comment\n" +
					"\"    return '192.0.2.10'\"\n\"  end\"\n\"  return '192.0.2.11'\")\nwww A 192.0.2.2\n",
				"auto": head + "@ A 127.0.0.5\n@ HTTPS 1 . alpn=h2 ipv4hint=auto ipv6hint=auto\nwww HTTPS 1 mail ipv4hint=auto\n",
				"odd":  head + "bad A 192.0.2.300\nwww A 192.0.2.2\nwww CNAME mail\nx MOON full\n",
			},
			recordsByZone: map[string]int{"pool.test.": 4, "program.test.": 4, "auto.test.": 6, "untyped.test.": 3, "odd.test.": 4},
			lost: []string{
				"zone geo.test: the GeoIP backend", "program.test. for A", "bad.odd.test.", "www.odd.test. CNAME", "MOON",
			},
			answers: map[string]string{
				"mail.pool.test":    "192.0.2.25",
				"www.program.test":  "192.0.2.2",
				"mail.untyped.test": "192.0.2.25",
				"www.odd.test":      "192.0.2.2",
			},
		},
		{
			name: "PowerDNS with a database", config: "pdns.conf",
			files: map[string]string{"pdns.conf": "launch=gsqlite3\ngsqlite3-database=DIR/db\nexpand-alias=yes\n"},
			sql: `CREATE TABLE domains (id INTEGER PRIMARY KEY, name TEXT, master TEXT, last_check INTEGER, type TEXT,
			notified_serial INTEGER, account TEXT, options TEXT, catalog TEXT);
CREATE TABLE records (id INTEGER PRIMARY KEY, domain_id INTEGER, name TEXT, type TEXT, content TEXT, ttl INTEGER, prio INTEGER,
 disabled INTEGER DEFAULT 0, ordername TEXT, auth INTEGER DEFAULT 1);
CREATE TABLE domainmetadata (id INTEGER PRIMARY KEY, domain_id INTEGER, kind TEXT, content TEXT);
CREATE TABLE tsigkeys (id INTEGER PRIMARY KEY, name TEXT, algorithm TEXT, secret TEXT);
INSERT INTO domains (id, name, type) VALUES (1, 'a.test', 'NATIVE'), (2, 'b.test', 'NATIVE');
INSERT INTO records (domain_id, name, type, content, ttl)
 SELECT id, name, 'SOA', 'ns1.a.test hostmaster.a.test 7 3600 900 604800 300', 3600 FROM domains
 UNION SELECT id, name, 'NS', 'ns1.a.test', 3600 FROM domains;
INSERT INTO records (domain_id, name, type, content, ttl)
 VALUES (1, 'ns1.a.test', 'A', '192.0.2.1', 3600), (1, 'four.a.test', 'A', '192.0.2.4', 3600),
 (2, 'b.test', 'ALIAS', 'ns1.a.test', 60), (2, 'b.test', 'ALIAS', 'four.a.test', 60),
 (2, 'www.b.test', 'ALIAS', 'four.a.test', 60), (2, 'www.b.test', 'AAAA', '2001:db8::7', 60),
 (2, 'x.b.test', 'CNAME', 'four.a.test', 60), (2, 'x.b.test', 'TXT', 'beside', 60), (2, 'mail.b.test', 'A', '192.0.2.25', 60);`,
			recordsByZone: map[string]int{"a.test.": 4, "b.test.": 6},
			lost: []string{
				"to ns1.a.test: a name can have only one, and PowerDNS uses the last", "www.b.test. AAAA: ", "x.b.test. TXT: ",
			},
			answers: map[string]string{"mail.b.test": "192.0.2.25"},
		},
		{
			name: "Knot", config: "knot.conf",
			files: map[string]string{
				"knot.conf": "template:\n  - id: default\n    storage: DIR/zones\n    file: \"%s\"\n" +
					"zone:\n  - domain: absolute.test\n  - domain: beside.test\n  - domain: 0/25.2.0.192.in-addr.arpa\n",
				"common/ns": "@ NS ns1.example.net.\n",
				"zones/beside.test": "$TTL 60\n@ SOA ns1.example.net. h.example.net. 7 3600 900 604800 300\n" +
					"$INCLUDE ../common/ns\nmail A 192.0.2.25\nout.example. A 192.0.2.1\n",
				"zones/absolute.test": "$TTL 60\n@ SOA ns1.example.net. h.example.net. 7 3600 900 604800 300\n" +
					"$INCLUDE DIR/common/ns\nmail A 192.0.2.25\n" +
					many.String(),
				"zones/0_25.2.0.192.in-addr.arpa": head + "@ ZONEMD 7 1 1 " + strings.Repeat("ab", 48) + "\nbad A 1.2.3\n",
			},
			recordsByZone: map[string]int{"absolute.test.": 1003, "beside.test.": 3, "0/25.2.0.192.in-addr.arpa.": 3},
			lost:          []string{"0/25.2.0.192.in-addr.arpa. ZONEMD: ", "out.example", "many.absolute.test. A: "},
			answers:       map[string]string{"mail.beside.test": "192.0.2.25", "mail.absolute.test": "192.0.2.25"},
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := NewCluster(t, 1, nil)
			require.NoError(t, c.StartAll())
			WaitLeaderKnown(t, c)

			dir := t.TempDir()
			for name, text := range tt.files {
				WriteFile(t, dir+"/"+name, strings.ReplaceAll(text, "DIR", dir))
			}

			if tt.sql != "" {
				out, err := RunProgram(t, nil, tt.sql, RequireProgram(t, "sqlite3", "Debian: sqlite3"), dir+"/db")
				require.NoError(t, err, out)
			}

			planned := readImportReport(t, Run(t, c, "import", "--json", "--dry-run", dir+"/"+tt.config))
			assert.Equal(t, tt.recordsByZone, planned.Made)
			assert.Empty(t, planned.Bad)
			WantTexts(t, strings.Join(planned.Remarks, "\n"), tt.lost...)

			done := readImportReport(t, Run(t, c, "import", "--json", "--yes", "--no-compare", dir+"/"+tt.config))
			records := 0
			for _, n := range planned.Made {
				records += n
			}
			assert.Equal(t, planned.Made, done.Made)
			assert.Equal(t, planned.Remarks, done.Remarks)
			assert.Len(t, planned.Made, done.Done.Zones)
			assert.Equal(t, records, done.Done.Records)
			assert.Empty(t, done.Done.Failures)

			for name, want := range tt.answers {
				WaitData(t, c.Nodes[0], name, dns.TypeA, want)
			}
			testenv.Until(t, "all zones are listed", func() bool {
				return strings.Count(Run(t, c, "zone", "list"), "\n") >= len(tt.recordsByZone)
			})
		})
	}
}
