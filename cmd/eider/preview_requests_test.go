package main

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/zones/history"
)

// The zones of the preview test. Only signedZone is signed, and only otherZone is ever deleted.
const (
	guardedZone = "a.test."
	signedZone  = "b.test."
	otherZone   = "c.test."

	previewFileHeader = "@ 60 SOA ns1.example. hostmaster.example. 1 3600 900 1209600 60\n@ 60 NS ns1.example.\n"
)

var previewZones = []string{guardedZone, signedZone, otherZone}

// request is a command or an HTTP request.
type request struct {
	args  []string
	stdin string

	token, method, path string
	query               url.Values
	body                any // a string, or a value to encode
}

// isLimited reports whether the client may only change its own records.
func (r request) isLimited() bool { return r.token == "k8s" || r.token == "acme" }

type object = map[string]any

func pick[T any](p *previewTest, choices ...T) T { return choices[p.random.IntN(len(choices))] }

// oneIn returns true with a probability of 1/n.
func (p *previewTest) oneIn(n int) bool { return p.random.IntN(n) == 0 }

type randomRecord struct{ name, ttl, rrtype, data string }

func (r randomRecord) words() []string { return []string{r.name, r.ttl, r.rrtype, r.data} }

func (p *previewTest) record(zone string) randomRecord {
	r := randomRecord{name: pick(p, "www.", "www.", "mail.", "dyn.") + zone, ttl: pick(p, "60", "60", "300")}
	r.rrtype = pick(p, "A", "A", "A", "A", "TXT", "TXT", "MX", "CNAME", "POOL")
	switch r.rrtype {
	case "A":
		r.data = "192.0.2." + pick(p, "1", "2", "3")
	case "TXT":
		r.data = pick(p, `"a"`, `"v=spf1 -all"`, `"v=spf1 mx -all"`)
	case "MX":
		r.data = "10 mail." + zone
	case "CNAME":
		r.data = "target.example."
	default:
		r.data = pick(p, "192.0.2.8 192.0.2.9", "192.0.2.1", p.forbiddenPool)
	}
	return r
}

// options returns some of the options with these names.
func (p *previewTest) options(names ...string) url.Values {
	values := map[string][]string{"owner": {"git", "ci"}, "expires": {"2d", "7d"}, "force": {"1", "owner", "guard"}, "confirm": {"1h"}}
	odds := map[string]int{"owner": 3, "expires": 5, "force": 4, "confirm": 25}
	q := url.Values{}
	for _, name := range names {
		if p.oneIn(odds[name]) {
			q.Set(name, pick(p, values[name]...))
		}
	}
	return q
}

// command returns a command with some of the options.
func (p *previewTest) command(options string, args ...string) request {
	q := p.options(strings.Fields(options)...)
	for name := range strings.FieldsSeq(options) {
		if q.Has(name) {
			args = append(args, "--"+name+"="+q.Get(name))
		}
	}
	return request{args: append(args, "--json")}
}

// The options of changes, and of those that can add leased records.
const (
	recordOptions = "owner force confirm"
	addOptions    = recordOptions + " expires"
)

func (p *previewTest) recordCommand(zone string) request {
	r := p.record(zone)
	if zone == guardedZone && p.oneIn(8) {
		return p.command("", "record", pick(p, "add", "remove"), r.name+"@office", "A", "10.0.0.1")
	}
	switch verb := pick(p, "add", "add", "set", "remove", "remove", "ttl", "comment"); verb {
	case "remove":
		return p.command(recordOptions, append([]string{"record", verb, r.name, r.rrtype}, pick(p, nil, []string{r.data})...)...)
	case "ttl":
		return p.command(recordOptions, "record", verb, r.name, r.rrtype, r.ttl)
	case "comment":
		return p.command("", "record", verb, r.name, r.rrtype, pick(p, "old", "new"))
	default:
		return p.command(addOptions, append([]string{"record", verb}, r.words()...)...)
	}
}

// lines returns input lines, which depend on each other.
func (p *previewTest) lines(zone string) request {
	var lines []string
	for range 1 + p.random.IntN(4) {
		r := p.record(zone)
		whole := strings.Join(r.words(), " ")
		set := r.name + " " + r.rrtype
		lines = append(lines, pick(p, "ADD: "+whole, "ADD: "+whole, "SET: "+whole, "REMOVE: "+set, "TTL: "+set+" "+r.ttl))
	}
	if p.oneIn(2) {
		lines = slices.Concat([]string{"BEGIN " + pick(p, "", "force", "owner=git", "owner=ci expires=2d")}, lines, []string{"COMMIT"})
	}
	return request{args: []string{"console", pick(p, "--stop-on-error", "--stop-on-error=false")}, stdin: strings.Join(lines, "\n") + "\n"}
}

func (p *previewTest) zoneCommand(zone string) request {
	switch pick(p, 0, 1, 2, 3, 4, 5, 6) {
	case 0:
		return p.command("force", "zone", "set", zone, "guard="+pick(p, "", "www A", "mail A|CNAME"))
	case 1:
		return p.command("force", "zone", "delete", otherZone)
	case 2:
		return p.command("", "zone", pick(p, "create", "undelete", "undelete"), otherZone)
	case 3:
		return p.command("", "owner", "set", pick(p, "git", "token:k8s"), p.record(zone).name, pick(p, "--force", "--force=false"))
	case 4:
		return p.command("", "owner", "release", "--from", pick(p, "git", "ci", "token:k8s"))
	case 5:
		return p.command("", "check", pick(p, "drain", "undrain"), "192.0.2.8")
	}
	return p.command("", append([]string{"confirm"}, pick(p, nil, []string{"--undo"})...)...)
}

