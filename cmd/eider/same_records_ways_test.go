package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A way is an interface through which records enter a cluster.
type way struct {
	name   string
	send   func(*delivery) reply
	remove func(d *delivery, records []string) reply
	traits trait
}

// A trait is a set of properties of a way.
type trait uint

const (
	allOrNothing   trait = 1 << iota // it applies all records or none
	wholeZone                        // it sends all records of a zone
	newZone                          // it creates the zone
	secondaryZone                    // the zone follows a primary, and refuses removals
	dnsMessages                      // it uses DNS, which lacks POOL, ALIAS, views and warnings
	noViews                          // its names cannot have a view
	jsonResults                      // its response has a jsonResult
	withOwner                        // it has the option owner
	withLease                        // it has the option expires
	manyZones                        // one request can have several zones
	overEntry                        // it accepts more than record.MaxEntry
	overSignatures                   // it accepts more than signer.MaxSignatures
	overChange                       // it accepts more than record.MaxChange

	anySize      = allOrNothing | overEntry | overSignatures | overChange
	oneChange    = allOrNothing | overEntry | jsonResults | withOwner | withLease
	zoneFile     = anySize | wholeZone | jsonResults | withOwner
	zoneTransfer = anySize | wholeZone | newZone | dnsMessages
)

var ways = []way{
	{"lines", sendLines, removeByLines, overEntry | overSignatures | manyZones},
	{"transaction", sendTransaction, removeByLines, oneChange | manyZones},
	{"arguments", sendArguments, removeByArguments, jsonResults | withOwner | withLease},
	{"add file", sendRecordFile, removeByArguments, oneChange | manyZones},
	{"load", sendFiles("zone", "load"), removeByLines, zoneFile | manyZones},
	{"load new", sendFiles("zone", "load"), removeByLines, zoneFile | manyZones | newZone},
	{"replace", sendReplacement, removeByLines, zoneFile},
	{"edit", sendEdit, removeByLines, zoneFile},
	{"sync", sendFiles("zone", "sync", "--yes"), removeByLines, zoneFile | manyZones},
	{"sync new", sendFiles("zone", "sync", "--yes"), removeByLines, zoneFile | manyZones | newZone},
	{"node -z", sendAtStart, removeByLines, anySize | wholeZone | manyZones | newZone},
	{"API", sendChanges, removeByChanges, oneChange | overSignatures | manyZones},
	{"import", sendImport("replace"), removeByLines, zoneFile},
	{"import new", sendImport("create"), removeByLines, zoneFile | newZone},
	{"merge", sendImport("merge"), removeByLines, oneChange | anySize},
	{"PowerDNS", sendPatch, removeByPatch, allOrNothing | overEntry | overSignatures | noViews},
	{"PowerDNS new", sendPowerDNSZone, removeByLines, allOrNothing | overEntry | wholeZone | newZone | noViews},
	{"UPDATE", sendUpdate, removeByUpdate, allOrNothing | dnsMessages},
	{"load from primary", sendFromPrimary, removeByUpdate, zoneTransfer | jsonResults},
	{"AXFR", sendAXFR, nil, zoneTransfer | secondaryZone},
	{"IXFR", sendIXFR, nil, zoneTransfer | secondaryZone},
}

func (w way) has(t trait) bool { return w.traits&t == t }

func (w way) canExpress(c content) bool {
	text := c.existing + "\n" + strings.Join(c.records, "\n")
	hasView := strings.Contains(text, "@")
	hasLocalType := strings.Contains(text, " POOL ") || strings.Contains(text, " ALIAS ")
	switch {
	case c.owner != "":
		return w.has(withOwner)
	case c.lease != "":
		return w.has(withLease)
	case (c.isReplaced || c.existingOptions != "") && w.has(newZone):
		return false
	case w.has(dnsMessages):
		return !hasView && !hasLocalType
	}
	return !hasView || !w.has(noViews)
}

// baseSerial is the serial of a zone before a delivery.
const baseSerial = 7

// zoneText returns a zone file with the base records and further ones.
func zoneText(zone string, serial int, records []string) string {
	soa := fmt.Sprintf("ZONE 3600 SOA ns1.ZONE hostmaster.ZONE %d 3600 900 1209600 300", serial)
	return recordsText(zone, slices.Concat([]string{soa}, baseRecords, records))
}

func recordsText(zone string, records []string) string {
	return strings.ReplaceAll(strings.Join(records, "\n"), "ZONE", zone) + "\n"
}

// fileText returns the file to send for a zone.
func (d *delivery) fileText(zone string) string {
	const commentLength = 1 << 10
	comments := strings.Repeat(strings.Repeat(";", commentLength)+"\n", d.form.commentBytes/commentLength)
	if d.way.has(wholeZone) {
		return zoneText(zone, baseSerial+100, d.records()) + comments
	}
	return recordsText(zone, d.records()) + comments
}

