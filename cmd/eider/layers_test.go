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

// allowedImports lists the packages of Eider and the modules that each package may import, in
// addition to the standard library. "*" matches every package of Eider. All may import store/suggest,
// store/sleep and store/phrase.
var allowedImports = map[string][]string{
	"store": {
		"store/apply", "store/codec", "store/disk", "store/file", "store/journal", "store/layout", "store/names", "store/record",
		"store/tree", "store/view", "store/internal/threshold",
	},
	"store/internal/threshold": {},

	"store/addresses": {"store/layout", "store/record"},
	"store/apply": {
		"store/addresses", "store/codec", "store/dnssec", "store/dnssec/validator", "store/file", "store/journal", "store/layout",
		"store/names", "store/record", "store/scan", "store/tree", "store/zonemd",
	},
	"store/backup":           {"store"},
	"store/boltfile":         {"store/disk"}, // reads bbolt files without bbolt
	"store/codec":            {"store/file", "store/journal", "store/layout", "store/record", "store/scan", "store/tree"},
	"store/disk":             {},
	"store/disk/disktest":    {"store/disk"},
	"store/dnssec":           {"store/dnssec/validator", "store/record"},
	"store/dnssec/rollover":  {},
	"store/dnssec/validator": {"store/record", "github.com/cloudflare/circl"}, // shares no code with the signer
	"store/draft":            {"store/dnssec/validator", "store/record"},
	"store/file": {
		"store/boltfile", "store/disk", "store/layout", "store/names", "store/newfile", "store/record", "store/tree", "go.etcd.io/bbolt",
		"store/internal/threshold",
		"golang.org/x/sys",
	},
	"store/journal":   {"store/layout", "store/names", "store/record", "store/scan", "store/tree"},
	"store/layout":    {"store/record"},
	"store/names":     {"store/internal/threshold", "store/layout", "store/record", "store/tree"},
	"store/newfile":   {"store/disk"},
	"store/record":    {},
	"store/scan":      {"store/dnssec", "store/file", "store/layout", "store/names", "store/record", "store/tree"},
	"store/slots":     {"store/record"},
	"store/storetest": {"store", "store/dnssec", "store/internal/threshold", "store/record", "zonefile"},
	"store/phrase":    {},
	"store/sleep":     {},
	"store/suggest":   {},
	"store/tree":      {}, // knows only bytes
	"store/view": {
		"store/addresses", "store/apply", "store/codec", "store/dnssec", "store/file", "store/journal", "store/layout", "store/names",
		"store/record", "store/scan", "store/tree",
	},
	"store/zonediff": {"store/draft", "store/record"},
	"store/zonemd":   {"store/record"},

	"store/zoneindex": {"store", "store/record"},

	"zonefile":        {"store/record", "zonefile/text", "zonefile/wire", "github.com/miekg/dns", "golang.org/x/net"},
	"zonefile/sorted": {"store/record", "zonefile"},
	"zonefile/text":   {"golang.org/x/text"},
	"zonefile/wire":   {"store/record"},

	"nameserver": {
		"nameserver/access", "nameserver/httppanic", "nameserver/lookup", "nameserver/message", "nameserver/prefixes",
		"nameserver/ratelimit", "nameserver/scheduling", "nameserver/tap", "nameserver/tsig", "nameserver/views", "nameserver/xdp",
		"nameserver/internal/zoneset", "store/record", "github.com/quic-go/quic-go", "golang.org/x/net", "golang.org/x/sys",
	},
	"nameserver/access": {
		"zonefile/text",
		"nameserver/internal/kerberos/limits", "nameserver/tsig", "store/newfile", "store/record", "store/slots",
	},
	"nameserver/alias":   {"nameserver/lookup", "nameserver/resolver", "nameserver/scheduling", "store/record"},
	"nameserver/catalog": {"nameserver/scheduling", "nameserver/secondary", "store", "store/record"},
	"nameserver/compare": {"nameserver/compare/reply", "store/record", "github.com/miekg/dns", "golang.org/x/net"},
	"nameserver/compare/questions": {
		"nameserver/compare", "nameserver/compare/reply", "store/record", "zonefile", "zonefile/text", "github.com/dnstap/golang-dnstap",
		"github.com/farsightsec/golang-framestream", "github.com/miekg/dns", "google.golang.org/protobuf",
	},
	"nameserver/compare/reply":  {"github.com/miekg/dns"},
	"nameserver/countries":      {"store/record"},
	"nameserver/countries/mmdb": {"nameserver/countries", "github.com/oschwald/maxminddb-golang"},
	"nameserver/dnstap": {
		"nameserver/access", "nameserver/message", "nameserver/scheduling", "nameserver/tap", "github.com/dnstap/golang-dnstap",
		"github.com/farsightsec/golang-framestream", "google.golang.org/protobuf",
	},
	"nameserver/gss": {
		"nameserver/access", "nameserver/internal/kerberos", "nameserver/tsig", "store/record", "store/slots", "github.com/miekg/dns",
	},
	"nameserver/gss/gsstest":              {"github.com/jcmturner", "github.com/miekg/dns"},
	"nameserver/internal/due":             {},
	"nameserver/internal/zoneset":         {},
	"nameserver/internal/outgoing":        {},
	"nameserver/internal/kerberos":        {"nameserver/internal/kerberos/limits", "github.com/jcmturner", "golang.org/x/crypto"},
	"nameserver/internal/kerberos/limits": {},
	"nameserver/httpclient":               {"zonefile/text", "golang.org/x/crypto"},
	"nameserver/httppanic":                {},
	"nameserver/lookup":                   {"store/record"},
	"nameserver/lookup/lookuptest":        {"nameserver/lookup", "store/record", "github.com/miekg/dns"},
	"nameserver/message":                  {"nameserver/lookup", "store/record"},
	"nameserver/notify": {
		"nameserver/internal/due",
		"nameserver/internal/outgoing",
		"nameserver/access", "nameserver/message", "nameserver/scheduling", "nameserver/tsig", "store", "store/record",
		"store/slots", "zonefile/text",
	},
	"nameserver/parent":                {"nameserver/resolver", "store/dnssec", "store/record", "github.com/miekg/dns"},
	"nameserver/prefixes":              {},
	"nameserver/ratelimit":             {"golang.org/x/net", "golang.org/x/sys"},
	"nameserver/resolver":              {"github.com/miekg/dns"},
	"nameserver/resolver/resolvertest": {"github.com/miekg/dns"},
	"nameserver/reverse":               {"nameserver/access", "nameserver/scheduling", "store", "store/record"},
	"nameserver/scheduling":            {"golang.org/x/sys"}, // knows nothing of DNS
	"nameserver/secondary": {
		"zonefile/text",
		"nameserver/internal/due",
		"nameserver/internal/zoneset",
		"nameserver/internal/outgoing",
		"nameserver/access", "nameserver/message", "nameserver/scheduling", "nameserver/tsig", "nameserver/validation", "store/draft",
		"store", "store/record", "store/zonemd", "nameserver/httpclient",
	},
	"nameserver/signer": {
		"zonefile/text",
		"nameserver/internal/due",
		"nameserver/access", "nameserver/parent", "nameserver/resolver", "nameserver/scheduling", "store", "store/dnssec",
		"store/dnssec/rollover", "store/dnssec/validator", "store/record", "store/slots", "store/zonemd",
	},
	"nameserver/tap":      {"nameserver/access", "nameserver/message", "store/record"},
	"nameserver/transfer": {"nameserver/access", "nameserver/message", "nameserver/scheduling", "nameserver/tsig", "store", "store/record"},
	"nameserver/tsig":     {"nameserver/message", "store/record"},
	"nameserver/update": {
		"nameserver/access", "nameserver/gss", "nameserver/message", "nameserver/tsig", "store/record", "zonefile", "zonefile/wire",
	},
	"nameserver/validation": {
		"nameserver/parent", "nameserver/resolver", "nameserver/signer", "store", "store/dnssec", "store/dnssec/validator", "store/draft",
		"store/record", "store/zoneindex",
	},
	"nameserver/views": {"nameserver/countries", "nameserver/lookup", "nameserver/prefixes", "store/record"},
	"nameserver/xdp":   {"github.com/cilium/ebpf", "golang.org/x/sys"},

	"cmd/eider/internal/hostnames": {"store/newfile"},

	"checkpoint": {"nameserver/scheduling", "store", "store/disk", "store/record", "github.com/hashicorp/raft"},

	"cluster": {
		"cluster/config", "cluster/datadir", "cluster/internal/consensus", "cluster/internal/invitation", "cluster/raftlog",
		"store/record",
	},
	"cluster/internal/consensus": {
		"cluster/batch", "cluster/config", "cluster/datadir", "cluster/internal/addressbook", "cluster/internal/clusterinfo",
		"cluster/internal/comparison", "cluster/internal/invitation", "cluster/internal/nodecerts", "cluster/internal/progress",
		"cluster/internal/raftconfig", "cluster/pki", "cluster/port", "cluster/raftlog", "cluster/raftlog/segments",
		"cluster/replication", "nameserver/scheduling", "store/boltfile", "store/newfile", "store/record",
		"github.com/hashicorp/go-hclog", "github.com/hashicorp/raft", "github.com/hashicorp/raft-boltdb",
	},
	"cluster/internal/addressbook": {},
	"cluster/internal/comparison":  {},
	"cluster/internal/fairshare":   {"nameserver/ratelimit"},
	"cluster/internal/parameters":  {"cluster/route"},
	"cluster/internal/progress":    {},
	"cluster/internal/raftconfig":  {"github.com/hashicorp/raft"},
	"cluster/internal/zonefilter": {
		"cluster/client", "cluster/diagnose", "cluster/monitor", "cluster/operator", "cluster/zoneconfig", "store/draft", "store/record",
	},
	"cluster/internal/zonetest": {"cluster/internal/clusterinfo", "store", "store/record", "store/storetest", "zonefile"},
	"cluster/internal/nodestatus": {
		"cluster/diagnose",
		"cluster/checks", "cluster/config", "cluster/internal/addressbook", "cluster/internal/clusterinfo", "cluster/tokens",
		"nameserver/access", "nameserver/alias", "nameserver/notify", "nameserver/reverse", "nameserver/secondary", "nameserver/signer",
		"store/record",
	},
	"cluster/internal/clusterinfo": {"store/record"},

	"cluster/internal/invitation": {},
	"cluster/invitation":          {"zonefile/text", "cluster/internal/invitation"},

	"cluster/accounts": {
		"cluster/internal/fairshare", "cluster/operator", "cluster/pki", "cluster/tokens", "nameserver/access", "store/record",
		"zonefile/text",
	},
	"cluster/admin": {
		"cluster/internal/zonefilter",
		"cluster/internal/fairshare", "nameserver",
		"zonefile/text",
		"cluster/internal/invitation",
		"cluster/internal/timeline",
		"nameserver/gss", "zonefile/wire",
		"cluster/effects",
		"cluster", "cluster/accounts", "cluster/audit", "cluster/checks", "cluster/client", "cluster/console", "cluster/diagnose",
		"cluster/history", "cluster/monitor", "cluster/operator", "cluster/pki", "cluster/route", "cluster/tail", "cluster/tokens",
		"cluster/zoneconfig", "cluster/zoneload", "nameserver/access", "nameserver/alias", "nameserver/catalog", "nameserver/httppanic",
		"nameserver/notify", "nameserver/secondary", "nameserver/signer", "nameserver/tap", "nameserver/tsig", "store", "store/dnssec",
		"store/draft", "store/record", "zonefile", "cluster/internal/parameters",
	},
	"cluster/admin/metrics": {
		"cluster/internal/fairshare",
		"checkpoint", "cluster", "cluster/admin", "cluster/checks", "cluster/leases", "cluster/monitor", "nameserver",
		"cluster/tokens", "nameserver/alias", "nameserver/catalog",
		"nameserver/dnstap", "nameserver/httppanic", "nameserver/notify", "nameserver/secondary",
		"nameserver/signer", "nameserver/transfer", "nameserver/update",
		"nameserver/validation", "github.com/prometheus/client_golang", "nameserver/reverse",
	},
	"cluster/admin/takeover":      {"cluster/takeover"},
	"cluster/admin/takeover/bind": {"cluster/takeover/bind", "cluster/takeover/plan"},
	"cluster/admin/takeover/knot": {"cluster/takeover/knot", "cluster/takeover/plan"},
	"cluster/admin/takeover/nsd":  {"cluster/takeover/nsd", "cluster/takeover/plan"},
	"cluster/admin/takeover/plan": {"cluster/takeover/plan", "nameserver/access", "store/record", "go4.org/netipx"},
	"cluster/admin/takeover/plan/plantest": {
		"cluster/takeover/plan", "cluster/takeover/plan/plantest",
	},
	"cluster/admin/takeover/powerdns": {"cluster/takeover/plan", "cluster/takeover/powerdns"},
	"cluster/admin/takeover/servers":  {"cluster/takeover/plan", "cluster/takeover/servers"},
	"cluster/api": {
		"cluster/internal/zonefilter",
		"cluster/internal/fairshare",
		"zonefile/text",
		"cluster", "cluster/internal/nodecerts", "cluster/pki", "store/slots",
		"cluster/clusterconfig", "cluster/config",
		"cluster/accounts", "cluster/admin", "cluster/api/endpoint", "cluster/api/powerdns", "cluster/api/signin", "cluster/api/web",
		"cluster/audit", "cluster/checks", "cluster/client", "cluster/diagnose", "cluster/effects", "cluster/history", "cluster/inspect",
		"cluster/internal/parameters", "cluster/internal/timeline", "cluster/monitor", "cluster/operator", "cluster/route",
		"cluster/statistics", "cluster/tail", "cluster/tokens", "cluster/zoneconfig", "cluster/zoneload", "cluster/zonesync",
		"nameserver/access", "nameserver/countries", "nameserver/countries/mmdb", "nameserver/signer", "store", "store/draft",
		"store/record", "zonefile", "zonefile/sorted", "zonefile/wire", "cluster/api/internal/connect",
	},
	"cluster/api/internal/connect": {
		"cluster/accounts", "cluster/admin", "cluster/audit", "cluster/client", "cluster/monitor", "cluster/operator", "cluster/tokens",
		"nameserver/access", "nameserver/notify", "store/record", "store/suggest", "zonefile",
		"cluster/clusterconfig", "cluster/zoneconfig", "nameserver/secondary", "store/slots", "zonefile/text",
	},
	"cluster/api/endpoint": {
		"cluster/internal/fairshare", "nameserver/notify",
		"cluster/accounts", "cluster/admin", "cluster/client", "cluster/diagnose", "cluster/effects", "cluster/history", "cluster/inspect",
		"cluster/internal/parameters", "cluster/monitor", "cluster/oidc", "cluster/operator", "cluster/route", "cluster/tokens",
		"cluster/zoneconfig", "nameserver/access", "store", "store/draft", "store/record", "store/slots", "zonefile", "zonefile/wire",
		"cluster/internal/timeline",
	},
	"cluster/api/powerdns": {
		"cluster/internal/fairshare", "cluster/zoneload",
		"cluster/api/endpoint", "cluster/client", "cluster/operator", "cluster/route", "cluster/tokens", "cluster/zoneconfig",
		"nameserver/access", "nameserver/notify", "nameserver/secondary", "store/dnssec", "store/draft", "store/record", "zonefile",
		"zonefile/wire",
	},
	"cluster/api/signin": {
		"cluster/internal/fairshare",
		"cluster/accounts", "cluster/api/endpoint", "cluster/audit", "cluster/client", "cluster/oidc", "cluster/operator", "cluster/route",
		"cluster/tokens", "cluster/zoneconfig", "nameserver/access", "store/record", "github.com/boombuler/barcode",
	},
	"cluster/api/web": {},
	"cluster/audit": {
		"cluster/operator", "cluster/zoneconfig", "nameserver/access", "nameserver/scheduling", "store/record", "store/slots", "zonefile",
	},
	"cluster/batch":  {"cluster/internal/clusterinfo", "store/record", "github.com/hashicorp/raft"},
	"cluster/checks": {"cluster/config", "nameserver/scheduling", "store/record"},
	"cluster/client": {
		"cluster/accounts", "cluster/checks", "cluster/diagnose", "cluster/effects", "cluster/history", "cluster/internal/clusterinfo",
		"cluster/internal/invitation", "cluster/internal/nodecerts", "cluster/internal/nodestatus", "cluster/internal/parameters",
		"cluster/invitation", "cluster/operator", "cluster/pki", "cluster/route", "cluster/tail", "cluster/tokens", "cluster/zoneconfig",
		"nameserver/access", "nameserver/catalog", "nameserver/countries", "nameserver/notify", "nameserver/secondary",
		"nameserver/signer", "store/draft", "store/record", "zonefile", "zonefile/text",
	},
	"cluster/clusterconfig": {"cluster/config", "store/record", "store/slots"},
	"cluster/clustertest": {
		"cluster", "cluster/clustertest/ports", "cluster/config", "cluster/datadir", "cluster/pki", "store/record",
		"cluster/internal/memnet", "cluster/internal/virtual", "nameserver/scheduling", "github.com/hashicorp/raft",
	},
	"cluster/internal/memnet":     {},
	"cluster/internal/simulation": {},
	"cluster/internal/virtual":    {"store/newfile"},
	"cluster/clustertest/ports":   {},
	"cluster/clustertest/testenv": {},
	"cluster/config":              {"zonefile/text"},
	"cluster/console": {
		"cluster/diagnose", "cluster/monitor", "cluster/operator", "cluster/zoneconfig", "store/record", "zonefile", "zonefile/text",
		"golang.org/x/net",
	},
	"cluster/datadir": {
		"cluster/config", "cluster/internal/clusterinfo", "cluster/internal/raftconfig", "cluster/raftlog", "cluster/raftlog/segments",
		"store/boltfile", "store/disk", "store/newfile", "github.com/hashicorp/raft",
	},
	"cluster/diagnose": {
		"cluster/tokens", "nameserver/parent",
		"cluster/history", "cluster/operator", "nameserver/access", "nameserver/countries", "nameserver/lookup",
		"nameserver/views", "store",
		"store/draft", "store/record", "zonefile", "zonefile/wire", "golang.org/x/net",
	},
	"cluster/effects": {"cluster/diagnose", "cluster/history", "cluster/operator", "store", "store/draft", "store/record", "zonefile"},
	"cluster/history": {"store", "store/draft", "store/record", "zonefile"},
	"cluster/internal/nodecerts": {
		"store/record", "store/slots",
	},
	"cluster/internal/timeline": {
		"cluster/internal/invitation", "zonefile",
		"cluster", "cluster/audit", "cluster/history", "cluster/tokens", "cluster/zoneconfig", "nameserver/access", "nameserver/signer",
		"store", "store/record", "store/slots",
	},
	"cluster/inspect": {
		"cluster/internal/nodestatus", "nameserver/notify", "nameserver/resolver",
		"cluster/monitor", "cluster/operator", "cluster/statistics", "cluster/tail", "nameserver/message", "nameserver/parent",
		"nameserver/signer", "store/dnssec", "store/draft", "store/record", "zonefile", "github.com/miekg/dns",
	},
	"cluster/leases": {"nameserver/scheduling", "store", "store/record", "store/view"},
	"cluster/monitor": {
		"cluster/clusterconfig", "cluster/diagnose",
		"cluster", "cluster/config", "cluster/history", "cluster/internal/addressbook", "cluster/internal/clusterinfo",
		"cluster/internal/comparison", "cluster/internal/nodestatus", "cluster/operator", "cluster/pki", "cluster/port", "cluster/tokens",
		"nameserver/access", "nameserver/notify", "nameserver/scheduling", "nameserver/secondary", "store", "store/draft", "store/record",
		"zonefile", "zonefile/wire",
	},
	"cluster/oidc": {
		"zonefile/text", "github.com/coreos/go-oidc", "golang.org/x/oauth2", "nameserver/httpclient",
	},
	"cluster/operator": {
		"zonefile/text",
		"cluster/internal/clusterinfo", "cluster/tokens", "nameserver/access", "store", "store/draft", "store/record", "zonefile",
		"cluster/internal/parameters",
	},
	"cluster/pki": {"zonefile/text", "store/newfile"},
	"cluster/port": {
		"cluster/config", "cluster/internal/clusterinfo", "cluster/internal/invitation", "cluster/internal/progress", "cluster/pki",
		"github.com/hashicorp/raft",
	},
	"cluster/raftlog": {
		"cluster/config", "cluster/raftlog/segments", "store/boltfile", "store/disk", "store/newfile", "store/record",
		"github.com/hashicorp/raft", "github.com/hashicorp/raft-boltdb", "go.etcd.io/bbolt", "cluster/internal/progress",
	},
	"cluster/replication": {
		"cluster/internal/progress", "cluster/internal/raftconfig", "cluster/port", "cluster/raftlog", "github.com/hashicorp/raft",
	},
	"cluster/raftlog/segments": {"store/disk", "github.com/hashicorp/raft"},
	"cluster/route":            {"cluster/tokens", "zonefile/text", "store/record"},
	"cluster/secrets":          {"nameserver/scheduling", "store/record"},
	"cluster/segments":         {"cluster/raftlog/segments"},
	"cluster/statistics":       {"nameserver/scheduling", "store/newfile"},
	"cluster/tail": {
		"cluster/operator", "cluster/route", "nameserver/message", "nameserver/tap", "store/record", "zonefile",
		"cluster/internal/parameters",
	},
	"cluster/takeover": {
		"cluster", "cluster/audit", "cluster/client", "cluster/operator", "cluster/takeover/plan", "cluster/zoneconfig", "cluster/zoneload",
		"cluster/history",
		"nameserver/secondary", "nameserver/access", "store", "store/apply", "store/dnssec", "store/record", "zonefile",
		"github.com/jcmturner/gokrb5/v8/keytab", "github.com/miekg/dns",
	},
	"cluster/takeover/bind": {
		"cluster/takeover/internal/hint", "cluster/takeover/plan", "nameserver/access", "nameserver/countries", "nameserver/secondary",
		"store/dnssec", "store/record", "zonefile", "zonefile/text",
	},
	"cluster/takeover/internal/hint": {},
	"cluster/takeover/knot": {
		"cluster/takeover/internal/hint", "cluster/takeover/plan", "nameserver/access", "nameserver/notify", "nameserver/secondary",
		"store/dnssec", "store/record", "zonefile", "go4.org/netipx",
	},
	"cluster/takeover/nsd": {
		"cluster/takeover/internal/hint", "cluster/takeover/plan", "nameserver/access", "nameserver/notify", "nameserver/secondary",
		"store/record", "go4.org/netipx",
	},
	"cluster/takeover/plan": {
		"nameserver/access", "nameserver/gss", "nameserver/notify", "nameserver/tsig", "store/dnssec", "store/record", "zonefile/text",
		"go4.org/netipx", "nameserver/secondary",
	},
	"cluster/takeover/plan/plantest": {"cluster/audit", "cluster/takeover/plan", "cluster/zoneconfig", "store/record", "zonefile"},
	"cluster/takeover/powerdns": {
		"cluster/takeover/bind", "cluster/takeover/internal/hint", "cluster/takeover/plan", "nameserver/access", "nameserver/notify",
		"nameserver/secondary", "store/dnssec", "store/record", "zonefile", "github.com/yuin/gopher-lua", "go4.org/netipx",
		"nameserver/httpclient",
	},
	"cluster/takeover/servers": {
		"cluster/takeover/bind", "cluster/takeover/knot", "cluster/takeover/nsd", "cluster/takeover/plan", "cluster/takeover/powerdns",
	},
	"cluster/tokens": {"cluster/internal/fairshare", "store/record", "store/slots", "github.com/pquerna/otp"},
	"cluster/zoneconfig": {
		"zonefile/text",
		"cluster/operator", "nameserver/access", "nameserver/countries", "nameserver/notify", "nameserver/secondary", "nameserver/signer",
		"nameserver/validation", "store", "store/record", "store/slots", "store/zonemd", "zonefile", "nameserver/reverse",
		"nameserver/tsig",
	},
	"cluster/zonesync": {
		"cluster/client", "cluster/operator", "cluster/zoneload", "store/draft", "store/record", "zonefile", "zonefile/text",
	},
	"cluster/zoneload": {
		"store", "store/journal",
		"cluster/client", "cluster/diagnose", "cluster/operator", "cluster/zoneconfig", "store/apply", "store/draft", "store/record",
		"store/zonemd", "zonefile", "zonefile/sorted", "zonefile/text", "zonefile/wire", "nameserver/reverse",
	},

	// The packages that commands share import no group of commands.
	"cmd/eider/internal/buildinfo": {},
	"cmd/eider/internal/cmdline": {
		"github.com/urfave/cli", "store/record", "zonefile", "zonefile/text",
	},
	"cmd/eider/internal/command": {
		"cluster/client", "cluster/history", "cluster/operator", "cmd/eider/internal/advice", "cmd/eider/internal/cmdline",
		"cmd/eider/internal/connect", "cmd/eider/internal/exit", "cmd/eider/internal/option", "cmd/eider/internal/output",
		"cmd/eider/internal/syntax", "github.com/urfave/cli", "store/record", "store/sleep", "zonefile/text", "zonefile",
	},
	"cmd/eider/internal/connect": {
		"cmd/eider/internal/installed", "cluster/datadir",
		"cluster", "cluster/client", "cluster/config", "cluster/monitor", "cluster/pki", "cluster/tokens", "cmd/eider/internal/cmdline",
		"cmd/eider/internal/contexts", "cmd/eider/internal/option", "cmd/eider/internal/output", "github.com/urfave/cli",
		"nameserver/tsig", "store/draft", "store/record", "zonefile", "zonefile/text",
	},
	"cmd/eider/internal/contexts": {
		"cluster/client", "cluster/config", "cluster/pki", "cmd/eider/internal/option", "store/newfile", "github.com/urfave/cli",
	},
	"cmd/eider/internal/exit":      {"cmd/eider/internal/cmdline"},
	"cmd/eider/internal/installed": {},
	"cmd/eider/internal/lineedit":  {"golang.org/x/sys", "golang.org/x/term"},
	"cmd/eider/internal/logqueue":  {"nameserver/scheduling"},
	"cmd/eider/internal/narration": {"cluster", "cluster/config"},
	"cmd/eider/internal/option": {
		"cluster/client", "cluster/config", "cluster/operator", "cmd/eider/internal/cmdline", "github.com/urfave/cli",
	},
	"cmd/eider/internal/output": {
		"cluster/client", "cluster/history", "cluster/operator", "cluster/zoneload", "cmd/eider/internal/cmdline",
		"cmd/eider/internal/exit", "cmd/eider/internal/option", "github.com/urfave/cli", "golang.org/x/sys", "store/record", "zonefile",
	},
	"cmd/eider/internal/syntax": {
		"cluster/operator", "cmd/eider/internal/cmdline", "cmd/eider/internal/option", "github.com/urfave/cli", "zonefile",
		"zonefile/text", "cmd/eider/internal/output",
	},

	"docs":                      {},
	"examples":                  {},
	"cmd/eider/internal/manual": {"cmd/eider/internal/buildinfo", "docs", "examples", "github.com/yuin/goldmark"},

	"cmd/eider": commandImports(
		"cluster/api/web", "cmd/eider/internal/manual",
		"cmd/eider/internal/accesscmd", "cmd/eider/internal/apicmd", "cmd/eider/internal/backupcmd", "cmd/eider/internal/certcmd",
		"cmd/eider/internal/checkcmd", "cmd/eider/internal/clustercmd", "cmd/eider/internal/completion", "cmd/eider/internal/contextcmd",
		"cmd/eider/internal/httpscmd",
		"cmd/eider/internal/alertcmd",
		"cmd/eider/internal/dnsseccmd", "cmd/eider/internal/historycmd", "cmd/eider/internal/migratecmd", "cmd/eider/internal/nodecmd",
		"cmd/eider/internal/querycmd", "cmd/eider/internal/recordcmd", "cmd/eider/internal/syntax", "cmd/eider/internal/viewcmd",
		"cmd/eider/internal/zonecmd", "cmd/eider/internal/setupcmd",
	),
	"cmd/eider/internal/accesscmd": commandImports(
		"cmd/eider/internal/nodefiles",
		"cluster/accounts", "cluster/audit", "cluster/config", "cluster/datadir", "cluster/tokens", "cluster/zoneconfig",
		"cmd/eider/internal/advice", "nameserver/access", "nameserver/gss", "nameserver/tsig", "zonefile",
	),
	"cmd/eider/internal/alertcmd": commandImports("cmd/eider/internal/alerts"),

	"cmd/eider/internal/apicmd": commandImports("cluster/admin", "cluster/api", "cluster/tokens"),
	"cmd/eider/internal/backupcmd": commandImports(
		"cmd/eider/internal/nodefiles",
		"cluster/clusterconfig",
		"cluster/config", "cluster/datadir", "cluster/zoneload", "cmd/eider/internal/restore", "cmd/eider/internal/statediff",
		"cmd/eider/node", "nameserver/access", "store/backup", "store/newfile",
	),
	"cmd/eider/internal/certcmd": commandImports(
		"cluster/config", "cluster/monitor", "cluster/pki", "cluster/tokens", "cmd/eider/internal/nodefiles",
	),
	"cmd/eider/internal/checkcmd": commandImports("cluster/checks", "cluster/datadir", "cmd/eider/node"),
	"cmd/eider/internal/clustercmd": commandImports(
		"cluster", "cluster/config", "cluster/datadir", "cluster/monitor", "cluster/pki", "cmd/eider/internal/certcmd", "cmd/eider/node",
		"nameserver/access", "store/newfile", "cluster/invitation", "cmd/eider/internal/nodefiles", "cluster/history",
		"cmd/eider/internal/accesscmd", "cmd/eider/internal/backupcmd", "cmd/eider/internal/historycmd",
		"cluster/tokens", "cmd/eider/internal/alerts",
	),
	"cmd/eider/internal/nodefiles": {"cluster/config", "cluster/pki", "cmd/eider/internal/installed", "nameserver/access", "store/newfile"},
	"cmd/eider/internal/setupcmd": commandImports(
		"cluster", "cluster/config", "cluster/datadir", "cluster/invitation", "cmd/eider/internal/nodefiles", "cmd/eider/node",
		"nameserver/access", "store/newfile", "cluster/raftlog", "golang.org/x/sys",
	),
	"cmd/eider/internal/completion": commandImports(
		"cluster", "cluster/config", "cluster/tokens", "cluster/zoneconfig", "nameserver/access",
	),
	"cmd/eider/internal/contextcmd": commandImports("cluster/pki"),
	"cmd/eider/internal/dnsseccmd": commandImports(
		"cluster/history", "cluster/takeover/plan", "cluster/zoneconfig", "cluster/zoneload", "nameserver/parent", "nameserver/secondary",
		"nameserver/signer", "nameserver/tsig", "store/dnssec", "store/dnssec/validator", "store/draft", "store/newfile", "store/zonemd",
		"zonefile/text",
	),
	"cmd/eider/internal/historycmd": commandImports("cluster/admin", "cluster/history"),
	"cmd/eider/internal/httpscmd":   commandImports("cluster/monitor"),
	"cmd/eider/internal/migratecmd": commandImports(
		"cluster/history", "cluster/takeover", "cluster/takeover/plan", "cluster/takeover/servers", "cluster/zoneload",
		"github.com/miekg/dns", "nameserver/access", "nameserver/compare", "nameserver/compare/questions", "nameserver/compare/reply",
		"nameserver/parent", "nameserver/secondary", "zonefile/text",
	),
	"cmd/eider/internal/nodecmd": commandImports(
		"cmd/eider/internal/accesscmd", "cmd/eider/internal/nodefiles", "cmd/eider/internal/narration", "golang.org/x/term",
		"cluster", "cluster/config", "cluster/datadir", "cmd/eider/internal/logqueue", "cmd/eider/node", "nameserver/scheduling",
	),
	"cmd/eider/internal/querycmd": commandImports("cluster/tail", "github.com/miekg/dns"),
	"cmd/eider/internal/recordcmd": commandImports(
		"cmd/eider/internal/lineedit", "cluster/zoneload",
		"cluster/console", "cluster/diagnose", "cluster/history", "cluster/zoneconfig", "nameserver/signer", "zonefile/text",
	),
	"cmd/eider/internal/viewcmd": commandImports("cluster/zoneconfig", "nameserver/countries"),
	"cmd/eider/internal/zonecmd": commandImports(
		"cluster/history", "cluster/monitor", "cluster/zoneconfig", "cluster/zoneload", "cluster/zonesync", "cmd/eider/internal/advice",
		"cmd/eider/internal/restore", "nameserver/catalog", "nameserver/reverse", "nameserver/secondary", "store/draft", "store/newfile",
		"cluster/effects", "store/dnssec", "zonefile/text", "cmd/eider/internal/migratecmd", "cluster/inspect",
	),

	"cmd/eider/internal/advice": {
		"cluster/client", "cluster/diagnose", "cluster/operator", "cluster/tokens", "cluster/zoneconfig", "cluster/zoneload",
		"nameserver/access", "nameserver/gss", "nameserver/notify", "nameserver/reverse", "store", "store/draft", "store/record",
		"store/slots", "zonefile", "nameserver/tsig",
	},
	"cmd/eider/internal/secondaries": {
		"cluster/client", "cluster/monitor", "cluster/operator", "nameserver/access", "nameserver/notify", "nameserver/scheduling",
		"nameserver/secondary", "nameserver/tsig", "store", "store/draft", "store/record", "store/zoneindex", "store/zonemd", "zonefile",
	},
	"cmd/eider/internal/restore": {
		"nameserver/notify",
		"cmd/eider/internal/alerts",
		"cluster/monitor",
		"cluster/clusterconfig",
		"cluster", "cluster/audit", "cluster/client", "cluster/history", "cluster/leases", "cluster/operator", "cluster/tokens",
		"cluster/zoneconfig", "cluster/zoneload", "cmd/eider/internal/statediff", "nameserver/access", "nameserver/countries",
		"nameserver/gss", "nameserver/reverse", "nameserver/secondary", "nameserver/signer", "store", "store/backup", "store/dnssec",
		"store/draft", "store/record", "store/slots", "zonefile",
	},
	"cmd/eider/internal/alerts": {
		"cluster", "cluster/client", "cluster/monitor", "cluster/operator", "nameserver/access", "nameserver/scheduling", "store/newfile",
		"store/record", "store/slots", "nameserver/httpclient",
	},
	"cmd/eider/internal/acmecert": {
		"nameserver/secondary", "store/newfile", "store/record", "github.com/mholt/acmez", "nameserver/httpclient",
	},
	"cmd/eider/internal/https": {
		"cluster/admin/metrics", "cluster/api/endpoint", "cluster/client", "cluster/clusterconfig", "cluster/config", "cluster/monitor",
		"cluster/operator", "cmd/eider/internal/acmecert", "nameserver/access", "store/draft", "store/record", "store/slots", "store/view",
		"cluster/history", "cmd/eider/internal/failover", "zonefile",
	},
	"cmd/eider/internal/failover": {"cluster/monitor", "nameserver/scheduling", "store/draft", "store/record", "store/slots", "store/view"},
	"cmd/eider/internal/statediff": {
		"cluster", "cluster/audit", "cluster/history", "cluster/operator", "cluster/zoneconfig", "nameserver/access",
		"nameserver/countries", "store", "store/dnssec", "store/draft", "store/record", "store/slots", "zonefile",
	},
	"cmd/eider-bench": {
		"cluster/pki", "cluster/raftlog/segments", "cmd/eidertest", "cmd/eidertest/mesh", "cmd/eidertest/others", "github.com/miekg/dns",
		"golang.org/x/net", "golang.org/x/sys", "google.golang.org/protobuf",
	},
	"cmd/eider-chaos": {
		"cluster", "cluster/client", "cluster/datadir", "cluster/history", "cluster/monitor", "cluster/operator", "cmd/eidertest",
		"cmd/eidertest/mesh", "cmd/eidertest/others", "store/record", "github.com/anishathalye/porcupine", "github.com/miekg/dns",
	},
	"cmd/eider-conformance": {
		"cmd/eider-conformance/diff", "cmd/eider-conformance/gen", "cmd/eider-conformance/peer", "cmd/eidertest",
		"nameserver/compare/reply",
		"github.com/miekg/dns",
	},
	"cmd/eider-conformance/diff": {"nameserver/compare/reply", "github.com/miekg/dns"},
	"cmd/eider-conformance/gen":  {"github.com/miekg/dns"},
	"cmd/eider-conformance/peer": {"cmd/eidertest", "cmd/eidertest/others", "github.com/miekg/dns"},
	"cmd/eider-report":           {},
	"cmd/eider/node":             {"*", "golang.org/x/term"}, // wires all components
	"cmd/eidertest":              {"cluster/clustertest/ports", "cluster/clustertest/testenv", "github.com/miekg/dns", "golang.org/x/sys"},
	"cmd/eidertest/surroundings": {},
	"cmd/eidertest/internal/e2e": {
		"cluster/pki", "cmd/eidertest", "cmd/eidertest/mapfile", "cmd/eidertest/others", "github.com/miekg/dns",
		"github.com/santhosh-tekuri/jsonschema/v6", "golang.org/x/sys",
	},
	"cmd/eidertest/api":        {},
	"cmd/eidertest/deployment": {},
	"cmd/eidertest/dnssec":     {},
	"cmd/eidertest/migration":  {},
	"cmd/eidertest/nodes":      {},
	"cmd/eidertest/protocol":   {},
	"cmd/eidertest/zones":      {},
	"cmd/eidertest/browser":    {},
	"cmd/eidertest/mapfile":    {"github.com/maxmind/mmdbwriter"},
	"cmd/eidertest/mesh":       {"cmd/eidertest"},
	"cmd/internal/testlog":     {},
	"cmd/internal/typecheck":   {},
	"cmd/internal/ociimage":    {},
	"cmd/internal/model":       {}, // shares no code with Eider
	"cmd/internal/modeltest":   {"cluster/clustertest/testenv", "cmd/eidertest", "cmd/internal/model", "github.com/miekg/dns"},
	"cmd/eidertest/odd":        {"store/record"},
	"cmd/eidertest/others":     {"cmd/eidertest", "github.com/miekg/dns"},
}

