package migration_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/rogpeppe/go-internal/txtar"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// splitHorizon is a named.conf with views, from testdata/views. The archive's comment lists the
// client addresses.
type splitHorizon struct {
	name    string
	clients []string // one or two addresses per view
	apexes  []string
	names   []string // owner names of all zones
	dir     string
	port    int
}

func splitHorizonCases(t *testing.T) (all []splitHorizon) {
	t.Helper()
	paths, err := filepath.Glob("testdata/views/*.txtar")
	require.NoError(t, err)
	for _, path := range paths {
		all = append(all, loadSplitHorizon(t, path))
	}
	require.GreaterOrEqual(t, len(all), 3, "%d configs with views", len(all))
	return all
}

func loadSplitHorizon(t *testing.T, path string) splitHorizon {
	t.Helper()
	archive, err := txtar.ParseFile(path)
	require.NoError(t, err)
	free, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	h := splitHorizon{name: strings.TrimSuffix(filepath.Base(path), ".txtar"), dir: t.TempDir(), port: free[0]}
	for word := range strings.FieldsSeq(string(archive.Comment)) {
		if _, err := netip.ParseAddr(word); err == nil {
			h.clients = append(h.clients, word)
		}
	}
	replacer := strings.NewReplacer("DIR", h.dir, "PORT", strconv.Itoa(h.port), "SECRET", UpdateSecret)
	for _, f := range archive.Files {
		WriteFile(t, filepath.Join(h.dir, f.Name), replacer.Replace(string(f.Data)))
	}
	return h
}

// randomSplitHorizon returns three views. Two are variations of the third, and each has its own
// child zone.
func randomSplitHorizon(t *testing.T, seed uint64) splitHorizon {
	t.Helper()
	free, err := eidertest.FreePorts(1)
	require.NoError(t, err)

	h := splitHorizon{
		name:    fmt.Sprintf("random-%d", seed),
		dir:     t.TempDir(),
		port:    free[0],
		clients: []string{"127.70.0.1", "127.71.0.1", "127.0.0.1"},
	}

	r := rand.New(rand.NewPCG(seed, 2))
	defaultNames := randomZoneNames(r, 60)
	conf := strings.NewReplacer("DIR", h.dir, "PORT",
		strconv.Itoa(h.port)).Replace("options {" + bindLoopbackOptions + "allow-transfer { any; }; };\ncontrols { };\n")

	// A view with only loopback addresses would also get the public zones.
	for i, clients := range []string{"127.70/16; 10.70/16", "127.71/16; 10.71/16", "any"} {
		viewNames := maps.Clone(defaultNames)
		if i < 2 {
			for name := range viewNames {
				if r.IntN(3) == 0 {
					delete(viewNames, name)
				}
			}
			maps.Copy(viewNames, randomZoneNames(r, 20))
		}

		file := fmt.Sprintf("zone%d", i)
		WriteFile(t, filepath.Join(h.dir, file), zoneTextFromNames(viewNames))
		child := fmt.Sprintf("child%d", i)
		WriteFile(t, filepath.Join(h.dir, child), zoneTextFromNames(randomZoneNames(r, 15)))
		conf += fmt.Sprintf("view v%d {\n match-clients { %s; };\n zone example.org { type primary; file %q; };\n"+
			" zone %c.example.org { type primary; file %q; };\n};\n",
			i, clients, file, 'a'+rune(i), child)
	}

	WriteFile(t, filepath.Join(h.dir, "named.conf"), conf)
	return h
}

// randomZoneNames returns random relative names with their records.
func randomZoneNames(r *rand.Rand, n int) map[string]string {
	names := map[string]string{}
	for range n {
		name := string("abcdef"[r.IntN(6)])
		for range r.IntN(4) {
			name = string("abcdef"[r.IntN(6)]) + "." + name
		}
		if r.IntN(6) == 0 {
			name = "*." + name
		}
		records := []string{
			"A 192.0.2." + strconv.Itoa(r.IntN(20)), "TXT " + strconv.Itoa(r.IntN(5)), "MX 5 a",
			"AAAA 2001:db8::" + strconv.Itoa(r.IntN(9)),
		}
		text := ""
		switch r.IntN(12) {
		case 0:
			names[name] = "CNAME " + string("abcdef"[r.IntN(6)]) + ".a"
		case 1:
			names[name] = "CNAME " + string("abcdef"[r.IntN(6)])
		case 2:
			if name[0] != '*' {
				names[name] = "NS ns." + name
				names["ns."+name] = records[0]
			}
		case 3:
			if name[0] != '*' {
				names[name] = "DNAME " + string("abcdef"[r.IntN(6)]) + ".f"
			}
		default:
			for _, record := range records {
				if r.IntN(2) == 0 {
					text += " " + record + "\n"
				}
			}
			if text != "" {
				names[name] = strings.TrimSpace(text)
			}
		}
	}
	return names
}

