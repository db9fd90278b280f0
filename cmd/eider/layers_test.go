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

func (p patterns) has(name string) bool {
	for ; name != "."; name = path.Dir(name) {
		for _, pattern := range p {
			if ok, _ := path.Match(pattern, name); ok {
				return true
			}
		}
	}
	return false
}

// layers lists the folders from the top. A package belongs to the most specific one, and imports none that
// is listed before it.
var layers = []string{
	"cmd",
	"cmd/eider",
	"cmd/eider/internal/commands",
	"cmd/eider/internal",
	"cluster/node",
	"cluster/api",
	"cluster/admin",
	"cluster/procedures",
	"cluster/client",
	"cluster/monitor",
	"cluster/zones",
	"cluster/auth",
	"cluster/operator",
	"cluster/autorecords",
	"cluster/consensus",
	"cluster/config",
	"nameserver",
	"checkpoint",
	"zonefile",
	"store",
	"store/util",
	"docs",
	"examples",
}

// servesTests reports whether a package of Eider is only for tests, as store/storetest and all below it are.
func servesTests(name string) bool {
	return ownPackages.has(name) && strings.Contains(name+"/", "test/")
}

// layerOf returns the position of a package in layers, or len(layers) if it is in none of them.
func layerOf(name string) int {
	if servesTests(name) {
		return 0
	}
	for ; name != "."; name = path.Dir(name) {
		if layer := slices.Index(layers, name); layer >= 0 {
			return layer
		}
	}
	return len(layers)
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
		reason:   "consensus does not know DNS",
		packages: patterns{"checkpoint", "cluster/consensus"},
		never:    patterns{"nameserver"},
	},
	{
		reason:   "only commands read flags",
		packages: patterns{"checkpoint", "cluster", "nameserver", "store", "zonefile"},
		never:    patterns{"github.com/urfave/cli"},
	},
	{
		reason:   "these helpers know nothing of DNS",
		packages: patterns{"store/util"},
		never:    patterns{"github.com/miekg/dns"},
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
	if from, to := layerOf(name), layerOf(imported); to < from {
		return "the layer " + layers[to] + " is above " + layers[from]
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
		if layerOf(name) == len(layers) {
			t.Errorf("%s is in no layer; move it into one of %v", name, layers)
			continue
		}

		for _, imported := range imports {
			if why := importError(name, imported); why != "" {
				t.Errorf("%s must not import %s: %s", name, imported, why)
			}
		}
	}
}

func TestLintFoldersHaveFewSubfolders(t *testing.T) {
	lintOnly(t)
	const maxSubfolders = 12

	subfolders := map[string]map[string]bool{}
	for name := range allPackages(t) {
		for ; name != "."; name = path.Dir(name) {
			parent := path.Dir(name)
			if subfolders[parent] == nil {
				subfolders[parent] = map[string]bool{}
			}
			subfolders[parent][name] = true
		}
	}
	for folder, below := range subfolders {
		if len(below) > maxSubfolders {
			t.Errorf("%s has %d subfolders with packages; group them into at most %d", folder, len(below), maxSubfolders)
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
		{"a lower layer", "cluster/zones/new", "store/record", true},
		{"a higher layer", "nameserver/new", "cluster/config", false},
		{"the most specific folder decides", "store/util/new", "store/record", false},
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