// recentChange returns one of the last changes of users.
func (p *previewTest) recentChange() history.ChangeEntry {
	var changes []history.ChangeEntry
	_, err := p.node.Changes(p.t.Context(), history.Filter{Limit: 6}, func(e history.ChangeEntry) error {
		changes = append(changes, e)
		return nil
	})
	p.must(err)
	return pick(p, changes...)
}

func (p *previewTest) undo(string) request {
	e := p.recentChange()
	change := strconv.FormatUint(e.Change, 10)
	serial := strconv.FormatUint(uint64(e.From), 10)
	if e.Start || e.Deleted || e.Again { // keep the zones, and the signing of signedZone
		return p.zoneCommand(e.Zone)
	}
	switch pick(p, 0, 1, 2) {
	case 0:
		return p.command(recordOptions, "undo", change)
	case 1:
		return p.command(recordOptions, "zone", "rollback", e.Zone, serial)
	}
	return p.httpRequest(http.MethodPost, "/eider/v1/changes/"+change+"/undo", nil)
}

func (p *previewTest) zoneFile(zone string) string {
	text := previewFileHeader
	names := map[string]randomRecord{}
	for range p.random.IntN(6) {
		r := p.record(zone)
		first, seen := names[r.name]
		if !seen {
			names[r.name] = r
			first = r
		}
		r.ttl = first.ttl
		mayShareName := first.rrtype == "A" && (r.rrtype == "A" || r.rrtype == "TXT")
		if !seen || mayShareName {
			text += strings.Join(r.words(), " ") + pick(p, "", "", "", " ; owner=ci") + "\n"
		}
	}

	return text
}

func (p *previewTest) writeZoneFile(zone, text string) string {
	path := filepath.Join(p.dir, zone+"zone")
	p.must(os.WriteFile(path, []byte(text), 0o644))
	return path
}

func (p *previewTest) wholeZone(zone string) request {
	text := p.zoneFile(zone)
	path := p.writeZoneFile(zone, text)
	switch pick(p, 0, 1, 2, 3, 4) {
	case 0:
		return p.command(recordOptions, "zone", "load", path)
	case 1:
		return p.command("force", "zone", "load", "--with-owners", path)
	case 2:
		return p.command(recordOptions, "zone", "replace", zone, path)
	case 3:
		paths := []string{path}
		if second := pick(p, previewZones...); second != zone {
			paths = append(paths, p.writeZoneFile(second, p.zoneFile(second)))
		}
		return p.command(recordOptions, append([]string{"zone", "sync"}, paths...)...)
	}
	r := p.httpRequest(http.MethodPost, "/eider/v1/zones/"+zone+"/import", text)
	r.query.Set("mode", pick(p, "replace", "merge"))
	return r
}

// httpRequest returns a request of an operator, a token or a limited writer.
func (p *previewTest) httpRequest(method, path string, body any) request {
	r := request{token: pick(p, "", "", "admin", "k8s", "acme"), method: method, path: path, body: body}
	if r.isLimited() {
		r.query = p.options("expires")
	} else {
		r.query = p.options(strings.Fields(addOptions)...)
	}
	return r
}

func (p *previewTest) changes(zone string) request {
	var ops []object
	for range 1 + p.random.IntN(3) {
		r := p.record(pick(p, zone, zone, zone, otherZone))
		do := pick(p, "add", "add", "replace", "remove", "delete", "comment", "disable", "enable")
		op := object{"do": do, "name": r.name, "type": r.rrtype}
		switch do {
		case "add", "replace":
			op["ttl"], _ = strconv.Atoi(r.ttl)
			op["records"] = []string{r.data}
		case "comment":
			op["comments"] = []string{pick(p, "old", "new")}
		case "remove", "disable", "enable":
			op["records"] = []string{r.data}
		}
		ops = append(ops, op)
	}
	return p.httpRequest(http.MethodPost, "/eider/v1/changes", object{"ops": ops})
}

func (p *previewTest) powerDNS(zone string) request {
	var sets []object
	for range 1 + p.random.IntN(2) {
		r := p.record(zone)
		ttl, _ := strconv.Atoi(r.ttl)
		sets = append(sets, object{
			"changetype": pick(p, "REPLACE", "REPLACE", "EXTEND", "PRUNE", "DELETE"), "name": r.name, "type": r.rrtype, "ttl": ttl,
			"records": []object{{"content": r.data, "disabled": p.oneIn(5)}},
		})
	}
	r := p.httpRequest(http.MethodPatch, "/api/v1/servers/localhost/zones/"+zone, object{"rrsets": sets})
	if r.token == "" {
		r.token = "admin"
	}
	return r
}

// nextRequest returns a random request, and the name of its kind.
func (p *previewTest) nextRequest() (request, string) {
	kinds := map[string]func(zone string) request{
		"record": p.recordCommand, "lines": p.lines, "zone": p.zoneCommand, "undo": p.undo,
		"file": p.wholeZone, "changes": p.changes, "powerdns": p.powerDNS,
	}
	kind := pick(p, "record", "record", "lines", "zone", "undo", "file", "file", "changes", "changes", "powerdns")
	return kinds[kind](pick(p, previewZones...)), kind
}

func (r request) String() string {
	if r.args != nil {
		return fmt.Sprintf("eider %s\n%s", strings.Join(r.args, " "), r.stdin)
	}
	return fmt.Sprintf("%s %s?%s as %q: %v", r.method, r.path, r.query.Encode(), r.token, r.body)
}
