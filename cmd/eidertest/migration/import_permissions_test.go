package migration_test

import (
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// multiZoneImportCase is like importCase, but has many zones with their own access rules, and data
// in databases or journals.
type multiZoneImportCase struct {
	name string
	*otherservers.Make
	files   map[string]string // as in importCase
	prepare func(t *testing.T, dir string)
	after   func(t *testing.T, dir, port string) // runs after the server has started, before the import
	args    []string                             // for `eider import`, instead of the configuration file
	zones   []importedZone
}

// importedZone is the expected outcome for one zone of a multiZoneImportCase.
type importedZone struct {
	apex          string
	wantRemark    string // expected remark about lost permissions or records; empty if nothing is lost
	skipped       bool   // the report lists the zone as not imported
	recordsDiffer bool   // as wantRemark describes
	signed        bool   // Eider signs it, so its serial is higher
}

// attemptedOperations are the owner and operation of each accessAttempt.
var attemptedOperations = [][2]string{
	{"@", "query SOA"},
	{"@", "transfer"},
	{"host", "A"},
	{"h.dyn", "A"},
	{"dyn", "TXT"},
	{"@", "TXT"},
	{"k1", "A"},
}

// probePermissions returns which requests a server allows for a zone, and the zone's records if
// withRecords is set. A request that is allowed unsigned counts as allowed with any key, since a
// client can omit its key.
func probePermissions(t *testing.T, server, apex string, withRecords bool) (permissions map[string]bool, records []string) {
	t.Helper()
	permissions = map[string]bool{}
	for _, from := range importClientAddrs {
		for _, op := range attemptedOperations {
			allowedUnsigned := false
			for _, key := range []string{"", "k1", "k2"} {
				a := accessAttempt{zone: apex, owner: op[0], operation: op[1], from: from, key: key}
				if allowedUnsigned {
					permissions[a.String()] = true
					continue
				}

				var err error
				allowed := false
				testenv.Until(t, server+" answers "+a.String(), func() bool {
					allowed, _, err = a.send(server, eidertest.Patience)
					return err == nil
				})

				permissions[a.String()] = allowed
				allowedUnsigned = allowed && key == ""
				mayTransfer := allowed && a.operation == "transfer"
				if withRecords && mayTransfer && records == nil {
					records = transferWithDig(t, server, from, key, apex)
				}
			}
		}
	}

	return permissions, records
}

// transferWithDig returns the sorted records of a zone, without those that a signer generates.
func transferWithDig(t *testing.T, server, from, key, apex string) (out []string) {
	t.Helper()
	host, port, err := net.SplitHostPort(server)
	require.NoError(t, err)
	args := []string{"@" + host, "-p", port, "-b", from, apex, "AXFR", "+onesoa", "+nocmd", "+nostats", "+noidnin", "+noidnout"}
	if key != "" {
		args = append(args, "-y", "hmac-sha256:"+key+":"+UpdateSecret)
	}
	text, err := RunProgram(t, nil, "", RequireProgram(t, "dig", "Debian: bind9-dnsutils"), args...)
	require.NoError(t, err)
	text = regexp.MustCompile(`(?m)^.*\tTSIG\t.*$`).ReplaceAllString(text, "")
	parser := dns.NewZoneParser(strings.NewReader(text), "", "")
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		switch rr.Header().Rrtype {
		case dns.TypeRRSIG, dns.TypeNSEC, dns.TypeNSEC3, dns.TypeNSEC3PARAM, dns.TypeCDS, dns.TypeCDNSKEY:
		default:
			rr.Header().Name = strings.ToLower(rr.Header().Name)
			out = append(out, rr.String())
		}
	}
	require.NoError(t, parser.Err())
	slices.Sort(out)
	return out
}

// After an import from Knot or PowerDNS, denied clients stay denied and the records are equal.
// Allowed clients stay allowed unless the report says otherwise.
func TestImportKeepsAccessOfKnotAndPowerDNS(t *testing.T) {
	SkipIfSigned(t, "it compares records and update permissions")
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	Run(t, c, "zone", "create", "another.test") // prevents the import from creating rules for all zones
	for _, old := range slices.Concat(knotImportCases, powerDNSImportCases) {
		dir := t.TempDir()
		t.Run(old.name, func(t *testing.T) { old.test(t, c, dir) })
	}
}

func (ic *multiZoneImportCase) test(t *testing.T, c *eidertest.Cluster, dir string) {
	RequireServers(t, ic.Make)
	free, err := eidertest.FreePorts(2)
	require.NoError(t, err)
	replacer := strings.NewReplacer("DIR", dir, "PORT", strconv.Itoa(free[0]), "WEB", strconv.Itoa(free[1]), "SECRET", UpdateSecret)
	conf := ""

	for name, text := range ic.files {
		path := WriteFile(t, dir+"/"+name, replacer.Replace(text))
		if slices.Contains(mainConfigNames, name) && (conf == "" || name != "named.conf") {
			conf = path
		}
	}

	if ic.prepare != nil {
		ic.prepare(t, dir)
	}
	server := ic.StartForTest(t, otherservers.Setup{Dir: dir, Port: free[0], Own: conf})
	if ic.after != nil {
		ic.after(t, dir, strconv.Itoa(free[0]))
	}

	args := []string{conf}
	if ic.args != nil {
		args = strings.Split(replacer.Replace(strings.Join(ic.args, "\n")), "\n")
	}

	out := runImport(t, c, false, append(args, "--yes")...)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(out)
		}
	})

	for _, z := range ic.zones {
		t.Run(z.apex, func(t *testing.T) {
			t.Parallel()
			z.compare(t, server.Addr, c.Nodes[0].Query, out)
		})
	}
}

// compare checks that the report mentions every difference between the two servers.
func (z *importedZone) compare(t *testing.T, old, node, report string) {
	if z.skipped {
		assert.Contains(t, report, "zone "+z.apex+".:", "the report does not mention the skipped zone")
		return
	}

	before, records := probePermissions(t, old, z.apex, !z.recordsDiffer)
	after, imported := probePermissions(t, node, z.apex, !z.recordsDiffer)
	var gained, lost []string

	for op, allowed := range after {
		if allowed && !before[op] {
			gained = append(gained, op)
		}
		if !allowed && before[op] {
			lost = append(lost, op)
		}
	}

	slices.Sort(gained)
	assert.Empty(t, gained, "allowed only by Eider")

	slices.Sort(lost)
	if z.wantRemark == "" {
		assert.Empty(t, lost, "allowed only by the old server")
	} else {
		assert.Contains(t, report, z.wantRemark)
		assert.True(t, len(lost) > 0 || z.recordsDiffer, "the remark is about no difference")
	}

	isSOA := func(rr string) bool { return strings.Contains(rr, "\tSOA\t") }
	if z.signed {
		records = slices.DeleteFunc(records, isSOA)
		imported = slices.DeleteFunc(imported, isSOA)
	}
	if records != nil && imported != nil {
		assert.Equal(t, records, imported)
	}
}