// commandImports adds the imports that every group of commands may have.
func commandImports(more ...string) []string {
	return append(more,
		"cluster/client", "cluster/operator", "cluster/route", "cmd/eider/internal/buildinfo", "cmd/eider/internal/cmdline",
		"cmd/eider/internal/command", "cmd/eider/internal/connect", "cmd/eider/internal/contexts", "cmd/eider/internal/exit",
		"cmd/eider/internal/option", "cmd/eider/internal/output", "github.com/urfave/cli", "store/record", "zonefile", "zonefile/text",
		"cmd/eider/internal/installed",
	)
}

// rootDirs are the directories of the root that packages are below; there is no further one.
var rootDirs = []string{"checkpoint", "cluster", "cmd", "docs", "examples", "nameserver", "store", "zonefile"}

// The walls between the tops stand: what each package imports is in the table,
// and every package is in it.
func TestLintLayers(t *testing.T) {
	lintOnly(t)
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
		if top, _, _ := strings.Cut(name, "/"); !slices.Contains(rootDirs, top) {
			t.Errorf("%s: new top-level directories are not allowed; use one of %v", name, rootDirs)
		}
		allowed, known := allowedImports[name]
		if !known {
			t.Errorf("%s is missing from allowedImports", name)
			continue
		}
		for _, path := range p.Imports {
			if why := importError(allowed, path); why != "" {
				t.Errorf("%s imports %s: %s", name, path, why)
			}
		}
	}
}

