// Package powerdns reads a PowerDNS Authoritative Server into a plan: from pdns.conf and its SQLite
// database or BIND backend, or from the HTTP API for any backend.
//
// It converts settings, zone metadata and records. It must not depend on nodes.
package powerdns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/bind"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// setting is a line of pdns.conf.
type setting struct {
	at      plan.Location
	value   string
	fromAPI bool // reported by the API, which includes defaults
}

// reader builds the plan for one server.
type reader struct {
	plan.Options
	plan            *plan.Plan
	settings        map[string]setting            // by name as of PowerDNS 4.5
	queryRules      map[record.Name][]access.Rule // of an Eider node, by apex in lower case
	knowsDefaults   bool                          // missing settings have their default values
	spool           *spool
	bindExtras      map[record.Name]*zoneExtras // from bind-dnssec-db
	closed          access.Operation            // operations denied to all clients in all zones
	rulesByMetadata map[string][]access.Rule    // by operation and metadata
	start           int64                       // offset of the current zone in the spool
}

// renamedSettings maps names from before PowerDNS 4.5 to the current ones.
var renamedSettings = map[string]string{
	"master":               "primary",
	"slave":                "secondary",
	"slave-cycle-interval": "xfr-cycle-interval",
	"slave-renotify":       "secondary-do-renotify",
	"superslave":           "autosecondary",
	"supermaster":          "autosecondary",
}

// Read reads a pdns.conf, a SQLite database, or the HTTP API if path is a URL.
func Read(path string, o plan.Options) (*plan.Plan, error) {
	r := &reader{Options: o, plan: plan.New("PowerDNS", o), settings: map[string]setting{}}
	var err error
	if r.spool, err = newSpool(); err != nil {
		return nil, err
	}
	defer r.addDefaults() // the settings are complete only after a request to the API

	ctx := context.Background()
	switch {
	case IsURL(path):
		return r.plan, r.readAPI(ctx, path, o.APIKey)
	case IsDatabase(path):
		r.settings["allow-axfr-ips"] = setting{}
		r.plan.Difference(plan.Location{File: path}, "import pdns.conf instead of the database",
			"the database lacks the global settings for transfers and updates; only transfers that zone metadata permits are allowed")
		return r.plan, r.readDatabase(ctx, path, false, true)
	}
	r.knowsDefaults = true
	text, err := r.Files.Read(path)
	if err == nil {
		err = r.readConfig(path, text, 0)
	}
	if err != nil {
		return nil, err
	}
	r.checkSettings(false)
	r.addListeners()
	return r.plan, r.readBackends(ctx, path)
}

// readConfig reads the settings of a file and of its include-dir.
func (r *reader) readConfig(path string, text []byte, depth int) error {
	n := 0
	first := 1
	pending := ""
	for line := range strings.SplitSeq(string(text), "\n") {
		n++
		line = pending + strings.TrimRight(line, " \t\r")
		if more, ok := strings.CutSuffix(line, "\\"); ok { // continuation line
			pending = more
			continue
		}

		at := plan.Location{File: path, Line: first}
		first = n + 1
		pending = ""
		if err := r.readSetting(at, line); err != nil {
			return err
		}
	}

	if dir := r.settings["include-dir"]; dir.value != "" && depth == 0 {
		return r.Files.Include(dir.at, filepath.Dir(path), filepath.Join(dir.value, "*.conf"), depth, r.readConfig)
	}
	return nil
}

// readSetting stores the setting in a complete line, if there is one. NAME+=VALUE appends to a list.
func (r *reader) readSetting(at plan.Location, line string) error {
	if i := commentStart(line); i >= 0 {
		line = line[:i]
	}
	line = strings.TrimSpace(line)
	if line == "" {
		return nil
	}

	name, value, hasValue := strings.Cut(line, "=")
	appends := strings.HasSuffix(name, "+")
	name = strings.TrimSpace(strings.TrimSuffix(name, "+"))
	value = strings.TrimSpace(value)
	if !hasValue {
		value = "yes"
	}

	if err := plan.CheckName(at, name); err != nil {
		return err
	}

	name = cmp.Or(renamedSettings[name], name)
	if old := r.settings[name].value; appends && old != "" {
		value = old + "," + value
	}
	r.settings[name] = setting{at: at, value: value}
	return nil
}

// commentStart returns the offset of the comment in a line, or -1. A # inside a word starts none.
func commentStart(line string) int {
	for i := range len(line) {
		startsWord := i == 0 || line[i-1] == ' ' || line[i-1] == '\t'
		if line[i] == '#' && startsWord {
			return i
		}
	}
	return -1
}

// isOn reports whether a setting is meant to be on. PowerDNS itself treats `false` and `0` as on.
func (r *reader) isOn(name string) bool {
	switch strings.ToLower(r.settings[name].value) {
	case "", "no", "off", "false", "0":
		return false
	}
	return true
}

