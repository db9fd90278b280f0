package knot

import (
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Each line that is not indented ends a section. If it is stray text, the zones and options below it would be
// lost, and they might restrict access. Knot DNS also rejects such a file.

// directives are the keys outside sections, which have values.
var directives = []string{"include", "clear", "comment"}

// zoneKeys define zones, or may restrict their queries.
var zoneKeys = []string{"domain", "module", "global-module"}

// listSections have options only in their items.
var listSections = []string{"acl", "key", "remote", "template", "zone"}

// checkLine returns an error if l cannot follow the lines so far.
func (r *reader) checkLine(l *line) error {
	if l.isSection {
		return r.checkSection(l)
	}
	if err := plan.CheckName(l.at, l.key); err != nil || r.kind == "" {
		return err
	}

	above := r.items[r.kind][len(r.items[r.kind])-1]
	hasZones := r.kind == "zone" || r.kind == "template"
	isMisplaced := slices.Contains(zoneKeys, l.key) && !hasZones && !strings.HasPrefix(r.kind, "mod-")
	lacksItem := slices.Contains(listSections, r.kind) && !l.isItem && above.id == ""
	switch {
	case isMisplaced:
		return fmt.Errorf("%s: %q does not belong in the section %q; move it, or delete the start of that section if it is stray text",
			l.at, l.key, plan.Truncate(r.kind))
	case lacksItem:
		return fmt.Errorf("%s: %q belongs to no item of the section %q; start an item with a dash, "+
			"or delete the start of that section if it is stray text", l.at, plan.Truncate(l.key), r.kind)
	}
	return nil
}

// checkSection returns an error unless a line that is not indented is a directive, or starts a known section.
func (r *reader) checkSection(l *line) error {
	if slices.Contains(directives, l.key) {
		return nil
	}
	if len(l.values) > 0 {
		return fmt.Errorf("%s: unexpected %q after \"%s:\"; indent the line if it is an option, or delete it if it is stray text",
			l.at, plan.Truncate(l.values[0]), plan.Truncate(l.key))
	}
	if err := plan.CheckName(l.at, l.key); err != nil {
		return err
	}

	_, isKnown := sectionOptions[l.key]
	if isKnown || strings.HasPrefix(l.key, "mod-") || slices.Contains(r.Ignore, l.key) {
		return nil
	}
	name := plan.Truncate(l.key)
	return fmt.Errorf("%s: unknown section %q; correct it, or delete it if it is stray text; "+
		"if it belongs there and restricts no access, use `--ignore %s`", l.at, name, suggest.Word(name))
}