// Other programs compile all that the public packages import, directly or not.
func TestLintLayersKeepPublicPackagesSmall(t *testing.T) {
	lintOnly(t)
	allowed := []string{
		"*", "github.com/miekg/dns", "golang.org/x", "github.com/cloudflare/circl", "github.com/pquerna/otp",
		"github.com/boombuler/barcode", "go.etcd.io/bbolt", // cluster/client/DESIGN.md explains bbolt
	}
	list := exec.Command("go", "list", "-deps",
		module+"cluster/client", module+"cluster/operator", module+"store/record", module+"zonefile")
	var out []byte
	var err error
	eidertest.Fetching(func() { out, err = list.Output() })
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for path := range strings.FieldsSeq(string(out)) {
		if importError(allowed, path) != "" {
			t.Errorf("a public package depends on %s; move the types that it needs to a leaf package", path)
		}
	}
}

// importError returns the reason why an import is not allowed, or "".
func importError(allowed []string, path string) string {
	if own, ok := strings.CutPrefix(path, module); ok {
		isOpenToAll := own == "store/suggest" || own == "store/sleep" || own == "store/phrase"
		if !isOpenToAll && !slices.Contains(allowed, own) && !slices.Contains(allowed, "*") {
			return "the package is not listed in allowedImports"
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
	return "the module is not listed in allowedImports"
}

func TestOnlyListedImportsAreAllowed(t *testing.T) {
	for _, tt := range []struct {
		rule, path string
		ok         bool
	}{
		{"the standard library", "net/http", true},
		{"a package in the table", module + "store", true},
		{"a package not in the table", module + "cluster", false},
		{"a module in the table, of any version", "go.etcd.io/bbolt", true},
		{"a package of it", "go.etcd.io/bbolt/errors", true},
		{"a module with the same prefix", "go.etcd.io/bboltx", false},
		{"a module not in the table", "github.com/hashicorp/raft", false},
	} {
		if why := importError([]string{"store", "go.etcd.io/bbolt"}, tt.path); (why == "") != tt.ok {
			t.Errorf("%s: importing %s: got the error %q, want it allowed: %t", tt.rule, tt.path, why, tt.ok)
		}
	}
}
