package knot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// setConsumer makes a secondary zone a catalog consumer, using its first catalog-template. It
// returns false if the zone is skipped.
func (r *reader) setConsumer(z *plan.Zone, in zoneItem) bool {
	for _, id := range in.all("catalog-template") {
		t := r.named["template"][id]
		member := plan.Zone{At: z.At, Apex: z.Apex}
		r.applyModules(&member, zoneItem{own: &item{at: z.At}, template: t})
		isQueryRule := func(rule access.Rule) bool { return rule.Allow&access.Query != 0 }
		if member.Closed|r.checkZoneOptions(t) != 0 || isOn(t.last("dnssec-signing")) || slices.ContainsFunc(member.Rules, isQueryRule) {
			r.plan.SkipZone(z.At, z.Apex.String(), "`eider acl add --zone MEMBER --prefix PREFIX --allow query` for each member, "+
				"then `eider zone create ZONE primaries=ADDR catalog=consumer`",
				"template %q signs or restricts the member zones, which a catalog in Eider cannot do", plan.Truncate(id))
			return false
		}
	}
	z.Settings = append(z.Settings, "catalog="+record.CatalogConsumer)
	if list := in.all("catalog-template"); len(list) > 0 {
		t := r.named["template"][list[0]]
		if template := r.formatPrimaries(z.At, t.all("master")); len(template) > 0 {
			z.Settings = append(z.Settings, "template="+strings.Join(template, ","))
		}
		if len(t.all("acl"))+len(t.all("notify")) > 0 || len(list) > 1 {
			r.plan.NotImported(z.At, plan.MemberSettingsInstead, plan.MemberSettings, z.Apex)
		}
	}
	return true
}

// addMembers adds the member zones of a catalog that Knot reads from a file.
func (r *reader) addMembers(z *plan.Zone, in zoneItem) error {
	members, groups, err := readCatalog(z)
	templates := in.all("catalog-template")
	if err == nil && len(templates) == 0 {
		err = errors.New("catalog-template is missing")
	}
	if err != nil {
		r.plan.NotImported(z.At, "", "catalog %s: cannot list its member zones: %v", z.Apex, r.Files.Explain(err))
		return nil
	}

	for _, rr := range members {
		member := zonefile.FormatRData(rr.Type, rr.Data)
		template := templates[0]
		if group := groups[strings.ToLower(rr.Name.String())]; slices.Contains(templates, group) {
			template = group
		}
		if name, err := record.ParseName(member); err != nil || r.configured[name.Lower()] {
			continue
		}

		err := r.addZone(&item{
			at:    plan.Location{File: z.Source()},
			id:    member,
			lines: []line{{key: "template", values: []string{template}}},
		})
		if err != nil {
			return fmt.Errorf("catalog %s: %w", z.Apex, err)
		}
	}
	return nil
}

// readCatalog returns the PTR records that list the member zones of a catalog, and the groups of
// the members by the names of these records in lower case.
func readCatalog(z *plan.Zone) (members []zonefile.RR, groups map[string]string, err error) {
	var content io.ReaderAt
	if z.Text != nil {
		text, err := z.Text(context.Background())
		if err != nil {
			return nil, nil, err
		}
		content = bytes.NewReader(text)
	}

	groups = map[string]string{}
	collect := func(rr zonefile.RR) error {
		switch owner := strings.ToLower(rr.Name.String()); {
		case rr.Type == record.TypePTR && strings.HasSuffix(owner, ".zones."+strings.ToLower(z.Apex.String())):
			members = append(members, rr)
		case rr.Type == record.TypeTXT && strings.HasPrefix(owner, "group."):
			groups[strings.TrimPrefix(owner, "group.")] = strings.Trim(zonefile.FormatRData(rr.Type, rr.Data), `"`)
		}
		return nil
	}

	options := zonefile.Options{Name: z.Source(), Form: zonefile.RFC1035, Origin: z.Apex, Content: content, Include: z.Include}
	_, err = zonefile.ReadFile(z.File, options, collect)
	return members, groups, err
}