func zoneTextFromNames(names map[string]string) string {
	maps.DeleteFunc(names, func(name, _ string) bool { // no names may exist below a DNAME
		for at := strings.IndexByte(name, '.'); at >= 0; at = strings.IndexByte(name, '.') {
			name = name[at+1:]
			if strings.HasPrefix(names[name], "DNAME") {
				return true
			}
		}
		return false
	})
	text := "$TTL 300\n@ SOA ns h 1 7200 900 1209600 300\n@ NS ns\nns A 192.0.2.53\n"
	for _, name := range slices.Sorted(maps.Keys(names)) {
		text += name + " " + strings.ReplaceAll(names[name], "\n", "\n ") + "\n"
	}
	return text
}

// loadNames sets h.apexes and h.names from the zones of all views.
func (h *splitHorizon) loadNames(t *testing.T) {
	t.Helper()
	conf, err := os.ReadFile(filepath.Join(h.dir, "named.conf"))
	require.NoError(t, err)
	for line := range strings.Lines(string(conf)) {
		words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\n\"{};", r) })
		if len(words) < 6 || words[0] != "zone" || words[4] != "file" {
			continue
		}
		if !slices.Contains(h.apexes, words[1]) {
			h.apexes = append(h.apexes, words[1])
		}
		f, err := os.Open(filepath.Join(h.dir, words[5]))
		require.NoError(t, err)
		defer f.Close()
		p := dns.NewZoneParser(f, dns.Fqdn(words[1]), f.Name())
		for rr, ok := p.Next(); ok; rr, ok = p.Next() {
			if name := rr.Header().Name; !slices.Contains(h.names, name) {
				h.names = append(h.names, name)
			}
		}
		require.NoError(t, p.Err())
	}
}

// randomQueries returns n distinct queries in dnsperf format, for existing names and nearby ones.
func (h *splitHorizon) randomQueries(r *rand.Rand, n int) string {
	types := strings.Fields("A A A AAAA TXT MX NS SOA CNAME DNAME SRV PTR CAA HTTPS DS ANY")
	seen := make(map[string]bool, n)
	var b strings.Builder
	for len(seen) < n {
		name := h.names[r.IntN(len(h.names))]
		for range r.IntN(3) {
			if _, end := dns.NextLabel(name, 0); !end && r.IntN(2) == 0 {
				name = name[strings.IndexByte(name, '.')+1:]
			}
		}
		for range r.IntN(3) {
			label := strings.Fields("* x www apps lab print sub ns1 host1")[r.IntN(9)]
			if r.IntN(2) == 0 {
				label = fmt.Sprintf("n%d", r.IntN(n))
			}
			name = label + "." + name
		}
		line := name + " " + types[r.IntN(len(types))] + "\n"
		if !seen[line] {
			seen[line] = true
			b.WriteString(line)
		}
	}
	return b.String()
}

// After an import, the clients of every view get the same responses as from BIND.
func TestImportViews(t *testing.T) {
	importViews(t, append(splitHorizonCases(t), randomSplitHorizon(t, 1)), 3000)
}

// The same holds for random configurations.
func TestLongImportViews(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	var random []splitHorizon
	for seed := range uint64(10) {
		random = append(random, randomSplitHorizon(t, seed))
	}
	importViews(t, random, 3000)
}

// transferFromAddress returns the records of a zone without the SOA, as sent to the client at from.
// It returns nil if the transfer is refused.
func transferFromAddress(from, server, apex string) (records []string) {
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", server)
	if err != nil {
		return []string{err.Error()}
	}
	defer conn.Close()
	parts, err := (&dns.Transfer{Conn: &dns.Conn{Conn: conn}}).In(new(dns.Msg).SetAxfr(dns.Fqdn(apex)), server)
	if err != nil {
		return []string{err.Error()}
	}
	for part := range parts {
		for _, rr := range part.RR {
			if rr.Header().Rrtype != dns.TypeSOA {
				records = append(records, strings.ToLower(rr.String()))
			}
		}
	}
	slices.Sort(records)
	return records
}

