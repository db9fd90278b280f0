// Package bind reads the configuration of named, the server of BIND, for an import into Eider. The
// result is a [plan.Plan]: the zones, TSIG keys and access rules to create, and *remarks*, which
// show the operator what is not imported or behaves differently.
//
// The package implements the grammar, defaults and inheritance of the statements in named.conf, and
// runs BIND's tools for files in binary formats. It must not depend on nodes or on other servers.
package bind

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

// scope holds the statements of an options, view or zone block, and inherits from its parent.
type scope struct {
	statements map[string]*statement // by name
	parent     *scope
}

func newScope(block []statement, parent *scope) *scope {
	s := &scope{statements: make(map[string]*statement, len(block)), parent: parent}
	for i := range block {
		s.statements[block[i].name()] = &block[i]
	}
	return s
}

// find returns the innermost statement with one of the names, or nil.
func (s *scope) find(names ...string) *statement {
	for ; s != nil; s = s.parent {
		for _, name := range names {
			if st := s.statements[name]; st != nil {
				return st
			}
		}
	}
	return nil
}

// value returns the first argument of the statement that [scope.find] returns, in lower case, or "".
func (s *scope) value(names ...string) string {
	if st := s.find(names...); st != nil {
		return strings.ToLower(st.text(1))
	}
	return ""
}

// reader builds the plan for a configuration without views, or for one view. The plans of several
// views are merged afterwards ([reader.readAllViews]).
type reader struct {
	plan.Options
	plan *plan.Plan
	dir  string // base of relative paths

	global       *scope // the options statement
	acls         map[string]*statement
	lists        map[string]*statement // primaries and remote-servers statements
	tls          map[string][]statement
	policies     map[string][]statement // dnssec-policy statements
	templates    map[string]*statement  // zone templates
	peers        []peer                 // server statements with a key
	peerSources  string                 // the source addresses in all server statements ([transferSources])
	rules        map[any]cachedRules    // converted lists, by a [ruleKey] or by their text ([reader.cached])
	catalogZones map[record.Name]statement
	refusedKeys  map[record.Name]bool // keys that grant no access, in lower case

	destinationViews []destinationClientView // earlier views with match-destinations; empty unless merged is set

	viewClients clientFilter     // clients that reach the zones
	viewAt      plan.Location    // location of the view
	closed      access.Operation // operations denied in all zones
	budget      int              // number of elements to which the current list may still expand
	merged      bool             // the plan will be merged with those of other views
	byCountry   bool             // views may match clients by country
}

// defaultDir is the default working directory of named.
const defaultDir = "/var/cache/bind"

// Read reads a named.conf and its includes.
func Read(path string, o plan.Options) (*plan.Plan, error) {
	r := newReader(o)
	text, err := r.Files.Read(path)
	if err != nil {
		return nil, err
	}
	all, err := r.parse(path, text, 0, false)
	if err != nil {
		return nil, err
	}
	return r.plan, r.read(all)
}

func newReader(o plan.Options) *reader {
	return &reader{
		Options:      o,
		plan:         plan.New("BIND", o),
		acls:         map[string]*statement{},
		lists:        map[string]*statement{},
		tls:          map[string][]statement{},
		policies:     map[string][]statement{},
		templates:    map[string]*statement{},
		rules:        map[any]cachedRules{},
		catalogZones: map[record.Name]statement{},
		refusedKeys:  map[record.Name]bool{},
	}
}

// parse parses a file and the files that it includes. Their paths are relative to the directory
// option, as in named. Until that option has been read, they are relative to the including file.
// isInBlock is set for a file that is included inside a block.
func (r *reader) parse(path string, text []byte, depth int, isInBlock bool) ([]statement, error) {
	p := parser{file: path, text: text, isInBlock: isInBlock, ignored: r.Ignore, onTopLevel: func(s *statement) {
		if s.name() == "options" {
			if dir := newScope(s.block(), nil).find("directory"); dir != nil {
				r.dir = r.Files.Path(filepath.Dir(path), dir.text(1))
			}
		}
	}}
	p.include = func(at plan.Location, pattern string, isInBlock bool) (all []statement, err error) {
		err = r.Files.Include(at, cmp.Or(r.dir, filepath.Dir(path)), pattern, depth, func(path string, text []byte, depth int) error {
			more, err := r.parse(path, text, depth, isInBlock)
			all = append(all, more...)
			return err
		})
		return all, err
	}
	return p.parse()
}

