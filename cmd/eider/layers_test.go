package main

import (
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const module = "github.com/eider-dns/eider/"

// patterns selects packages by their paths, which for those of Eider omit the module. A pattern has the
// syntax of path.Match, and also selects the packages below.
type patterns []string

// match returns the number of elements in the most specific pattern for a package, or 0 if there is none.
func (p patterns) match(name string) int {
	for ; name != "."; name = path.Dir(name) {
		for _, pattern := range p {
			if ok, _ := path.Match(pattern, name); ok {
				return strings.Count(name, "/") + 1
			}
		}
	}
	return 0
}

func (p patterns) has(name string) bool { return p.match(name) > 0 }

// layers lists the layers from the bottom. A package belongs to the layer with the most specific
// pattern, and imports none of a higher layer.
var layers = []struct {
	name     string
	packages patterns
}{
	{"embedded files", patterns{"docs", "examples"}},
	{"state", patterns{"store"}},
	{"zone files", patterns{"zonefile"}},
	{"DNS", patterns{"nameserver"}},
	{"Raft and administration", patterns{"checkpoint", "cluster"}},
	{"admin socket", patterns{"cluster/admin"}},
	{"HTTP API", patterns{"cluster/api"}},
	{"shared parts of the program", patterns{"cmd/eider/internal"}},
	{"node", patterns{"cluster/node"}},
	{"commands", patterns{"cmd/eider", "cmd/eider/internal/*cmd"}},
	{"test tools", patterns{"cmd", "cluster/consensus/clustertest", "cluster/consensus/clustertest/virtualtime"}},
}

// layerOf returns the position of a package in layers, or -1 if it is not one of Eider.
func layerOf(name string) int {
	if ownPackages.has(name) && strings.HasSuffix(name, "test") { // such as store/storetest
		return len(layers) - 1
	}

	layer := -1
	best := 0
	for i := range layers {
		if elements := layers[i].packages.match(name); elements > best {
			layer = i
			best = elements
		}
	}
	return layer
}

// ownPackages selects all packages of Eider. The customer allows no further top-level directory.
var ownPackages = patterns{"checkpoint", "cluster", "cmd", "docs", "examples", "nameserver", "store", "zonefile"}

// prohibitions lists the imports that the order of layers would allow.
var prohibitions = []struct {
	reason                  string
	packages, never, except patterns
}{
	{
		reason:   "applying a log entry must give the same result on each node",
		packages: patterns{"store/apply"},
		never:    patterns{"math/rand", "crypto/rand", "os", "net"},
		except:   patterns{"net/netip"},
	},
	{
		reason:   "the query path takes no lock, does not log or allocate, and reads no file",
		packages: patterns{"nameserver/lookup", "nameserver/message"},
		never:    patterns{"sync", "log", "os", "github.com/miekg/dns"},
	},
	{
		reason:   "a node answers and stores without Raft",
		packages: patterns{"store", "zonefile", "nameserver"},
		never:    patterns{"github.com/hashicorp"},
	},
	{
		reason:   "consensus knows neither DNS nor its callers",
		packages: patterns{"checkpoint", "cluster/consensus", "cluster/consensus/raftlog", "cluster/consensus/internal/replication", "cluster/consensus/peerconn"},
		never:    patterns{"nameserver", "cluster/operator", "cluster/client", "cluster/zones/history"},
		except:   patterns{"store/util/scheduling"},
	},
	{
		reason: "only commands read flags and print",
		packages: patterns{
			"checkpoint", "cluster", "nameserver", "store", "zonefile", "cluster/node",
			"cluster/procedures/restore", "cluster/procedures/rekey", "cluster/procedures/migrate/promotion", "cluster/procedures/zonereplace",
			"cluster/procedures/migrate/crosscheck", "cluster/client",
		},
		never: patterns{"github.com/urfave/cli", "cmd/eider/internal/cli/output"},
	},
	{
		reason:   "the validator would repeat the mistakes of the signer",
		packages: patterns{"store/dnssec/validator"},
		never:    ownPackages,
		except:   patterns{"store/record", "store/util/phrase"},
	},
	{
		reason:   "the model would repeat the mistakes of Eider",
		packages: patterns{"cmd/eidertest/modeltest/model"},
		never:    ownPackages,
	},
	{
		reason:   "it verifies files on which bbolt would crash",
		packages: patterns{"store/util/boltfile"},
		never:    patterns{"go.etcd.io/bbolt"},
	},
}

// importError returns the reason why a package must not import another one, or "".
func importError(name, imported string) string {
	if from, to := layerOf(name), layerOf(imported); from < to {
		return "the layer of " + layers[to].name + " is above that of " + layers[from].name
	}
	if strings.HasSuffix(name, "test") { // it only serves the tests of the package above
		return ""
	}

	for _, p := range prohibitions {
		if p.packages.has(name) && p.never.has(imported) && !p.except.has(imported) {
			return p.reason
		}
	}
	return ""
}

// listPackages runs `go list`, and returns the imports of each package.
func listPackages(t *testing.T, args ...string) map[string][]string {
	t.Helper()
	list := exec.Command("go", append([]string{"list", "-f", `{{.ImportPath}} {{join .Imports " "}}`}, args...)...)

	var out []byte
	var err error
	eidertest.Fetching(func() { out, err = list.Output() })
	if err != nil {
		t.Fatalf("go list: %v", err)
	}

	imports := map[string][]string{}
	for line := range strings.Lines(strings.ReplaceAll(string(out), module, "")) {
		names := strings.Fields(line)
		imports[names[0]] = names[1:]
	}
	return imports
}

// allPackages returns the imports of each package of Eider.
func allPackages(t *testing.T) map[string][]string {
	t.Helper()
	return listPackages(t, "../../...")
}

func TestLintLayers(t *testing.T) {
	lintOnly(t)
	for name, imports := range allPackages(t) {
		if !ownPackages.has(name) {
			t.Errorf("%s: new top-level directories are not allowed; use one of %v", name, ownPackages)
			continue
		}

		for _, imported := range imports {
			if why := importError(name, imported); why != "" {
				t.Errorf("%s must not import %s: %s", name, imported, why)
			}
		}
	}
}

// Other programs compile all that the public packages import, directly or not.
func TestLintLayersKeepPublicPackagesSmall(t *testing.T) {
	lintOnly(t)
	modules := patterns{"*.*"} // the paths of Eider and of the standard library start with no domain
	allowed := patterns{
		"github.com/miekg/dns", "golang.org/x", "github.com/cloudflare/circl", "github.com/pquerna/otp",
		"github.com/boombuler/barcode", "go.etcd.io/bbolt", // cluster/client/README.md explains bbolt
	}

	public := []string{module + "cluster/client", module + "cluster/operator", module + "store/record", module + "zonefile"}
	for name := range listPackages(t, slices.Insert(public, 0, "-deps")...) {
		if modules.has(name) && !allowed.has(name) {
			t.Errorf("a public package depends on %s; move the types that it needs to a leaf package", name)
		}
	}
}

func TestImportsFollowLayersAndProhibitions(t *testing.T) {
	for _, tt := range []struct {
		rule, name, imported string
		isAllowed            bool
	}{
		{"a lower layer", "cluster/new", "store/record", true},
		{"a higher layer", "nameserver/new", "cluster", false},
		{"the most specific pattern decides", "cluster/client", "cluster/api/endpoint", false},
		{"shared code knows no command", "cmd/eider/internal/cli/output", "cmd/eider/internal/commands/zonecmd", false},
		{"the product has no test tool", "cmd/eider", "store/storetest", false},
		{"a prohibition covers subpackages", "store/apply", "math/rand/v2", false},
		{"it can have exceptions", "store/apply", "net/netip", true},
	} {
		if why := importError(tt.name, tt.imported); (why == "") != tt.isAllowed {
			t.Errorf("%s: %s imports %s: got the error %q, want it allowed: %t", tt.rule, tt.name, tt.imported, why, tt.isAllowed)
		}
	}
}
