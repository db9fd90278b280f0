package powerdns

import (
	"iter"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// PowerDNS stores a separate zone for each view with different records: a variant, with an ID such
// as example.org..office. Here, it is the zone as clients of the view office see it. What API
// clients set for a variant, and which views contain a zone, is stored with the zone.

// variant contains the data that API clients set for a variant.
type variant struct {
	Created    bool    `json:"made,omitempty"` // created by a client; other variants exist while the view has its own records
	Removed    bool    `json:"out,omitempty"`  // removed from the view by a client
	Kind       string  `json:"kind,omitempty"`
	Account    string  `json:"account,omitempty"`
	SOAEditAPI *string `json:"soa_edit_api,omitempty"`
}

// formatVariantID returns the ID of a variant.
func formatVariantID(apex record.Name, viewName string) string {
	id := formatZoneID(apex)
	if apex == record.Root {
		id = "."
	}
	return id + "." + strings.ReplaceAll(viewName, "_", "=5F")
}

// pathViewName returns the view of the zone ID in the path, or an empty string for the zone itself.
func pathViewName(c *endpoint.Call) string {
	_, viewName, _ := endpoint.ParseVariantID(c.R.PathValue("zone")) // was validated by FindZone
	return viewName
}

// checkVariant returns an error if a zone has no variant for a view.
func checkVariant(state store.Reader, z record.Zone, viewName string) error {
	if !hasVariant(state, z, viewName) {
		return endpoint.ZoneNotFound(variantName(z.Apex, viewName))
	}
	return nil
}

// hasVariant reports whether the view exists, and either has its own records in the zone or a client
// has created the variant.
func hasVariant(state store.Reader, z record.Zone, viewName string) bool {
	return hasClientView(state, viewName) &&
		(apiClientDataOf(state, z.Apex).Variants[viewName].Created || zoneconfig.HasViewRecords(endpoint.Unrestricted(state), z, viewName))
}

func hasClientView(state store.Reader, name string) bool {
	return slices.ContainsFunc(zoneconfig.ClientViews(state), func(v record.ClientView) bool { return v.Name == name })
}

// createdVariants returns the views whose variants were created by API clients. Lists of zones only
// contain these: clients that do not know variants would mistake their records for the default
// ones.
func createdVariants(state store.Reader, z record.Zone) (list []string) {
	for viewName, v := range apiClientDataOf(state, z.Apex).Variants {
		if v.Created && hasClientView(state, viewName) {
			list = append(list, viewName)
		}
	}
	slices.Sort(list)
	return list
}

// variantInfo returns the summary of a zone, or of its variant for a view.
func variantInfo(state store.Reader, z record.Zone, viewName string) zoneInfo {
	info := newZoneInfo(state, z)
	if viewName != "" {
		data := apiClientDataOf(state, z.Apex)
		info.setVariant(&data, z.Apex, viewName)
		info.restrict(state, z.Apex)
	}
	return info
}

// setVariant replaces the members that are different in a variant.
func (info *zoneInfo) setVariant(data *apiClientData, apex record.Name, viewName string) {
	v := data.Variants[viewName]
	info.ID = formatVariantID(apex, viewName)
	info.Name = variantName(apex, viewName)
	info.URL = zonesURL + info.ID
	info.Kind = v.Kind
	info.Account = v.Account
	if info.Kind == "" {
		info.Kind = "Native"
	}
	info.Masters = []string{}
	info.Catalog = ""
}

// variantName returns the name of a variant.
func variantName(apex record.Name, viewName string) string { return formatName(apex) + "." + viewName }

// nameData contains the records of one name: the default ones, without generated records, and the
// VIEW records. It is valid until the iteration continues.
type nameData struct {
	owner     record.Name
	sets      []record.RRset
	addresses []record.RRset // current addresses of POOL and ALIAS records
	viewData  [][]byte       // data of the VIEW records
}

// eachName returns the names of a zone in canonical order, starting at a name.
func eachName(state store.Reader, z record.Zone, from record.Name) iter.Seq[*nameData] {
	return func(yield func(*nameData) bool) {
		n := new(nameData)
		for set, addresses := range draft.Written(draft.GeneratedIn(state, z.Apex).Without(z.Apex, state.RRsets(z.ID, from))) {
			if len(set.Data) == 0 {
				continue // only signatures
			}

			if !n.owner.Equal(set.Name) {
				if n.owner != "" && !yield(n) {
					return
				}
				n = &nameData{owner: set.Name}
			}

			if set.Type == record.TypeView {
				n.viewData = set.Data
				continue
			}
			n.sets = append(n.sets, set)
			n.addresses = append(n.addresses, addresses...)
		}

		if n.owner != "" {
			yield(n)
		}
	}
}

// nameDataAt returns the records of a name, which may have none.
func nameDataAt(state store.Reader, z record.Zone, owner record.Name) *nameData {
	for n := range eachName(state, z, owner) {
		if n.owner.Equal(owner) {
			return n
		}
		break
	}
	return &nameData{owner: owner}
}

// rrsetsInView returns the RRsets that clients of a view get. Default records have the text form of
// the client that sent them. Comments and disabled records belong to the zone, not to the view.
func rrsetsInView(state store.Reader, z record.Zone, from record.Name, viewName string) iter.Seq[annotatedRRset] {
	return func(yield func(annotatedRRset) bool) {
		for n := range eachName(state, z, from) {
			for _, set := range record.RRsetsInView(viewName, n.sets, n.viewData) {
				annotated := annotatedRRset{RRset: set}
				if set.Name == "" { // from a VIEW record, not a default RRset
					annotated.Name = n.owner
				} else {
					annotation := state.AnnotationOf(z.Apex, set.Name, set.Type)
					annotated.annotation = annotation
					if annotated.isPlaceholderNS(z.Apex) {
						continue
					}
					_, annotated.annotation.Comments = SplitComments(annotation.Comments)
					annotated.annotation.Disabled = nil
				}

				if set.Type.IsAddressSource() && set.Name != "" {
					annotated.generated = endpoint.GeneratedAddresses(state, &set,
						slices.DeleteFunc(record.RRsetsInView(viewName, n.addresses, n.viewData), func(r record.RRset) bool {
							return r.Name == ""
						}))
				}

				if !yield(annotated) {
					return
				}
			}
		}
	}
}

// servedRRsets returns all records that clients of a view get in responses, as in a zone transfer:
// the SOA first, the others in canonical order.
func servedRRsets(state store.Reader, z record.Zone, viewName string) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		soa := state.Get(z.ID, z.Apex.Key(), record.TypeSOA)
		if soa == nil || !yield(soa.RRset(z.Apex, record.TypeSOA)) {
			return
		}
		state.EachInView(z.ID, viewName, func(name []byte, t record.Type, set record.Set) bool {
			owner, err := record.NameFromKey(name)
			return err == nil && (t == record.TypeSOA || yield(set.RRset(owner, t)))
		})
	}
}