// mayServe reports whether PowerDNS may serve records that require one of the settings, which are
// off by default. Without pdns.conf, it assumes so.
func (r *reader) mayServe(settings ...string) bool {
	return !r.knowsDefaults || slices.ContainsFunc(settings, r.isOn)
}

// isRestrictionOn reports whether a restrictive setting is on, as PowerDNS interprets it.
func (r *reader) isRestrictionOn(name string) bool {
	s, present := r.settings[name]
	return present && s.value != "no" && s.value != "off"
}

// list returns the values of a setting.
func (r *reader) list(name string) []string { return fields(r.settings[name].value) }

// listOr returns the values of a setting, or the defaults if it is missing.
func (r *reader) listOr(name string, defaults ...string) []string {
	if _, present := r.settings[name]; !present {
		return defaults
	}
	return r.list(name)
}

func fields(s string) []string {
	return strings.FieldsFunc(s, func(c rune) bool { return strings.ContainsRune(", ;\t", c) })
}

// readBackends reads the backends listed in `launch`.
func (r *reader) readBackends(ctx context.Context, path string) error {
	launch := r.list("launch")
	if len(launch) == 0 {
		return fmt.Errorf("%s: `launch` lists no backend", path)
	}

	if r.isOn("chroot") { // databases and zone files are inside the chroot
		r.Files.Root = r.Files.Path("", r.settings["chroot"].value)
	}
	if others := slices.DeleteFunc(slices.Clone(launch), isGeoIP); len(others) > 0 {
		r.reportGeoIP()
		launch = others
	}

	for _, name := range launch {
		why := r.needsAPI(name)
		if why == "" {
			continue
		}
		if !r.isOn("api") && !r.isOn("webserver") {
			return fmt.Errorf("%s: backend %s %s, so it can only be read through the HTTP API; "+
				"set `api=yes`, `webserver=yes` and `api-key`, then import again",
				path, name, why)
		}

		host := cmp.Or(r.settings["webserver-address"].value, "127.0.0.1")
		port := cmp.Or(r.settings["webserver-port"].value, "8081")
		// The API covers all backends.
		return r.readAPI(ctx, "http://"+net.JoinHostPort(host, port), cmp.Or(r.APIKey, r.settings["api-key"].value))
	}

	for _, name := range launch {
		var err error
		if prefix := settingPrefix(name); prefix == "bind-" {
			err = r.readBIND(ctx, r.Files.Path("", r.settings["bind-config"].value), r.settings["bind-dnssec-db"].value)
		} else {
			db := r.settings[prefix+"database"].value
			if db == "" {
				return fmt.Errorf("%s: %sdatabase is missing", path, prefix)
			}
			err = r.readDatabase(ctx, r.Files.Path("", db), false, r.isOn(prefix+"dnssec"))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// settingPrefix returns the prefix of a backend's settings: KIND- or KIND-INSTANCE-.
func settingPrefix(launched string) string { return strings.ReplaceAll(launched, ":", "-") + "-" }

// needsAPI returns the reason why a backend can only be read through the API, or "".
func (r *reader) needsAPI(launched string) string {
	switch kind, _, _ := strings.Cut(launched, ":"); kind {
	case "gsqlite3":
		for name := range r.settings {
			if strings.HasPrefix(name, settingPrefix(launched)) && strings.HasSuffix(name, "-query") {
				return "has custom queries (`" + name + "`)"
			}
		}
		return ""
	case "bind":
		if r.isOn("bind-hybrid") {
			return "stores its metadata in another backend (`bind-hybrid`)"
		}
		return ""
	}
	return "has no built-in reader"
}

// fileTTL is the default TTL in zone files of the BIND backend, in seconds.
const fileTTL = 3600

// readBIND reads the zones of a named.conf, and their keys and metadata from the optional database.
func (r *reader) readBIND(ctx context.Context, path, db string) error {
	if db != "" {
		if err := r.readDatabase(ctx, r.Files.Path("", db), true, true); err != nil {
			return err
		}
	}

	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	o := r.Options
	o.ZonesOnly = true
	p, err := bind.Read(path, o)
	if err != nil {
		return err
	}
	r.plan.Remarks = append(r.plan.Remarks, p.Remarks...)

	var all []error
	for _, z := range p.Zones {
		z.LastTTL = fileTTL
		d := domain{at: z.At, name: z.Apex.String(), kind: "MASTER", fromFile: true}
		if z.Secondary() {
			d.kind = "SLAVE"
		}
		if b := r.bindExtras[z.Apex.Lower()]; b != nil {
			d.meta = b.meta
			d.keys = b.keys
		}
		if z.File != "" {
			d.soaEdit = r.soaEdit(&d)
			z.Text = nil // BIND's tools do not support the records of PowerDNS
			r.convertFile(&d, &z)
		}
		all = append(all, r.addZone(&d, &z))
	}
	return errors.Join(append(all, r.spool.flush())...)
}