// writeFiles writes a file for each zone, and returns the paths.
func (d *delivery) writeFiles(text func(zone string) string) (paths []string) {
	dir := d.t.TempDir()
	for _, zone := range d.zones {
		path := filepath.Join(dir, zone+"zone")
		require.NoError(d.t, os.WriteFile(path, []byte(text(zone)), 0o600))
		paths = append(paths, path)
	}
	return paths
}

// inAllZones returns a copy of the records for each zone.
func (d *delivery) inAllZones(records []string) (all []string) {
	for _, zone := range d.zones {
		for _, line := range records {
			all = append(all, strings.ReplaceAll(line, "ZONE", zone))
		}
	}
	return all
}

// ownerOption returns the owner as an option with a prefix, such as "--", or nothing.
func (d *delivery) ownerOption(prefix string) []string {
	if owner := d.contents[0].owner; owner != "" {
		return []string{prefix + "owner=" + owner}
	}
	return nil
}

// options is like ownerOption, and adds the lease.
func (d *delivery) options(prefix string) []string {
	if lease := d.contents[0].lease; lease != "" {
		return append(d.ownerOption(prefix), prefix+"expires="+lease)
	}
	return d.ownerOption(prefix)
}

// command runs a command with the options of the content.
func (d *delivery) command(stdin string, args ...string) reply {
	return d.node.run(d.t, stdin, slices.Concat(args, d.options("--"), []string{"--json"})...)
}

func inputLines(verb string, records []string) string {
	return verb + ": " + strings.Join(records, "\n"+verb+": ") + "\n"
}

func transaction(verb, options string, records []string) string {
	return "BEGIN " + options + "\n" + inputLines(verb, records) + "COMMIT\n"
}

func sendLines(d *delivery) reply {
	return d.node.run(d.t, inputLines("ADD", d.inAllZones(d.records())), "console", "--json")
}

func sendTransaction(d *delivery) reply {
	return d.node.run(d.t, transaction("ADD", strings.Join(d.options(""), " "), d.inAllZones(d.records())), "console", "--json")
}

func removeByLines(d *delivery, records []string) reply {
	return d.node.run(d.t, transaction("REMOVE", strings.Join(d.ownerOption(""), " "), records), "console")
}

// runForEach runs a record command for each record, until one is refused.
func (d *delivery) runForEach(verb string, flags, records []string) (all reply) {
	for _, line := range records {
		r := d.node.run(d.t, "", slices.Concat([]string{"record", verb, "--json"}, flags, strings.SplitN(line, " ", 4))...)
		if r.isRefused {
			return r
		}
		all.warnings = append(all.warnings, r.warnings...)
		all.results = append(all.results, r.results...)
	}
	return all
}

func sendArguments(d *delivery) reply {
	return d.runForEach("add", d.options("--"), d.inAllZones(d.records()))
}

func removeByArguments(d *delivery, records []string) reply {
	return d.runForEach("remove", d.ownerOption("--"), records)
}

func sendRecordFile(d *delivery) reply {
	return d.command(strings.Join(d.inAllZones(d.records()), "\n")+"\n", "record", "add", "--file", "-")
}

func sendFiles(command ...string) func(*delivery) reply {
	return func(d *delivery) reply { return d.command("", slices.Concat(command, d.writeFiles(d.fileText))...) }
}

func sendReplacement(d *delivery) reply {
	return d.command("", "zone", "replace", d.zones[0], d.writeFiles(d.fileText)[0])
}

func sendEdit(d *delivery) reply {
	return d.command(d.fileText(d.zones[0]), "zone", "edit", "--yes", d.zones[0])
}

var loggedWarning = regexp.MustCompile(`WARN.*zone file.*`)

// sendAtStart restarts the node with -z, and reads the result from its log.
func sendAtStart(d *delivery) (r reply) {
	d.node.stop()
	d.node.start(d.t, "-z", filepath.Dir(d.writeFiles(d.fileText)[0]))

	testenv.Until(d.t, "the node has read the files", func() bool {
		log, err := os.ReadFile(d.node.logFile)
		require.NoError(d.t, err)
		r.text = string(log)
		return strings.Count(r.text, "zone loaded")+strings.Count(r.text, "zone file skipped") >= len(d.zones)
	})
	r.isRefused = strings.Contains(r.text, "zone file skipped")
	r.warnings = loggedWarning.FindAllString(r.text, -1)
	return r
}

func (d *delivery) requestJSON(method, path string, body object) reply {
	text, err := json.Marshal(body)
	require.NoError(d.t, err)
	return d.node.request(d.t, method, path, string(text))
}

// rrsetObject returns the name, TTL and type of a record as both APIs expect them, and its data.
func rrsetObject(line string) (rrset object, data string) {
	fields := strings.SplitN(line, " ", 4)
	return object{"name": fields[0], "ttl": json.Number(fields[1]), "type": fields[2]}, fields[3]
}