// importViews imports each configuration and compares the given number of queries, divided among
// its clients.
func importViews(t *testing.T, all []splitHorizon, queries int) {
	SkipIfSigned(t, "BIND signs none of these zones")
	for _, h := range all {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			h.loadNames(t)
			conf := filepath.Join(h.dir, "named.conf")
			old := otherservers.BIND.StartForTest(t, otherservers.Setup{Dir: h.dir, Port: h.port, Own: conf})
			c := startNodeWithSecret(t)

			out := Run(t, c, "import", "--yes", conf)
			assert.Contains(t, out, "as a client at 127.0.0.1;", "import output")
			assert.Contains(t, out, " queries, 0 differences")
			assert.Contains(t, Run(t, c, "import", "--yes", conf), "Nothing to import", "output of a second import")

			sent := 0
			for _, from := range h.clients {
				for _, apex := range h.apexes {
					before := transferFromAddress(from, old.Addr, apex)
					after := transferFromAddress(from, c.Nodes[0].Query, apex)
					assert.Equal(t, before, after, "the transfer of %s to %s", apex, from)
					sent += len(after)
				}
			}

			if strings.HasPrefix(h.name, "random") {
				assert.GreaterOrEqual(t, sent, 100)
			}
			h.compareResponses(t, c, old, queries)
		})
	}
}

// compareResponses sends the same queries to both servers from the clients of all views.
func (h *splitHorizon) compareResponses(t *testing.T, c *eidertest.Cluster, old *otherservers.Server, queries int) {
	t.Helper()
	for i, from := range h.clients {
		list := WriteFile(t, filepath.Join(t.TempDir(), "list"),
			h.randomQueries(rand.New(rand.NewPCG(uint64(i), 1)), queries/len(h.clients)))
		out, err := c.Run("compare", "@"+old.Addr, "@"+c.Nodes[0].Query, list, "--from", from, "--rate", "0", "-c", c.Config)
		assert.NoError(t, err, "from %s: %v\n%s", from, err, out)
	}
}

// Views that BIND selects by country work with the same GeoIP database after an import.
func TestImportGeoIPViews(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "BIND signs none of these zones")
	h := loadSplitHorizon(t, "testdata/viewsplaced/countries.txtar")
	h.loadNames(t)
	database := WriteGeoIPDatabase(t, h.dir, [][3]string{
		{"127.20.0.0/16", "DE", "EU"},
		{"127.21.0.0/16", "AT", "EU"},
		{"127.22.0.0/16", "FR", "EU"},
		{"127.24.0.0/16", "US", "NA"},
	})
	require.NoError(t, os.Rename(database, filepath.Join(h.dir, "GeoLite2-Country.mmdb")))
	conf := filepath.Join(h.dir, "named.conf")
	old := otherservers.BIND.StartForTest(t, otherservers.Setup{Dir: h.dir, Port: h.port, Own: conf})
	c := NewCluster(t, 1, nil)
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	out := Run(t, c, "import", "--yes", conf)
	assert.Contains(t, out, "eider view geoip FILE.mmdb", "the plan does not ask for a GeoIP database")
	Run(t, c, "view", "geoip", filepath.Join(h.dir, "GeoLite2-Country.mmdb"))
	h.compareResponses(t, c, old, 6000)
}

// If BIND signs the external view, the cluster continues with its keys. The internal view keeps its
// records for names that have the same types in both views. The plan lists the other names.
func TestImportSignedViews(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it imports the zone's keys")
	RequireProgram(t, "named-compilezone", "Debian: bind9-utils")

	h := loadSplitHorizon(t, "testdata/viewssigned/signed.txtar")
	conf := filepath.Join(h.dir, "named.conf")
	old := otherservers.BIND.StartForTest(t, otherservers.Setup{Dir: h.dir, Port: h.port, Own: conf})
	testenv.Until(t, "BIND has signed the zone", func() bool { return FirstAnswer(old.Addr, "example.org", dns.TypeDNSKEY) != "" })

	testenv.Until(t, "BIND has written its signatures", func() bool {
		_, err := os.Stat(filepath.Join(h.dir, "outside.signed"))
		return err == nil
	})

	c := startNodeWithSecret(t)
	out := Run(t, c, "import", "--yes", "--no-compare", conf)

	assert.Contains(t, out, "signed with 1 existing key")
	assert.Contains(t, out, "including 2 for view inside")
	assert.Contains(t, out, "clients of view inside get the default records for 2 names")

	node := c.Nodes[0]
	assert.Greater(t, ZoneDetails(t, c, node, "example.org").Serial, uint32(5000), "the serial must exceed that of the inner view")

	tests := []struct{ name, inside, outside string }{
		{name: "www.example.org.", inside: "10.0.0.80 10.0.0.81", outside: "192.0.2.80"},
		{name: "mail.example.org.", inside: "192.0.2.25", outside: "192.0.2.25"},
		{name: "intranet.example.org.", inside: "", outside: ""},
		{name: "shop.example.org.", inside: "192.0.2.81", outside: "192.0.2.81"},
	}

	for _, tt := range tests {
		for from, want := range map[string]string{h.clients[0]: tt.inside, h.clients[1]: tt.outside} {
			testenv.Until(t, fmt.Sprintf("%s from %s is %q", tt.name, from, want), func() bool {
				_, data := QueryFromClient(t, node, from, tt.name, dns.TypeA)
				return strings.Join(data, " ") == want
			})
		}
	}

	WaitData(t, node, "example.org.", dns.TypeDNSKEY, FirstAnswer(old.Addr, "example.org", dns.TypeDNSKEY))
	assert.Contains(t, Run(t, c, "dnssec", "check", "example.org"), "example.org")
}

