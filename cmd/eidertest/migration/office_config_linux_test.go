package migration_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// This file draws the BIND configuration of an office: up to three views, for the office, its guests
// and the Internet. Each network has a host and a secondary, whose address is that of ns2 in the view.

// officeKeys are the TSIG keys of each configuration. inner and outer may select views.
var officeKeys = []string{"dhcp", "xfr", "inner", "outer"}

// officeNetworks has the first two octets of the addresses of each view.
var officeNetworks = map[string]string{"office": "10.1", "guest": "10.7", "world": "100.64"}

// office is a generated configuration.
type office struct {
	r    *rand.Rand
	slot int // the third octet of its addresses, which no configuration of a running test shares

	files       map[string]string // DIR, PORT and SECRET are placeholders
	views       []string
	zones       []string // primary in some view
	secondaries []string // secondary in some view
	stock       []string // zones of the distribution
}

func (o *office) host(view string) string {
	return fmt.Sprintf("%s.%d.5", officeNetworks[view], o.slot)
}

func (o *office) secondary(view string) string {
	return fmt.Sprintf("%s.%d.2", officeNetworks[view], o.slot)
}

// primary returns the address of the server from which secondary zones are transferred.
func (o *office) primary() string { return fmt.Sprintf("%s.%d.9", officeNetworks["world"], o.slot) }

func (o *office) oneIn(n int) bool { return o.r.IntN(n) == 0 }

func (o *office) oneOf(texts ...string) string { return texts[o.r.IntN(len(texts))] }

// bindNotifySource distinguishes the NOTIFY messages of BIND from those of the node.
const bindNotifySource = "127.0.0.53"

// rootHints is in each view, since named would otherwise query the real root servers.
const rootHints = " zone \".\" IN { type hint; file \"hints\"; };\n"

func newOffice(seed uint64, slot int) *office {
	o := &office{r: rand.New(rand.NewPCG(seed, 151)), slot: slot, files: map[string]string{}}
	o.views = strings.Fields(o.oneOf("", "office", "office world", "office world", "office world", "guest office", "guest office",
		"office guest", "guest office world", "office guest world"))

	conf := bindKeyStatements(officeKeys...) + "acl lan { 10.1.0.0/16; };\n"
	conf += "options {" + strings.Replace(bindLoopbackOptions, "recursion no;", "", 1) +
		"  notify-delay 0; notify-source " + bindNotifySource + ";\n  " +
		o.oneOf("recursion no;", "recursion no;", "") + o.transferOption("office", "world") + "\n};\n"
	if o.oneIn(6) {
		conf += "server " + o.secondary(o.oneOf("office", "world")) + " { keys xfr; };\n"
	}

	anchors, stock := o.addStockFiles()
	conf += anchors

	if len(o.views) == 0 {
		conf += rootHints + stock + o.zoneStatements("world", nil)
	}

	selectsByKey := o.oneIn(2)
	defined := map[string]string{}
	for _, view := range o.views {
		recursion := o.oneOf("", "recursion yes;", "recursion yes;", "recursion no;")
		o.files[view+".conf"] = fmt.Sprintf("view %s {\n match-clients { %s };\n %s %s %s\n%s%s};\n",
			view, o.matchClients(view, selectsByKey), recursion, o.transferOption(view),
			o.oneOf("", "", "", "notify no;"), rootHints+o.oneOf(stock, ""), o.zoneStatements(view, defined))
		conf += fmt.Sprintf("include \"DIR/%s.conf\";\n", view)
	}

	o.files["named.conf"] = conf
	return o
}

// addStockFiles adds files like those of Debian or Red Hat, and returns the statements that include them.
func (o *office) addStockFiles() (anchors, zones string) {
	key := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("anchor..", 8)))
	wrapped := key[:44] + "\n\t\t" + key[44:]
	o.files["db.local"] = "$TTL 1d\n@ SOA @ admin 1 1d 1h 1w 3h\n@ NS @\n@ A 127.0.0.1\n"
	o.files["hints"] = ". 3600000 NS root.test.\nroot.test. 3600000 A 127.0.0.254\n"

	switch o.oneOf("Debian", "Red Hat", "none") {
	case "Debian":
		o.files["anchors"] = "trust-anchors {\n\t# the key of the root\n\t. initial-key 257 3 13 \"" + wrapped + "\";\n};\n"
		o.stock = []string{"localhost", "127.in-addr.arpa", "0.in-addr.arpa", "255.in-addr.arpa", "16.172.in-addr.arpa"}
	case "Red Hat":
		o.files["anchors"] = "managed-keys {\n\t. initial-key 257 3 13 \"" + wrapped + "\";\n};\n"
		o.stock = []string{"localhost.localdomain", "localhost", "1.0.0.127.in-addr.arpa", "0.in-addr.arpa"}
	default:
		return "", ""
	}

	for _, zone := range o.stock {
		o.files["stock"] += fmt.Sprintf("zone %q IN { type master; file \"db.local\"; allow-update { none; }; };\n", zone)
	}
	return "include \"DIR/anchors\";\n", " include \"DIR/stock\";\n"
}

