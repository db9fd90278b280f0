package bind

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/transfer/catalog"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// The option catalog-zones lists catalog zones (RFC 9432), whose members named serves as secondary
// zones. If named transfers a catalog, the cluster can become its consumer ([reader.setPrimaries]).
// If named reads it from a file, its members can be imported one by one ([reader.addLocalMembers]).

// findCatalogs records the zones listed in catalog-zones. view may be nil.
func (r *reader) findCatalogs(in *scope, view *statement) {
	s := in.find("catalog-zones")
	if s == nil {
		return
	}
	for _, c := range s.block() {
		if apex, err := record.ParseName(c.text(1)); err == nil {
			r.catalogZones[apex.Lower()] = c
		}
	}
	if view == nil {
		return
	}

	// A catalog has members only in the view that defines it, not in one that refers to it by in-view.
	for _, zone := range view.block() {
		isReference := zone.name() == "zone" && newScope(zone.block(), nil).find("in-view") != nil
		if apex, err := record.ParseName(zone.text(1)); err == nil && isReference {
			delete(r.catalogZones, apex.Lower())
		}
	}
}

// defaultPrimaries returns the option default-primaries of an entry of catalog-zones, converted to a
// primaries statement. It returns nil if the entry lacks that option.
func defaultPrimaries(entry statement) *statement {
	at := slices.IndexFunc(entry.words, func(w word) bool { return w.is("default-primaries") || w.is("default-masters") })
	if at < 0 {
		return nil
	}
	return &statement{at: entry.at, words: append([]word{{text: "primaries"}}, entry.words[at+1:]...)}
}

// addLocalMembers adds the members of the catalogs that named reads from files, as secondary zones.
// It skips a member that has the name of a configured zone, even if that zone is not imported.
func (r *reader) addLocalMembers(in *scope, configured []scopedZone) error {
	isConfigured := map[record.Name]bool{}
	for _, z := range configured {
		if apex, err := record.ParseName(z.text(1)); err == nil {
			isConfigured[apex.Lower()] = true
		}
	}

	for _, zone := range r.plan.Zones {
		entry, isCatalog := r.catalogZones[zone.Apex.Lower()]
		if !isCatalog || zone.Secondary() {
			continue
		}

		primaries := defaultPrimaries(entry)
		members, ok := plainMembers(&zone)
		if !ok || primaries == nil {
			r.plan.NotImported(zone.At, plan.LocalCatalogInstead, plan.LocalCatalog, zone.Apex)
			continue
		}

		r.plan.Difference(zone.At, "`eider zone create` and `eider zone delete`, for later members",
			"the members of catalog %s become independent secondary zones", zone.Apex)
		options := word{braces: true, block: []statement{{words: []word{{text: "type"}, {text: "secondary"}}}, *primaries}}
		for _, member := range members {
			if isConfigured[member.Zone] {
				r.plan.Difference(zone.At, "", "member %s of catalog %s is skipped, since a zone statement has its name",
					member.Zone, zone.Apex)
				continue
			}

			zone := statement{at: entry.at, words: []word{{text: "zone"}, {text: member.Zone.String()}, options}}
			if err := r.addZone(&zone, in); err != nil {
				return err
			}
		}
	}
	return nil
}

// plainMembers returns the members of a catalog. ok is false if the catalog is unreadable or
// invalid, or has records that give members their own primaries or access lists.
func plainMembers(zone *plan.Zone) (members []catalog.Member, ok bool) {
	options := zonefile.Options{Name: zone.Source(), Form: zonefile.RFC1035, Origin: zone.Apex, Include: zone.Include}
	if zone.File == "" {
		text, err := zone.Text(context.Background())
		if err != nil {
			return nil, false
		}
		options.Content = bytes.NewReader(text)
	}

	content := draft.New(zone.Apex, draft.Bounds{})
	hasProperties := false
	_, err := zonefile.ReadFile(zone.File, options, func(rr zonefile.RR) error {
		labels := strings.Split(rr.Name.Lower().Under(zone.Apex, record.Root).WithoutDot(), ".")
		for _, property := range []string{"primaries", "masters", "allow-query", "allow-transfer"} {
			hasProperties = hasProperties || slices.Contains(labels, property)
		}
		return content.Add(rr.Name, rr.Type, rr.TTL, rr.Data)
	})
	if err != nil || hasProperties {
		return nil, false
	}

	members, err = catalog.Read(zone.Apex, content.RRsets())
	return members, err == nil
}