// viewRecord matches the name and the rest of a record of a view, for which the API has the type VIEW.
var viewRecord = regexp.MustCompile(`^(\S+)@(.*)`)

func (d *delivery) postChanges(verb string, options, records []string) reply {
	var ops []object
	for _, line := range records {
		op, data := rrsetObject(viewRecord.ReplaceAllString(line, "$1 0 VIEW $2"))
		op["do"] = verb
		op["records"] = []string{data}
		ops = append(ops, op)
	}
	return d.requestJSON(http.MethodPost, "/eider/v1/changes?"+strings.Join(options, "&"), object{"ops": ops})
}

func sendChanges(d *delivery) reply {
	return d.postChanges("add", d.options(""), d.inAllZones(d.records()))
}

func removeByChanges(d *delivery, records []string) reply {
	return d.postChanges("remove", d.ownerOption(""), records)
}

func sendImport(mode string) func(*delivery) reply {
	return func(d *delivery) reply {
		path := "/eider/v1/zones/" + d.zones[0] + "/import?mode=" + mode + strings.Join(d.options("&"), "")
		return d.node.request(d.t, http.MethodPost, path, d.fileText(d.zones[0]))
	}
}

const powerDNSZones = "/api/v1/servers/localhost/zones"

func (d *delivery) patchZone(changeType string, records []string) reply {
	var rrsets []object
	for _, line := range records {
		rrset, data := rrsetObject(line)
		rrset["changetype"] = changeType
		rrset["records"] = []object{{"content": data}}
		rrsets = append(rrsets, rrset)
	}
	return d.requestJSON(http.MethodPatch, powerDNSZones+"/"+d.zones[0], object{"rrsets": rrsets})
}

func sendPatch(d *delivery) reply { return d.patchZone("EXTEND", d.inAllZones(d.records())) }

func removeByPatch(d *delivery, records []string) reply { return d.patchZone("PRUNE", records) }

func sendPowerDNSZone(d *delivery) reply {
	return d.requestJSON(http.MethodPost, powerDNSZones, object{"name": d.zones[0], "kind": "Native", "zone": d.fileText(d.zones[0])})
}

// parseRecords uses a parser that is independent of Eider's.
func (d *delivery) parseRecords(text string) (records []dns.RR) {
	parser := dns.NewZoneParser(strings.NewReader(text), "", "")
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		records = append(records, rr)
	}
	require.NoError(d.t, parser.Err())
	return records
}

func (d *delivery) update(operation func(*dns.Msg, []dns.RR), records []string) reply {
	message := new(dns.Msg).SetUpdate(d.zones[0])
	operation(message, d.parseRecords(recordsText(d.zones[0], records)))
	tcp := dns.Client{Net: "tcp", Timeout: eidertest.Patience}
	response, _, err := tcp.Exchange(message.SetEdns0(dns.DefaultMsgSize, false), d.node.Query)
	require.NoError(d.t, err)
	return reply{text: response.String(), isRefused: response.Rcode != dns.RcodeSuccess}
}

func sendUpdate(d *delivery) reply { return d.update((*dns.Msg).Insert, d.records()) }

func removeByUpdate(d *delivery, records []string) reply { return d.update((*dns.Msg).Remove, records) }

// publish puts a version of the zone on the primary.
func (d *delivery) publish(serial int, records []string) {
	d.node.primaryZones.Store(d.zones[0], d.parseRecords(zoneText(d.zones[0], serial, records)))
}

func sendFromPrimary(d *delivery) reply {
	d.publish(baseSerial, d.records())
	return d.command("", "zone", "load", d.zones[0], "--from-primary", d.node.primary)
}

func (d *delivery) createSecondary(records []string) reply {
	d.publish(baseSerial, records)
	args := []string{"zone", "create", d.zones[0], "primaries=" + d.node.primary}
	if d.form.isSigned {
		args = append(args, "dnssec=on")
	}
	d.node.mustRun(d.t, "", args...)
	return d.awaitTransfer(baseSerial)
}

// awaitTransfer waits until the secondary zone has a serial of the primary. A transfer can time out
// on a busy host, and is then repeated.
func (d *delivery) awaitTransfer(serial uint32) (r reply) {
	err := eidertest.Until("the zone is transferred", func() bool {
		detail, err := d.node.zoneDetail(d.t, d.zones[0])
		require.NoError(d.t, err)
		r.text = detail.Secondary.Error
		if d.form.isSigned { // the zone has its own serial
			return detail.Secondary.Serial != nil && *detail.Secondary.Serial == serial
		}
		return detail.Serial == serial
	})
	r.isRefused = err != nil
	return r
}

func sendAXFR(d *delivery) reply { return d.createSecondary(d.records()) }

func sendIXFR(d *delivery) reply {
	d.createSecondary(nil)
	d.publish(baseSerial+1, d.records())
	d.node.mustRun(d.t, "", "zone", "refresh", d.zones[0])
	return d.awaitTransfer(baseSerial + 1)
}