// read processes the top-level statements.
func (r *reader) read(all []statement) error {
	global := &scope{}
	var views []*statement
	for i := range all {
		switch s := &all[i]; s.name() {
		case "options":
			if global.statements != nil {
				return fmt.Errorf("%s: duplicate `options` statement", s.at)
			}
			global = newScope(s.block(), nil)
		case "view":
			if isClassIN(s) {
				views = append(views, s)
			}
		}
	}

	r.global = global
	r.dir = cmp.Or(r.dir, r.Files.Path("", defaultDir))
	if len(views) > 1 && r.View == "" {
		return r.readAllViews(all, views, global)
	}
	r.findHostAddresses(all)
	view, err := r.selectView(views)
	if err != nil {
		return err
	}
	if view != nil {
		r.View = view.text(1) // file names can contain the name of the view, even if it is the only one
	}

	var zones []scopedZone
	for i := range all {
		if s := &all[i]; s.name() == "zone" {
			zones = append(zones, scopedZone{s, global})
		} else if !r.define(s) && !r.ZonesOnly && !r.skipUnrestrictivePlugin(s) {
			r.closed |= r.plan.CheckOption(s.at, topLevelOptions, s.name(), "the configuration")
		}
	}
	if view != nil {
		for i := range view.block() {
			r.define(&view.block()[i])
		}
	}

	for i := range all {
		if all[i].name() == "options" {
			r.closed |= r.checkOptions(all[i].block(), "options")
		}
	}

	r.viewClients = allClients
	enclosing := global
	if !r.ZonesOnly {
		r.readKeytab(global)
		closed := r.closed
		r.refuseUselessKeys(all, view, func() {
			r.closed = closed
			r.computeViewClients(global, views, view)
		})
	}
	if view != nil {
		enclosing = newScope(view.block(), global)
		r.closed |= r.checkOptions(view.block(), "view")
		zones = append(zones, r.viewZones(views, view, global)...)
	}
	if r.merged {
		r.findDestinationViews(views[:slices.Index(views, view)], view)
	}

	r.findCatalogs(enclosing, view)
	added, err := r.addedZones(enclosing)
	if err != nil {
		return err
	}
	for _, z := range append(added, zones...) { // zones changed by rndc take precedence, as in named
		if err := r.addZone(z.statement, z.enclosing); err != nil {
			return err
		}
	}

	configured := slices.Concat(added, zones)
	// The zones of all views count as configured. Otherwise a member of a catalog would become a
	// secondary zone, and displace the zone of the same name in another view.
	if r.merged {
		for _, v := range views {
			configured = append(configured, r.viewZones(views, v, global)...)
		}
	}
	if err := r.addLocalMembers(enclosing, configured); err != nil {
		return err
	}

	r.dropControlKeys(all)
	r.addListeners(all)
	return nil
}

// dropControlKeys removes the keys that only rndc uses.
func (r *reader) dropControlKeys(all []statement) {
	for i := range all {
		if all[i].name() != "controls" {
			continue
		}
		for _, channel := range all[i].block() {
			for _, w := range channel.words {
				for _, k := range w.block { // the allow and keys lists
					if key, err := record.ParseName(k.text(0)); err == nil && r.plan.DropUnused(key) {
						r.plan.Difference(k.at, plan.HintControl, "key %q is only used by rndc and is skipped", k.text(0))
					}
				}
			}
		}
	}
}

// define registers a statement that others refer to by name, and reports whether s is one.
func (r *reader) define(s *statement) bool {
	name := strings.ToLower(s.text(1))
	switch s.name() {
	case "acl":
		r.acls[name] = s
	case "primaries", "masters", "remote-servers":
		r.lists[name] = s
	case "tls":
		r.tls[name] = s.block()
	case "template":
		r.templates[name] = s
	case "dnssec-policy":
		if !s.hasBlock() { // it selects a policy for a view, and defines none
			return false
		}
		r.policies[name] = s.block()
	case "key":
		in := newScope(s.block(), nil)
		secret := in.find("secret")
		algorithm := in.value("algorithm")
		if secret == nil {
			r.plan.NotImported(s.at, "", "key %q has no secret", s.text(1))
			return true
		}
		r.plan.AddKey(s.at, s.text(1), cmp.Or(algorithm, "hmac-md5"), secret.text(1))
	case "server":
		for _, option := range s.block() {
			r.reportSource(option.at, option.name(), "server")
		}
		r.peerSources += transferSources(newScope(s.block(), nil))
		if keys := newScope(s.block(), nil).find("keys"); keys != nil {
			key := keys.text(1)
			if b := keys.block(); len(b) > 0 {
				key = b[0].text(0)
			}
			if in, ok := plan.ParsePrefix(s.text(1)); ok {
				r.peers = append(r.peers, peer{in, key})
			}
		}
	default:
		return false
	}
	return true
}