// startVariantsAPI starts a mock of the documented PowerDNS 5 API, with a zone and one variant.
func startVariantsAPI(t *testing.T) string {
	t.Helper()
	const base = "/api/v1/servers/localhost"
	set := func(name, kind string, data ...string) string {
		for i := range data {
			data[i] = fmt.Sprintf(`{"content":%q}`, data[i])
		}
		return fmt.Sprintf(`{"name":%q,"type":%q,"ttl":60,"records":[%s]}`, name, kind, strings.Join(data, ","))
	}

	zone := func(name string, sets ...string) string {
		sets = append(sets, set("example.org.", "SOA", "ns.example.org. h.example.org. 1 2 3 4 5"),
			set("example.org.", "NS", "ns.example.org."), set("ns.example.org.", "A", "192.0.2.53"))
		return fmt.Sprintf(`{"name":%q,"url":"%s/zones/%s","kind":"Native","rrsets":[%s]}`, name, base, name, strings.Join(sets, ","))
	}

	defaultNames := zone("example.org.", set("www.example.org.", "A", "192.0.2.80"), set("shop.example.org.", "A", "192.0.2.81"))
	office := zone("example.org..office", set("www.example.org.", "A", "10.0.0.80"), set("wiki.example.org.", "CNAME", "www.example.org."))
	responses := map[string]string{
		"/config":                             `[{"name":"views","value":"yes"}]`,
		"/tsigkeys":                           `[]`,
		"/zones":                              "[" + defaultNames + "," + office + "]",
		"/views":                              `{"views":["inside"]}`,
		"/views/inside":                       `{"zones":["example.org..office"]}`,
		"/networks":                           `{"networks":[{"network":"127.60.0.0/16","view":"inside"}]}`,
		"/zones/example.org.":                 defaultNames,
		"/zones/example.org..office":          office,
		"/zones/example.org./metadata":        `[]`,
		"/zones/example.org..office/metadata": `[]`,
	}

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, ok := responses[strings.TrimPrefix(r.URL.Path, base)]
		if !ok {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write([]byte(text))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestImportZoneVariants(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")
	c := NewCluster(t, 1, nil)
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	Run(t, c, "import", "--yes", "--no-compare", startVariantsAPI(t))
	for _, tt := range []struct{ name, from, code, want string }{
		{"www.example.org.", "127.60.0.1", "NOERROR", "10.0.0.80"},
		{"www.example.org.", OutsideIP, "NOERROR", "192.0.2.80"},
		{"wiki.example.org.", "127.60.0.1", "NOERROR", "10.0.0.80 www.example.org."},
		{"wiki.example.org.", OutsideIP, "NXDOMAIN", ""},
		{"shop.example.org.", "127.60.0.1", "NXDOMAIN", ""},
		{"shop.example.org.", OutsideIP, "NOERROR", "192.0.2.81"},
	} {
		code, data := QueryFromClient(t, c.Nodes[0], tt.from, tt.name, dns.TypeA)
		assert.Equal(t, tt.code, code, tt.name)
		assert.Equal(t, tt.want, strings.Join(data, " "), tt.name)
	}
}

// Views are imported from another Eider cluster through its PowerDNS API, however they were
// created.
func TestImportViewsFromEider(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")

	from := StartCluster(t, 1, nil)
	token := APIToken(t, from, "robot", "admin")
	Run(t, from, "view", "set", "office", OfficeIP)
	Run(t, from, "record", "set", "www.zone.test@office", "60", "A", "10.0.0.10")
	Run(t, from, "record", "set", "gone.zone.test@office", "0", "NOTHING")
	c := startNodeWithSecret(t)

	Run(t, c, "import", "--yes", "--no-compare",
		"--api-key-file", WriteFile(t, filepath.Join(t.TempDir(), "key"), token), "http://"+from.Nodes[0].HTTP)

	WaitAddressesFrom(t, c, OfficeIP, "www.zone.test.", "10.0.0.10")
	WaitAddressesFrom(t, c, OfficeIP, "gone.zone.test.")
	WaitAddressesFrom(t, c, OutsideIP, "www.zone.test.", "192.0.2.80")
	assert.Equal(t, Run(t, from, "zone", "dump", "zone.test"), Run(t, c, "zone", "dump", "zone.test"))
}
