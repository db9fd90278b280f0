// Package knot reads Knot DNS's knot.conf into a plan.
//
// It implements the grammar, templates and the meaning of the options. It must not depend on nodes
// or on other servers.
package knot

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// defaultStorage is the default directory of zone files and databases.
const defaultStorage = "/var/lib/knot"

// item is a list entry, which starts with a dash, or a whole section without entries.
type item struct {
	at    plan.Location
	id    string
	lines []line

	checked bool
	closed  access.Operation // operations denied to all clients because of its options
	clients *aclClients      // nil: not evaluated yet
	updates []access.Rule    // for these clients only, without names and types; nil: not evaluated yet
}

// has reports whether key is present, even without a value.
func (it *item) has(key string) bool {
	return it != nil && slices.ContainsFunc(it.lines, func(l line) bool { return l.key == key })
}

// all returns the values of key, which may be repeated. An empty value only overrides the template
// and is omitted.
func (it *item) all(key string) (out []string) {
	if it == nil {
		return nil
	}
	for i := range it.lines {
		if it.lines[i].key == key && !isEmpty(it.lines[i].values) {
			out = append(out, it.lines[i].values...)
		}
	}

	if slices.Contains(enumerations, key) {
		for i := range out {
			out[i] = strings.ToLower(out[i])
		}
	}
	return out
}

// enumerations are the keys whose values Knot DNS compares without regard to case.
var enumerations = []string{"action", "catalog-role", "serial-policy", "update-owner", "update-owner-match", "zonefile-load"}

func isEmpty(values []string) bool { return len(values) == 0 || (len(values) == 1 && values[0] == "") }

// last returns the last value of key, or "".
func (it *item) last(key string) string {
	if v := it.all(key); len(v) > 0 {
		return v[len(v)-1]
	}
	return ""
}

// reader builds the plan for one configuration.
type reader struct {
	plan.Options
	plan  *plan.Plan
	items map[string][]*item          // by section
	named map[string]map[string]*item // by section and id
	kind  string                      // current section

	configured map[record.Name]bool        // zones defined in the configuration
	automatic  bool                        // `automatic-acl`
	closed     access.Operation            // operations denied in all zones
	checked    map[string]access.Operation // cache of checkOnce
	rulesByACL map[string][]access.Rule    // by operation and ACL, except for updates
	reported   map[plan.Remark]bool        // remarks added by notImportedOnce
	storage    string                      // directory of the databases
	journaled  map[record.Name]bool        // zones with changes in the journal; nil until loaded
	journalErr error
}

// Read reads a knot.conf and its includes.
func Read(path string, o plan.Options) (*plan.Plan, error) {
	r := &reader{
		Options:    o,
		plan:       plan.New("Knot DNS", o),
		items:      map[string][]*item{},
		named:      map[string]map[string]*item{},
		checked:    map[string]access.Operation{},
		rulesByACL: map[string][]access.Rule{},
		reported:   map[plan.Remark]bool{},
		configured: map[record.Name]bool{},
	}
	text, err := r.Files.Read(path)
	if err == nil {
		err = r.readFile(path, text, 0)
	}
	if err != nil {
		return nil, err
	}
	return r.plan, r.read()
}

// readFile adds the sections and items of a file.
func (r *reader) readFile(path string, text []byte, depth int) error {
	lines, err := parse(path, text)
	if err != nil {
		return err
	}
	for _, l := range lines {
		if err := r.checkLine(&l); err != nil {
			return err
		}

		switch {
		case l.isSection && l.key == "include":
			for _, pattern := range l.values {
				if err := r.Files.Include(l.at, filepath.Dir(path), pattern, depth, r.readFile); err != nil {
					return err
				}
			}
			r.kind = ""
		case l.isSection && l.key == "clear":
			r.clearSections(l.values)
			r.kind = ""
		case l.isSection && l.key == "comment":
			r.kind = ""
		case l.isSection:
			r.kind = l.key
			r.items[l.key] = append(r.items[l.key], &item{at: l.at})
		case r.kind == "":
			return fmt.Errorf("%s: %q is outside any section, such as \"zone:\"", l.at, l.key)
		case l.isItem:
			it := &item{at: l.at}
			if len(l.values) > 0 {
				it.id = l.values[0]
			}
			r.items[r.kind] = append(r.items[r.kind], it)
			if r.named[r.kind] == nil {
				r.named[r.kind] = map[string]*item{}
			}
			r.named[r.kind][it.id] = it
		default:
			all := r.items[r.kind]
			all[len(all)-1].lines = append(all[len(all)-1].lines, l)
		}
	}
	return nil
}

func (r *reader) read() error {
	for _, k := range r.items["key"] {
		if k.id != "" {
			r.plan.AddKey(k.at, k.id, cmp.Or(k.last("algorithm"), "hmac-sha256"), k.last("secret"))
		}
	}

	r.checkGlobalOptions()
	r.storage = defaultStorage
	r.addListeners()
	for _, s := range r.items["server"] {
		if own := s.last("automatic-acl"); own != "" {
			r.automatic = isOn(own)
		}
	}
	for _, it := range r.items["database"] {
		r.storage = cmp.Or(it.last("storage"), r.storage)
	}

	// A catalog skips the members that are configured, including those that follow it in the file.
	for _, z := range r.items["zone"] {
		if apex, err := record.ParseName(z.id); err == nil {
			r.configured[apex.Lower()] = true
		}
	}
	for _, z := range r.items["zone"] {
		if z.id == "" {
			continue
		}
		if err := r.addZone(z); err != nil {
			return err
		}
	}
	return nil
}

// databasePath returns the path of one of Knot's databases.
func (r *reader) databasePath(key, fallback string) string {
	name := cmp.Or(r.named["template"]["default"].last(key), fallback) // before Knot 2.9
	for _, it := range r.items["database"] {
		name = cmp.Or(it.last(key), name)
	}
	return r.Files.Path(r.Files.Path("", r.storage), name)
}
