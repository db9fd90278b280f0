package main

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const module = "github.com/eider-dns/eider/"

// allowedImports is the table of who may import whom: packages of Eider by their folder,
// others by module, besides the standard library. Imports point down;
// store/record is the ground. "*" stands for every package.
var allowedImports = map[string][]string{
	"store/record":          {},
	"store/boltfile":        {"store/disk"}, // tests make files with bbolt
	"store/newfile":         {},
	"store/disk":            {},
	"store/disk/disktest":   {"store/disk"},
	"store/tree":            {}, // bytes alone
	"store/layout":          {"store/record"},
	"store/names":           {"store/layout", "store/record", "store/tree"},
	"store/file":            {"golang.org/x/sys", "store/boltfile", "store/disk", "store/layout", "store/names", "store/newfile", "store/record", "store/tree", "go.etcd.io/bbolt"},
	"store":                 {"store/apply", "store/codec", "store/disk", "store/file", "store/journal", "store/layout", "store/names", "store/record", "store/tree", "store/view"},
	"store/view":            {"store/addresses", "store/apply", "store/codec", "store/dnssec", "store/file", "store/journal", "store/layout", "store/names", "store/record", "store/scan", "store/tree"},
	"store/apply":           {"store/addresses", "store/codec", "store/dnssec", "store/dnssec/validator", "store/file", "store/journal", "store/layout", "store/names", "store/record", "store/scan", "store/tree", "store/zonemd"},
	"store/addresses":       {"store/layout", "store/record"},
	"store/codec":           {"store/file", "store/journal", "store/layout", "store/record", "store/scan", "store/tree"},
	"store/journal":         {"store/layout", "store/names", "store/record", "store/scan", "store/tree"},
	"store/scan":            {"store/dnssec", "store/file", "store/layout", "store/names", "store/record", "store/tree"},
	"store/zonemd":          {"store/record"},
	"store/dnssec/rollover": {},
	// what signs is looked at by what does not
	"store/dnssec/validator": {"store/record"},
	"store/draft":            {"store/record"},
	"store/zonediff":         {"store/draft", "store/record"}, // the old name
	"store/dnssec":           {"store/dnssec/validator", "store/record"},
	"store/backup":           {"store"},
	"store/storetest":        {"store", "store/dnssec", "store/record", "zonefile"},
	"zonefile/wire":          {"store/record"},
	"zonefile":               {"store/record", "zonefile/text", "zonefile/wire", "github.com/miekg/dns", "golang.org/x/net"}, // the public suffix list
	"zonefile/text":          {"golang.org/x/text"},                                                                          // UTF-16
	"zonefile/sorted":        {"store/record", "zonefile"},
	"nameserver/lookup":      {"store/record"},
	"nameserver/prefixes":    {},
	"nameserver/countries":   {"store/record"},
	"nameserver/views":       {"nameserver/countries", "nameserver/lookup", "nameserver/prefixes", "store/record"},

	"nameserver/countries/mmdb": {"nameserver/countries", "github.com/oschwald/maxminddb-golang"},

	"nameserver/lookup/lookuptest": {"nameserver/lookup", "store/record", "github.com/miekg/dns"},

	"nameserver/message":   {"nameserver/lookup", "store/record"},
	"nameserver/ratelimit": {"golang.org/x/net", "golang.org/x/sys"},
	"nameserver/tsig":      {"nameserver/message", "store/record", "github.com/miekg/dns"},
	"nameserver/access":    {"nameserver/tsig", "store/newfile", "store/record"},
	"nameserver/update":    {"nameserver/message", "nameserver/access", "nameserver/tsig", "store/record", "zonefile", "zonefile/wire"},

	// asks for zones, and gives changes to a Proposer
	"nameserver/secondary": {"nameserver/scheduling", "nameserver/message", "nameserver/access", "nameserver/tsig", "store/record", "store/draft", "store/zonemd", "golang.org/x/crypto"},
	// compares catalogs with zones, which are made as secondary says
	"nameserver/catalog":  {"nameserver/scheduling", "nameserver/secondary", "store/record"},
	"nameserver/signer":   {"nameserver/scheduling", "nameserver/access", "nameserver/parent", "nameserver/resolver", "store", "store/dnssec", "store/dnssec/rollover", "store/dnssec/validator", "store/record"},
	"nameserver/transfer": {"nameserver/scheduling", "nameserver/message", "nameserver/access", "nameserver/tsig", "store", "store/record"},

	// who is told with which key, access says
	"nameserver/resolver":              {"github.com/miekg/dns"},
	"nameserver/resolver/resolvertest": {"github.com/miekg/dns"},
	"nameserver/alias":                 {"nameserver/scheduling", "nameserver/lookup", "nameserver/resolver", "store/record"},
	"nameserver/parent":                {"nameserver/resolver", "store/record", "github.com/miekg/dns"},
	"nameserver/notify":                {"nameserver/scheduling", "nameserver/message", "nameserver/access", "nameserver/tsig", "store/record"},

	// replies taken apart, for whoever compares servers
	"nameserver/compare/reply": {"github.com/miekg/dns"},

	// asks two servers the same; questions come from captures, lists and zones
	"nameserver/compare":           {"nameserver/compare/reply", "store/record", "github.com/miekg/dns", "golang.org/x/net"},
	"nameserver/compare/questions": {"nameserver/compare", "nameserver/compare/reply", "store/record", "zonefile", "zonefile/text", "github.com/miekg/dns", "github.com/dnstap/golang-dnstap", "github.com/farsightsec/golang-framestream", "google.golang.org/protobuf"},

	// shows queries to whoever listens; what becomes of them it does not know
	"nameserver/tap":    {"nameserver/access", "nameserver/message", "store/record"},
	"nameserver/dnstap": {"nameserver/access", "nameserver/message", "nameserver/tap", "github.com/dnstap/golang-dnstap", "github.com/farsightsec/golang-framestream", "google.golang.org/protobuf"},

	// wraps the handlers of all HTTP listeners
	"nameserver/httppanic": {},

	// asks the kernel and Go's runtime, and knows nothing of DNS
	"nameserver/scheduling": {"golang.org/x/sys"},

	// packets past the kernel's stack; it makes its program by a library, since no C compiler is
	// needed then
	"nameserver/xdp": {"github.com/cilium/ebpf", "golang.org/x/sys"},

	"nameserver": {
		"nameserver/ratelimit", "nameserver/httppanic", "nameserver/scheduling", "nameserver/xdp", "nameserver/access", "nameserver/message", "nameserver/tsig",
		"nameserver/lookup", "nameserver/prefixes", "nameserver/tap", "nameserver/views", "store", "store/record", "github.com/miekg/dns", "github.com/quic-go/quic-go", "golang.org/x/net", "golang.org/x/sys",
	},
	"checkpoint":          {"store", "store/disk", "store/record", "github.com/hashicorp/raft"},
	"cluster/config":      {"zonefile/text"},
	"cluster/pki":         {"store/newfile"},
	"cluster/port":        {"cluster/config", "cluster/pki", "github.com/hashicorp/raft"},
	"cluster/raftlog":     {"cluster/config", "cluster/raftlog/segments", "store/boltfile", "store/newfile", "store/record", "github.com/hashicorp/raft", "github.com/hashicorp/raft-boltdb", "go.etcd.io/bbolt"},
	"cluster/batch":       {"store/record", "github.com/hashicorp/raft"},
	"cluster":             {"cluster/batch", "cluster/config", "cluster/datadir", "cluster/pki", "cluster/port", "cluster/raftlog", "cluster/raftlog/segments", "cluster/replication", "nameserver/scheduling", "store/boltfile", "store/newfile", "store/record", "github.com/hashicorp/go-hclog", "github.com/hashicorp/raft", "github.com/hashicorp/raft-boltdb"},
	"cluster/secrets":     {"nameserver/scheduling", "store/record"},
	"cluster/checks":      {"nameserver/scheduling", "cluster/config", "store/record"}, // connects to what people typed, behind guards of its own
	"cluster/oidc":        {"github.com/coreos/go-oidc", "golang.org/x/oauth2"},
	"cluster/tokens":      {"store/record", "github.com/pquerna/otp"},
	"cluster/route":       {"cluster/tokens", "zonefile/text"},
	"cluster/clustertest": {"cluster", "cluster/clustertest/ports", "cluster/config", "cluster/datadir", "cluster/pki", "store/record", "github.com/hashicorp/raft"},
	"cluster/history":     {"store", "store/record", "store/draft", "zonefile"},
	"cluster/operator":    {"cluster", "cluster/tokens", "store", "store/draft", "store/record", "zonefile"},
	"cluster/accounts":    {"cluster/operator", "cluster/pki", "cluster/tokens", "nameserver/access", "store/record"},
	"cluster/audit":       {"cluster/operator", "cluster/tokens", "cluster/zoneconfig", "nameserver/access", "store/record", "zonefile"},
	"cluster/client":      {"cluster", "cluster/accounts", "cluster/history", "cluster/monitor", "cluster/operator", "cluster/pki", "cluster/route", "cluster/tail", "cluster/tokens", "cluster/zoneconfig", "nameserver/access", "nameserver/catalog", "nameserver/secondary", "nameserver/signer", "store/draft", "store/record", "zonefile"},
	"cluster/console":     {"cluster/diagnose", "cluster/monitor", "cluster/operator", "cluster/zoneconfig", "store/record", "zonefile", "zonefile/text", "golang.org/x/net"},
	"cluster/diagnose":    {"cluster/history", "cluster/operator", "nameserver/access", "nameserver/countries", "nameserver/lookup", "nameserver/views", "store", "store/draft", "store/record", "zonefile", "zonefile/wire", "golang.org/x/net"},
	"cluster/monitor":     {"cluster", "cluster/checks", "cluster/history", "cluster/operator", "cluster/pki", "nameserver/alias", "nameserver/notify", "nameserver/scheduling", "nameserver/secondary", "nameserver/signer", "store", "store/draft", "store/record", "zonefile", "zonefile/wire"},
	"cluster/tail":        {"cluster/operator", "cluster/route", "nameserver/message", "nameserver/tap", "store/record", "zonefile"},
	"cluster/zoneconfig":  {"cluster/operator", "nameserver/access", "nameserver/countries", "nameserver/notify", "nameserver/secondary", "nameserver/signer", "store", "store/record", "store/zonemd", "zonefile"},
	"cluster/zoneload":    {"cluster/client", "cluster/diagnose", "cluster/operator", "cluster/zoneconfig", "store/draft", "store/record", "store/zonemd", "zonefile", "zonefile/sorted", "zonefile/text", "zonefile/wire"},
	"cluster/admin":       {"cluster", "cluster/accounts", "cluster/audit", "cluster/checks", "cluster/client", "cluster/console", "cluster/diagnose", "cluster/history", "cluster/monitor", "cluster/operator", "cluster/pki", "cluster/route", "cluster/tail", "cluster/tokens", "cluster/zoneconfig", "cluster/zoneload", "nameserver/access", "nameserver/alias", "nameserver/catalog", "nameserver/httppanic", "nameserver/notify", "nameserver/secondary", "nameserver/signer", "nameserver/tap", "nameserver/tsig", "store", "store/dnssec", "store/draft", "store/record", "zonefile"},

	// other nameservers' configs, each read by a package of its own, into one plan
	"cluster/takeover":               {"cluster/audit", "cluster/client", "cluster/operator", "cluster/zoneconfig", "cluster/zoneload", "cluster", "cluster/admin", "cluster/takeover/plan", "nameserver/access", "store", "store/dnssec", "store/record", "zonefile"},
	"cluster/takeover/plan":          {"nameserver/access", "nameserver/notify", "nameserver/tsig", "store/dnssec", "store/record", "zonefile/text", "go4.org/netipx"},
	"cluster/takeover/plan/plantest": {"cluster/audit", "cluster/zoneconfig", "cluster/admin", "cluster/takeover/plan", "store/record", "zonefile"},
	"cluster/takeover/bind":          {"cluster/takeover/plan", "nameserver/access", "nameserver/countries", "nameserver/notify", "nameserver/secondary", "store/dnssec", "store/record", "zonefile"},
	"cluster/takeover/nsd":           {"cluster/takeover/plan", "nameserver/access", "nameserver/notify", "nameserver/secondary", "store/record", "go4.org/netipx"},
	"cluster/takeover/knot":          {"cluster/takeover/plan", "nameserver/access", "nameserver/notify", "nameserver/secondary", "store/dnssec", "store/record", "zonefile", "go4.org/netipx"},
	"cluster/takeover/powerdns":      {"github.com/yuin/gopher-lua", "cluster/takeover/plan", "cluster/takeover/bind", "nameserver/access", "nameserver/notify", "nameserver/secondary", "store/dnssec", "store/record", "zonefile", "go4.org/netipx"},
	"cluster/takeover/servers":       {"cluster/takeover/plan", "cluster/takeover/bind", "cluster/takeover/nsd", "cluster/takeover/knot", "cluster/takeover/powerdns"},

	// the old names of those
	"cluster/admin/takeover":          {"cluster/takeover"},
	"cluster/admin/takeover/plan":     {"cluster/takeover/plan", "nameserver/access", "store/record", "go4.org/netipx"},
	"cluster/admin/takeover/bind":     {"cluster/takeover/plan", "cluster/takeover/bind"},
	"cluster/admin/takeover/nsd":      {"cluster/takeover/plan", "cluster/takeover/nsd"},
	"cluster/admin/takeover/knot":     {"cluster/takeover/plan", "cluster/takeover/knot"},
	"cluster/admin/takeover/powerdns": {"cluster/takeover/plan", "cluster/takeover/powerdns"},
	"cluster/admin/takeover/servers":  {"cluster/takeover/plan", "cluster/takeover/servers"},

	"cluster/datadir":       {"cluster/config", "cluster/raftlog", "store/boltfile", "store/newfile", "github.com/hashicorp/raft"},
	"cluster/replication":   {"cluster/port", "cluster/raftlog", "github.com/hashicorp/raft"},
	"cluster/api/endpoint":  {"cluster/accounts", "cluster/client", "cluster/diagnose", "cluster/monitor", "cluster/operator", "cluster/admin", "cluster/history", "cluster/oidc", "cluster/route", "cluster/tokens", "nameserver/access", "nameserver/notify", "store", "store/record", "zonefile", "zonefile/wire"},
	"cluster/api/powerdns":  {"cluster/client", "cluster/operator", "cluster/zoneconfig", "cluster/admin", "cluster/api/endpoint", "cluster/route", "cluster/tokens", "nameserver/access", "nameserver/notify", "nameserver/secondary", "store/dnssec", "store/draft", "store/record", "zonefile", "zonefile/wire"},
	"cluster/api/signin":    {"cluster/accounts", "cluster/audit", "cluster/operator", "cluster/zoneconfig", "github.com/boombuler/barcode", "cluster/admin", "cluster/api/endpoint", "cluster/oidc", "cluster/route", "cluster/tokens", "nameserver/access", "store/record"},
	"cluster/api/web":       {},
	"cluster/api":           {"cluster/accounts", "cluster/audit", "cluster/client", "cluster/diagnose", "cluster/monitor", "cluster/operator", "cluster/tail", "cluster/zoneconfig", "cluster/admin", "cluster/api/endpoint", "cluster/api/powerdns", "cluster/api/signin", "cluster/api/web", "cluster/checks", "cluster/history", "cluster/route", "cluster/tokens", "nameserver/access", "nameserver/countries", "nameserver/countries/mmdb", "nameserver/notify", "nameserver/signer", "store", "store/draft", "store/record", "zonefile", "zonefile/sorted", "zonefile/wire"},
	"cluster/admin/metrics": {"cluster/monitor", "nameserver/httppanic", "cluster/admin", "cluster/checks", "checkpoint", "nameserver", "nameserver/alias", "nameserver/catalog", "nameserver/dnstap", "nameserver/notify", "nameserver/secondary", "nameserver/signer", "nameserver/transfer", "github.com/prometheus/client_golang"},

	"cmd/eider/node": {"*"}, // the parts of a node, wired
	// commands ask nodes; only node itself runs one
	"cmd/eider": {
		"cluster/accounts", "cluster/audit", "cluster/client", "cluster/console", "cluster/diagnose", "cluster/monitor", "cluster/operator", "cluster/tail", "cluster/zoneconfig", "cluster/zoneload", "cmd/eider/node", "cluster", "cluster/admin", "cluster/checks", "cluster/history", "cluster/api", "cluster/route", "cluster/takeover", "cluster/takeover/plan", "cluster/takeover/servers", "cluster/config", "nameserver/countries",
		"cluster/pki", "cluster/tokens", "nameserver/access", "nameserver/catalog", "nameserver/compare", "nameserver/compare/questions", "nameserver/compare/reply", "nameserver/secondary", "nameserver/signer", "nameserver/tsig", "store", "store/backup", "store/dnssec", "store/newfile",
		"store/record", "store/draft", "zonefile", "zonefile/text", "github.com/urfave/cli", "github.com/miekg/dns",
	},

	"cmd/eidertest":         {"cluster/clustertest/ports", "cluster/clustertest/testenv", "store/record", "zonefile", "github.com/miekg/dns", "golang.org/x/sys"},
	"cmd/eidertest/browser": {}, // tests alone
	"cmd/eidertest/mapfile": {"github.com/maxmind/mmdbwriter"},
	"cmd/eidertest/odd":     {"store/record"},
	"cmd/eidertest/others":  {"cmd/eidertest", "github.com/miekg/dns"},
	"cmd/eidertest/mesh":    {"cmd/eidertest"},
	"cmd/eider-bench":       {"cluster/pki", "cmd/eidertest/mesh", "cluster/raftlog/segments", "cmd/eidertest", "cmd/eidertest/others", "nameserver/xdp", "store/record", "github.com/miekg/dns", "golang.org/x/sys"},

	"cluster/segments":         {"cluster/raftlog/segments"},
	"cluster/raftlog/segments": {"store/disk", "github.com/hashicorp/raft"},

	// where tests have their nodes listen, of whichever package they are
	"cluster/clustertest/ports":   {},
	"cluster/clustertest/testenv": {},

	"cmd/eider-chaos": {"cluster/client", "cluster/monitor", "cluster/operator", "cmd/eidertest/mesh", "cmd/eidertest", "cmd/eidertest/others", "cluster/admin", "cluster/history", "store/record", "github.com/miekg/dns", "github.com/anishathalye/porcupine"},

	"cmd/eider-report": {}, // runs the others as commands

	"cmd/eider-conformance":      {"cmd/eidertest", "cmd/eider-conformance/diff", "cmd/eider-conformance/gen", "cmd/eider-conformance/peer", "nameserver/compare/reply", "github.com/miekg/dns"},
	"cmd/eider-conformance/diff": {"nameserver/compare/reply", "github.com/miekg/dns"},
	"cmd/eider-conformance/gen":  {"github.com/miekg/dns"},
	"cmd/eider-conformance/peer": {"cmd/eidertest", "cmd/eidertest/others", "github.com/miekg/dns"},
}

