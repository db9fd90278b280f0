package connect

import (
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Client is a kind of client that can be connected.
type Client struct {
	ID      string `json:"id"` // also the name of its template
	Title   string `json:"title"`
	Purpose string `json:"purpose"`

	usage string // what to do with the "text", the configuration that Connect returns
}

// The values of Client.Purpose.
const (
	forCertificates = "certificates" // an ACME client, which writes challenge records
	forServices     = "services"     // external-dns, which writes the records below a name
	forRecords      = "records"      // Terraform, which writes more types below a name, and needs no transfers
	forAddress      = "address"      // a router, which updates the addresses of one name
	forSecondary    = "secondary"    // a name server that transfers zones
	forColleague    = "colleague"    // a user who changes the records below some names
)

// Clients lists all kinds of clients.
var Clients = []Client{
	{
		"certbot", "certbot", forCertificates,
		// certbot stores the path as it is given, and renews in another directory.
		"save the text as rfc2136.ini with mode 600, keep it there for renewals, and run certbot with " +
			"`--dns-rfc2136 --dns-rfc2136-credentials \"$PWD/rfc2136.ini\"`",
	},
	{
		"lego", "lego", forCertificates,
		"save the text as lego.env with mode 600, load it with `set -a; . ./lego.env`, and run lego with `--dns rfc2136`; " +
			"lego 4 also needs `--dns.disable-cp`, or it waits for every name server",
	},
	{
		"cert-manager", "cert-manager", forCertificates,
		"pass the text to `kubectl apply -f -` in the namespace of your Certificate, and name this Issuer in its issuerRef; " +
			"before cert-manager 1.21, follow the comment in the text",
	},
	{
		"external-dns", "external-dns", forServices,
		"store the text with `kubectl create secret generic eider --from-env-file FILE`, and name that secret in the envFrom of " +
			"external-dns, whose arguments must not select another provider or registry; its Helm chart needs the values in the text",
	},
	{
		"terraform", "Terraform or OpenTofu", forRecords,
		"save the text as eider.tf with mode 600 next to your resources of the provider dns, and keep it out of git",
	},
	{
		"router", "Router or inadyn (DynDNS2)", forAddress,
		"enter the first lines in the router, or save the text as /etc/inadyn.conf with mode 600; the password is not shown again",
	},
	{"bind", "BIND", forSecondary, "add the text to named.conf, replacing any statement for the zone, and run `rndc reconfig`"},
	{"knot", "Knot DNS", forSecondary, "add the text to knot.conf, in place of any earlier version, and run `knotc reload`"},
	{
		"nsd", "NSD", forSecondary,
		"add the text to nsd.conf, in place of any earlier version, and restart NSD; it must be able to write its zonefile",
	},
	{"colleague", "Colleague", forColleague, "send the link to the user, who then sets a password; it is not shown again"},
}

// catalogUsage replaces Client.usage for a secondary that follows a catalog.
var catalogUsage = map[string]string{
	"bind": "add the text to named.conf, in place of any earlier version, and run `rndc reconfig`; " +
		"if BIND has other zones or views, see its first lines",
	"nsd": "add the text to nsd.conf of NSD 4.9 or later, which follows only one catalog, in place of any earlier version, " +
		"and restart NSD; it must be able to write the zonefiles",
}

// The kinds of credentials.
const (
	kindKey   = "key"
	kindToken = "token"
	kindUser  = "user"
)

// grants has the credential of each purpose, and its access rule without the zone, name and subject.
var grants = map[string]struct {
	kind string
	rule access.Rule
}{
	// Several clients may validate a name at once.
	forCertificates: {kindKey, access.Rule{
		Allow: access.Update, Match: access.MatchExact, Types: []record.Type{record.TypeTXT}, Own: true, Shared: true,
	}},
	// external-dns removes the records that it sees and does not know.
	forServices: {kindKey, access.Rule{
		Allow: access.Update | access.Transfer, Match: access.MatchSubtree, Own: true,
		Types: []record.Type{record.TypeA, record.TypeAAAA, record.TypeCNAME},
	}},
	// These are the types of the provider's resources, except NS, which would delegate the names of others.
	forRecords: {kindKey, access.Rule{
		Allow: access.Update, Match: access.MatchSubtree, Own: true,
		Types: []record.Type{
			record.TypeA, record.TypeAAAA, record.TypeCNAME, record.TypeMX, record.TypePTR, record.TypeSRV, record.TypeTXT,
		},
	}},
	// Without Own, a router can replace an address that a user has entered.
	forAddress: {kindToken, access.Rule{
		Allow: access.Update, Match: access.MatchExact, Types: []record.Type{record.TypeA, record.TypeAAAA},
	}},
	// The rule has no prefix, since a secondary may send from another address than it listens on.
	forSecondary: {kindKey, access.Rule{Allow: access.Transfer}},
	forColleague: {kindUser, access.Rule{Allow: access.Update, Match: access.MatchSubtree}},
}
