package bind

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/takeover/internal/hint"
	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// findCatalogs records the zones listed in catalog-zones.
func (r *reader) findCatalogs(in *scope) {
	s := in.find("catalog-zones")
	if s == nil {
		return
	}
	for _, c := range s.block() {
		if apex, err := record.ParseName(c.text(1)); err == nil {
			r.catalogZones[apex.Lower()] = c
		}
	}
}

// defaultPrimaries returns that option of an entry of catalog-zones as a primaries statement, or nil.
func defaultPrimaries(entry statement) *statement {
	at := slices.IndexFunc(entry.words, func(w word) bool { return w.is("default-primaries") || w.is("default-masters") })
	if at < 0 {
		return nil
	}
	return &statement{at: entry.at, words: append([]word{{text: "primaries"}}, entry.words[at+1:]...)}
}

// addLocalMembers adds the members of the catalogs that named reads from files, as secondary zones. It must
// follow the configured zones, which take precedence.
func (r *reader) addLocalMembers(in *scope) error {
	for _, catalog := range r.plan.Zones {
		entry, isCatalog := r.catalogZones[catalog.Apex.Lower()]
		if !isCatalog || catalog.Secondary() {
			continue
		}

		primaries := defaultPrimaries(entry)
		members, ok := plainMembers(&catalog)
		if !ok || primaries == nil {
			r.plan.NotImported(catalog.At, hint.LocalCatalogInstead, hint.LocalCatalog, catalog.Apex)
			continue
		}

		r.plan.Difference(catalog.At, "`eider zone create` and `eider zone delete`, for later members",
			"the members of catalog %s become independent secondary zones", catalog.Apex)
		options := word{braces: true, block: []statement{{words: []word{{text: "type"}, {text: "secondary"}}}, *primaries}}
		for _, member := range members {
			zone := statement{at: entry.at, words: []word{{text: "zone"}, {text: member.String()}, options}}
			if err := r.addZone(&zone, in); err != nil {
				return err
			}
		}
	}
	return nil
}

// plainMembers returns the members of a catalog. ok is false if it is unreadable, or has records that give
// members their own primaries or access lists.
func plainMembers(catalog *plan.Zone) (members []record.Name, ok bool) {
	options := zonefile.Options{Name: catalog.Source(), Form: zonefile.RFC1035, Origin: catalog.Apex, Include: catalog.Include}
	if catalog.File == "" {
		text, err := catalog.Text(context.Background())
		if err != nil {
			return nil, false
		}
		options.Content = bytes.NewReader(text)
	}

	hasProperties := false
	_, err := zonefile.ReadFile(catalog.File, options, func(rr zonefile.RR) error {
		labels := strings.Split(rr.Owner.Lower().Under(catalog.Apex, record.Root).WithoutDot(), ".")
		if rr.Type == record.TypePTR && slices.Equal(labels[1:], []string{"zones"}) {
			members = append(members, record.Name(rr.Data))
		}
		for _, property := range []string{"primaries", "masters", "allow-query", "allow-transfer"} {
			hasProperties = hasProperties || slices.Contains(labels, property)
		}
		return nil
	})
	return members, err == nil && !hasProperties
}