// rootDirs are the folders of the root that packages are below; there is no further one.
var rootDirs = []string{"checkpoint", "cluster", "cmd", "nameserver", "store", "zonefile"}

// The walls between the rooms stand: what each package imports is in the table,
// and every package is in it.
func TestLayers(t *testing.T) {
	var out []byte
	var err error
	eidertest.Fetching(func() { out, err = exec.Command("go", "list", "-json=ImportPath,Imports", "../../...").Output() })
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for dec := json.NewDecoder(strings.NewReader(string(out))); dec.More(); {
		var p struct {
			ImportPath string
			Imports    []string
		}
		if err := dec.Decode(&p); err != nil {
			t.Fatal(err)
		}
		name := strings.TrimPrefix(p.ImportPath, module)
		if room, _, _ := strings.Cut(name, "/"); !slices.Contains(rootDirs, room) {
			t.Errorf("%s: the root gets no further folder, there are %v", name, rootDirs)
		}
		allowed, known := allowedImports[name]
		if !known {
			t.Errorf("%s is not in the table of layers; add it with what it may import", name)
			continue
		}
		for _, path := range p.Imports {
			if why := importError(allowed, path); why != "" {
				t.Errorf("%s imports %s: %s", name, path, why)
			}
		}
	}
}

// importError says why an import is not allowed.
func importError(allowed []string, path string) string {
	if own, ok := strings.CutPrefix(path, module); ok {
		if !slices.Contains(allowed, own) && !slices.Contains(allowed, "*") {
			return "it is behind a wall (house style, layout)"
		}
		return ""
	}
	first, _, _ := strings.Cut(path, "/")
	if !strings.Contains(first, ".") {
		return "" // the standard library
	}
	if slices.ContainsFunc(allowed, func(m string) bool { return path == m || strings.HasPrefix(path, m+"/") }) {
		return ""
	}
	return "this package has no business with that module"
}

func TestWall(t *testing.T) {
	for _, tt := range []struct {
		rule, path string
		ok         bool
	}{
		{"the standard library", "net/http", true},
		{"a package in the table", module + "store", true},
		{"a package behind a wall", module + "cluster", false},
		{"a module in the table, of any version", "go.etcd.io/bbolt", true},
		{"a package of it", "go.etcd.io/bbolt/errors", true},
		{"a module that only starts alike", "go.etcd.io/bboltx", false},
		{"a module not in the table", "github.com/hashicorp/raft", false},
	} {
		if why := importError([]string{"store", "go.etcd.io/bbolt"}, tt.path); (why == "") != tt.ok {
			t.Errorf("%s: %s: %q", tt.rule, tt.path, why)
		}
	}
}