func (o *office) matchClients(view string, selectsByKey bool) string {
	networks := map[string]string{
		"office": o.oneOf("lan;", "lan; 127.0.0.1;", "10.1/16; 127/8;"),
		"guest":  "10.7.0.0/22;", // smaller, so that the office is the largest view without one for any
		"world":  "any;",
	}
	if !selectsByKey {
		return networks[view]
	}

	keys := map[string]string{
		"office": o.oneOf("!key outer;", "!key outer; key inner;", "key inner;", "key dhcp; !key outer;"),
		"guest":  o.oneOf("", "!key inner; !key outer;"),
		"world":  o.oneOf("", "key outer;"),
	}
	return keys[view] + " " + networks[view]
}

// transferOption returns allow-transfer for the secondaries of some views, or nothing.
func (o *office) transferOption(views ...string) string {
	addresses := ""
	for _, view := range views {
		addresses += o.secondary(view) + "; "
	}

	list := o.oneOf("", "", "", "", addresses, addresses, "none;", "any;", "key xfr;", "key inner; key outer;", "!key dhcp; "+addresses)
	if list == "" {
		return ""
	}
	return "allow-transfer { " + list + " };"
}

// zoneStatements returns the zones of a view. defined has the first view in which each zone is primary.
func (o *office) zoneStatements(view string, defined map[string]string) (text string) {
	for _, zone := range []string{"corp.test", "lan.test", "dyn.corp.test", "copy.test"} {
		isAbsent := o.oneIn(2)
		if zone == "corp.test" {
			isAbsent = o.oneIn(8)
		}

		isSecondary := zone == "copy.test" && !o.oneIn(6)
		switch {
		case isAbsent:
		case defined[zone] != "" && o.oneIn(5):
			text += fmt.Sprintf(" zone %q { in-view %s; };\n", zone, defined[zone])
		case isSecondary:
			o.secondaries = withZone(o.secondaries, zone)
			text += fmt.Sprintf(" zone %q { type secondary; primaries { %s %s; }; %s %s };\n", zone, o.primary(), o.oneOf("", "key xfr"),
				o.oneOf("", "", "allow-notify { "+o.host(view)+"; };"), o.zoneOptions(view))
		default:
			o.zones = withZone(o.zones, zone)
			if defined != nil && defined[zone] == "" {
				defined[zone] = view
			}
			o.files[view+"."+zone] = o.zoneText(view, zone)
			text += fmt.Sprintf(" zone %q { type primary; file \"%s.%[1]s\"; %[3]s %s };\n",
				zone, view, o.updateOption(view, zone), o.zoneOptions(view))
		}
	}
	return text
}

func withZone(zones []string, zone string) []string {
	if slices.Contains(zones, zone) {
		return zones
	}
	return append(zones, zone)
}

func (o *office) zoneOptions(view string) string {
	also := "also-notify { " + o.secondary(view) + o.oneOf("", "", " key xfr") + "; };"
	text := o.oneOf("", "", "", "notify no;", also, "notify explicit; "+also)
	if o.oneIn(3) {
		text += " " + o.transferOption(view)
	}
	if o.oneIn(8) {
		text += " allow-query { " + o.oneOf("lan;", "lan; key xfr;", o.secondary(view)+";") + " };"
	}
	return text
}

func (o *office) updateOption(view, zone string) string {
	return o.oneOf("", "",
		"allow-update { key dhcp; };",
		"allow-update { "+o.host(view)+"; };",
		"allow-update { key inner; key outer; "+o.host(view)+"; };",
		"update-policy { grant dhcp zonesub A AAAA DHCID; };",
		"update-policy { grant dhcp subdomain "+zone+" ANY; grant outer name _acme-challenge."+zone+" TXT; };",
		"update-policy { grant inner wildcard *."+zone+"; grant outer zonesub TXT; };")
}

// officeNames are the names that zoneText may use.
var officeNames = []string{"@", "ns2", "www", "mail", "shop", "nas-office", "nas-guest", "nas-world"}

// zoneText returns the version of a zone in a view. Only mail is the same in all views.
func (o *office) zoneText(view, zone string) string {
	secondary := o.oneOf("ns2", "ns2", "ns2.corp.test.")
	text := fmt.Sprintf("$TTL 300\n@ SOA ns1 hostmaster 7 3600 900 604800 300\n@ NS ns1\n@ NS %s\nns1 A 192.0.2.1\nns2 A %s\n",
		secondary, o.secondary(view))

	network := officeNetworks[view]
	text += fmt.Sprintf("mail A 192.0.2.25\nwww A %s.255.80\nnas-%s A %[1]s.255.81\nnas-%[2]s TXT %[2]s-of-%s\n", network, view, zone)
	return text + o.oneOf("", "shop CNAME www\n", "shop TXT "+view+"\n", "shop A "+network+".255.82\n")
}
