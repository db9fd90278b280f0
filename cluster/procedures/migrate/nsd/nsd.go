// Package nsd reads nsd.conf and NSD's list of added zones into a plan.
//
// It implements the grammar, patterns and the meaning of the attributes. It must not depend on
// nodes or on other servers.
package nsd

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
)

// defaultPaths are the defaults of zonesdir and zonelistfile.
type defaultPaths struct{ zones, list string }

// The defaults on most systems, and on the BSDs by directory of nsd.conf.
var (
	commonDefaults = defaultPaths{"/etc/nsd", "/var/lib/nsd/zone.list"}
	bsdDefaults    = map[string]defaultPaths{
		"/var/nsd/etc":       {"/var/nsd/zones", "/var/nsd/db/zone.list"}, // OpenBSD
		"/usr/local/etc/nsd": {"/usr/local/etc/nsd", "/var/db/nsd/zone.list"},
		"/usr/pkg/etc/nsd":   {"/usr/pkg/etc/nsd", "/var/db/nsd/zone.list"},
	}
)

// defaultsFor returns the defaults of the system that has nsd.conf at path.
func defaultsFor(path string) defaultPaths {
	for dir, f := range bsdDefaults {
		if strings.HasSuffix(filepath.Dir(path), dir) {
			return f
		}
	}
	return commonDefaults
}

// section is a clause such as "server:" or "zone:".
type section struct {
	at    plan.Location
	kind  string
	attrs []attribute
}

// value returns the value of an attribute, or "".
func (s *section) value(name string) string {
	text, _ := s.lookup(name)
	return text
}

// lookup returns the value of an attribute and whether it is present. Of a repeated one, NSD uses the last.
func (s *section) lookup(name string) (value string, ok bool) {
	for i := range slices.Backward(s.attrs) {
		if s.attrs[i].name == name {
			return s.attrs[i].value(0), true
		}
	}
	return "", false
}

// reader builds the plan for one configuration.
type reader struct {
	plan.Options
	plan         *plan.Plan
	sections     []section
	patterns     map[string]*section
	tls          map[string]string        // auth-domain-name by tls-auth name
	dir          string                   // zonesdir
	budget       int                      // remaining number of attributes for the current zone
	rules        map[string][]access.Rule // cache, by the text of the attributes
	byPatterns   map[string]*attributes   // attributes of zones, by their patterns
	rulesByLines map[linesKey][]access.Rule
	closed       access.Operation // operations denied to all clients in all zones
}

// Read reads an nsd.conf and its includes.
func Read(path string, o plan.Options) (*plan.Plan, error) {
	r := &reader{
		Options:      o,
		plan:         plan.New("NSD", o),
		patterns:     map[string]*section{},
		tls:          map[string]string{},
		rules:        map[string][]access.Rule{},
		byPatterns:   map[string]*attributes{},
		rulesByLines: map[linesKey][]access.Rule{},
	}
	text, err := r.Files.Read(path)
	if err == nil {
		err = r.readFile(path, text, 0)
	}
	if err != nil {
		return nil, err
	}
	return r.plan, r.read(defaultsFor(path))
}

// sectionNames are the attributes that start a section.
var sectionNames = []string{"server", "remote-control", "key", "pattern", "zone", "tls-auth", "verify", "dnstap"}

// readFile adds the attributes of a file. An included file may continue the current section.
func (r *reader) readFile(path string, text []byte, depth int) error {
	all, err := parse(path, text)
	if err != nil {
		return err
	}
	for _, a := range all {
		if err := a.checkValueCount(); err != nil {
			return err
		}
		switch {
		case a.name == "include":
			if err := r.include(&a, depth); err != nil {
				return err
			}
		case slices.Contains(sectionNames, a.name) && len(a.values) > 0: // its attributes would join the previous section
			return fmt.Errorf("%s: unexpected %q after \"%s:\"; delete it if it is stray text", a.at, plan.Truncate(a.values[0]), a.name)
		case slices.Contains(sectionNames, a.name):
			r.sections = append(r.sections, section{at: a.at, kind: a.name})
		case len(r.sections) == 0:
			return fmt.Errorf("%s: \"%s:\" is outside any section, such as \"server:\" or \"zone:\"", a.at, a.name)
		default:
			last := &r.sections[len(r.sections)-1]
			last.attrs = append(last.attrs, a)
		}
	}
	return nil
}

// include adds the attributes of the files that an include names.
func (r *reader) include(a *attribute, depth int) error {
	patterns, err := a.includePatterns()
	if err != nil {
		return err
	}

	for _, pattern := range patterns {
		if err := r.Files.Include(a.at, filepath.Dir(a.at.File), pattern, depth, r.readFile); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) read(dirs defaultPaths) error {
	for i := range r.sections {
		s := &r.sections[i]
		switch s.kind {
		case "server":
			if dir, ok := s.lookup("zonesdir"); ok {
				dirs.zones = cmp.Or(dir, "/") // the working directory of services
			}
			dirs.list = cmp.Or(s.value("zonelistfile"), dirs.list)
			r.closed |= r.checkOptions(s.attrs, serverOptions, "server")
		case "key":
			r.plan.AddKey(s.at, s.value("name"), cmp.Or(s.value("algorithm"), "hmac-sha256"), s.value("secret"))
		case "pattern":
			r.patterns[s.value("name")] = s
		case "tls-auth":
			r.tls[s.value("name")] = s.value("auth-domain-name")
			if s.value("client-cert") != "" {
				r.plan.NotImported(s.at, "a TSIG key instead of the certificate",
					"tls-auth %q has a client certificate; nodes do not present one to primaries", s.value("name"))
			}
		case "zone":
		default:
			r.closed |= r.plan.CheckOption(s.at, sectionOptions, s.kind, "the configuration")
		}
	}
	r.dir = r.Files.Path("", dirs.zones)
	r.addListeners()
	for i := range r.sections {
		if s := &r.sections[i]; s.kind == "zone" {
			if err := r.addZone(s.at, s.value("name"), s.attrs); err != nil {
				return err
			}
		}
	}
	return r.addZoneList(r.Files.Path(r.dir, dirs.list))
}

// addZoneList adds the zones created by `nsd-control addzone`. Each line is "add ZONE PATTERN".
func (r *reader) addZoneList(path string) error {
	text, err := r.Files.Read(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot read the zone list: %w", err)
	}
	scan := bufio.NewScanner(bytes.NewReader(text))
	for line := 1; scan.Scan(); line++ {
		words := strings.Fields(scan.Text())
		if len(words) < 3 || words[0] != "add" {
			continue // comment or deleted zone
		}
		at := plan.Location{File: path, Line: line}
		if err := r.addZone(at, words[1], []attribute{{at: at, name: "include-pattern", values: words[2:3]}}); err != nil {
			return err
		}
	}
	return scan.Err()
}
