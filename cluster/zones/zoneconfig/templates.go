package zoneconfig

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// Template contains additional records and settings for new zones.
type Template struct {
	Name string `json:"name"`
	// In zone file format; names are relative to the new zone, and {zone} is replaced by its name.
	// Only the DefaultTemplate has an SOA record.
	Records  string            `json:"records"`
	Settings map[string]string `json:"settings,omitempty"` // as in `eider zone set`
}

var templateList = settinglist.Declare(settinglist.List[Template]{
	Kind: settinglist.Kind{
		Name: "template", Plural: "templates", First: record.SettingTemplate, Limit: record.MaxTemplates,
		Counter: settinglist.Counter{Setting: record.SettingTemplates}, Restore: settinglist.AfterZones,
	},
	Key: func(t Template) string { return t.Name },
})

// Templates returns all templates, sorted by name.
func Templates(view store.Reader) []Template { return templateList.Sorted(view) }

// TemplateForNewZone is like TemplateNamed. Without a name, it returns the result of DefaultsIn.
func TemplateForNewZone(list []Template, name string) (Template, error) {
	if name == "" {
		return DefaultsIn(list), nil
	}
	return TemplateNamed(list, name)
}

// TemplateNamed returns a template from a list. The error lists the available names.
func TemplateNamed(list []Template, name string) (Template, error) {
	names := []string{}
	for _, t := range list {
		if t.Name == name {
			return t, nil
		}
		names = append(names, t.Name)
	}
	hint := "available templates: " + strings.Join(names, ", ")
	if len(names) == 0 {
		hint = "there are no templates; create one with `eider template set`"
	}
	return Template{}, &access.NotFoundError{What: fmt.Sprintf("template %s; %s", phrase.Truncate(name), hint)}
}

// maxTemplateName is the maximum length of a template name in characters.
const maxTemplateName = 40

// isTemplateName reports whether a name starts with a letter or digit and continues with these,
// spaces, dots, underscores and hyphens. It does not use a regular expression, since compiling one
// with all Unicode letters would dominate the start time of commands.
func isTemplateName(name string) bool {
	n := 0
	for _, c := range name {
		n++
		isAlphanumeric := unicode.IsLetter(c) || unicode.IsNumber(c)
		isAllowed := isAlphanumeric || (n > 1 && strings.ContainsRune(" ._-", c))
		if n > maxTemplateName || !isAllowed {
			return false
		}
	}
	return n > 0
}

// SetTemplate returns the change that creates or replaces a template. The change is refused if any
// template has changed since the view (record.Edit).
func SetTemplate(view store.Reader, t Template) (record.Change, error) {
	if t.Name != DefaultTemplate && !isTemplateName(t.Name) {
		return record.Change{}, fmt.Errorf("invalid template name %q: use up to 40 letters, digits, spaces and . _ -",
			phrase.Truncate(t.Name))
	}
	if _, err := t.Zone(record.MustName("example.org."), nil, ""); err != nil {
		return record.Change{}, err
	}
	edit := templateList.Edit(view)
	templateList.Put(edit, t)
	return edit.Change()
}

// RemoveTemplate returns the change that removes a template, with the same precondition.
func RemoveTemplate(view store.Reader, name string) (record.Change, error) {
	edit := templateList.Edit(view)
	if err := templateList.Remove(edit, name, &access.NotFoundError{What: "template " + phrase.Truncate(name)}); err != nil {
		return record.Change{}, err
	}
	return edit.Change()
}

// Zone returns the ops that create a zone from the template. servers replaces the template's name
// servers; the default without either is ns1 below the zone. rname is the mailbox in the SOA
// record; the default is hostmaster below the zone. Additional settings override those of the
// template.
func (t *Template) Zone(apex record.Name, servers []record.Name, rname record.Name, settings ...record.Op) ([]record.Op, error) {
	if t.Name == DefaultTemplate {
		ops, err := new(Template).Zone(apex, servers, rname, settings...)
		if err != nil {
			return nil, err
		}
		return t.AddDefaults(ops, rname)
	}

	explicitServers := len(servers) > 0
	hasServers := false
	serverTTL := uint32(0)
	var records []record.Op
	sum, err := t.readRecords(apex, nil, func(rr zonefile.RR) error {
		switch {
		case rr.Type == record.TypeSOA:
			return fmt.Errorf("line %d: remove the SOA record, which is generated for new zones; only the template * can have one", rr.Line)
		case !rr.Name.In(apex):
			return fmt.Errorf("line %d: %s is outside the new zone; use {zone} for its name", rr.Line, rr.Name)
		case rr.Type == record.TypeNS && rr.Name.Equal(apex):
			if !hasServers {
				hasServers = true
				serverTTL = rr.TTL
			}
			if !explicitServers {
				servers = append(servers, record.Name(rr.Data))
			}
			return nil
		}
		records = append(records, record.AddOp("", rr.Name, rr.Type, rr.TTL, rr.Data))
		return nil
	})
	if err != nil {
		return nil, err
	}

	data, err := ZoneData(apex, "", rname, servers)
	if err != nil {
		return nil, err
	}

	if len(t.Settings) > 0 {
		templateSettings, err := SettingOps(apex, t.Settings)
		if err != nil {
			return nil, err
		}
		for _, op := range templateSettings {
			if !slices.ContainsFunc(settings, func(explicit record.Op) bool { return explicit.Type == op.Type }) {
				settings = append(settings, op)
			}
		}
	}

	ttl := cmp.Or(sum.TTL, DefaultTTL)
	create := record.CreateZoneOp(apex, ttl, data)
	if hasServers && serverTTL != ttl { // adding a record that exists sets the TTL of its RRset
		records = append(records, record.AddOp("", apex, record.TypeNS, serverTTL, data[1]))
	}
	return append(CreateZone(create, settings), records...), nil
}

// readRecords parses the records of a template for a zone.
func (t *Template) readRecords(apex record.Name, warn func(zonefile.Warning), emit func(zonefile.RR) error) (zonefile.Summary, error) {
	text := strings.ReplaceAll(t.Records, "{zone}", strings.TrimSuffix(apex.String(), "."))
	o := zonefile.Options{
		Name: "template " + t.Name, Form: zonefile.RFC1035, Part: true, ForChange: true, Origin: apex, DefaultTTL: DefaultTTL, Warn: warn,
	}
	return zonefile.Read(strings.NewReader(text), o, emit)
}

// Warnings returns the warnings that loading the records as a zone file would cause.
func (t *Template) Warnings() (found []zonefile.Warning) {
	add := func(w zonefile.Warning) { found = append(found, w) }
	apex := record.MustName("example.org.")
	_, _ = t.readRecords(apex, add, func(rr zonefile.RR) error { // SetTemplate reports errors
		if mistake := zonefile.LikelyMistake(apex, rr.Name, rr.Type, rr.Data, nil); mistake != "" {
			add(zonefile.Warning{File: rr.File, Line: rr.Line, Column: rr.Column, What: mistake})
		}
		return nil
	})
	return found
}
