package powerdns

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// This file creates, changes and deletes variants: zones as the clients of one view see them
// (variants.go). Such a request becomes one change with up to three parts, in this order:
//
//  1. the creation of the view, if a new variant needs it;
//  2. the ops on the VIEW records, which hold the differences from the default records (variantEdit);
//  3. the zone setting with the kind, account and soa_edit_api of the variant (apiClientData).
//
// The functions build part 3 first, and put the other parts in front of it.
//
// A PATCH requires that the VIEW records of its names are unchanged. A POST, or a PUT with RRsets,
// requires that the serial of the zone is unchanged. After a lost race, editOpenedZone builds the
// change again.

// patchVariant changes some RRsets of the variant in the path. It returns the zone as it was before
// the change.
func patchVariant(c *endpoint.Call, body *patchBody, viewName string) (z record.Zone, res record.Result, err error) {
	if body.RRsets == nil {
		return z, res, errNoRRsets
	}

	var copied []record.Name
	res, err = editOpenedZone(c, c.OpenZone, func(state store.Reader, current record.Zone) (change record.Change, err error) {
		z = current
		edit := variantEdit{state: state, zone: z, viewName: viewName}
		change.Ops, err = edit.patch(body.RRsets)
		change.Pre = edit.pre
		copied = edit.copied
		return change, err
	})

	if err == nil && len(copied) > 0 {
		c.SetWarning(fmt.Sprintf("at %s, such as %s, the view now has copies of the other RRsets, which do not follow later changes in %s",
			phrase.Count(len(copied), "name"), copied[0], z.Apex))
	}
	return z, res, err
}

// variantChange returns the change for a PUT request: it stores the settings of a variant, and replaces
// all its RRsets if the request has the member rrsets.
func (b *zoneBody) variantChange(state store.Reader, z record.Zone, viewName string) (change record.Change, err error) {
	if change, err = b.saveVariant(state, z.Apex, viewName, false); err != nil || b.RRsets == nil {
		return change, err
	}

	ops, err := (&variantEdit{state: state, zone: z, viewName: viewName}).replace(b.RRsets)
	return addContentOps(change, z, ops), err
}

// addContentOps puts ops before those of a change, and adds the precondition that the zone still has
// the serial for which they were computed.
func addContentOps(change record.Change, z record.Zone, ops []record.Op) record.Change {
	change.Ops = append(ops, change.Ops...)
	change.Pre = append(change.Pre, record.Precondition{Kind: record.PreSerialIs, Name: z.Apex, Serial: z.Serial})
	return change
}

// saveVariant returns the change that stores the settings of a variant. These settings only matter
// to API clients. created is true if the request creates the variant.
func (b *zoneBody) saveVariant(state store.Reader, apex record.Name, viewName string, created bool) (change record.Change, err error) {
	if err := b.checkViewSettings(state, apex); err != nil {
		return change, err
	}

	data := apiClientDataOf(state, apex)
	v := data.Variants[viewName]
	if created {
		v.Created = true
		v.Removed = false
	}

	if b.Kind != nil {
		v.Kind = ""
		if kind := strings.ToLower(*b.Kind); kind == "master" || kind == "primary" {
			v.Kind = "Master"
		}
	}
	if b.Account != nil {
		v.Account = *b.Account
	}
	if b.SOAEditAPI != nil {
		if _, err := parseSOAEdit(*b.SOAEditAPI); err != nil {
			return change, err
		}

		isInherited := !created && v.SOAEditAPI == nil && *b.SOAEditAPI == soaEditAPI(state, apex)
		if !isInherited {
			v.SOAEditAPI = b.SOAEditAPI
		}
	}

	if v == data.Variants[viewName] && !created {
		return change, nil
	}
	return data.withVariant(viewName, &v).saveChange(state, apex)
}

// checkViewSettings rejects settings that cannot differ between views.
func (b *zoneBody) checkViewSettings(state store.Reader, apex record.Name) error {
	hasEntries := func(list *[]string) bool { return list != nil && len(*list) > 0 }
	value := func(s *string) string {
		if s == nil {
			return ""
		}
		return *s
	}

	hasOtherKeys := hasEntries(b.PrimaryKeys)
	if hasOtherKeys {
		change, err := setTransferList(state, apex, true, *b.PrimaryKeys)
		hasOtherKeys = err != nil || len(change.Ops) > 0
	}

	// sent is true if the request has a value that a variant cannot have. Empty values pass, and so do
	// the zone's own values of the members that GET shows for a variant, too.
	for _, setting := range []struct {
		member string
		sent   bool
	}{
		{"kind", !slices.Contains([]string{"", "native", "master", "primary"}, strings.ToLower(value(b.Kind)))},
		{"masters", hasEntries(b.Masters)},
		{"slave_tsig_key_ids", hasEntries(b.SecondaryKeys)},
		{"master_tsig_key_ids", hasOtherKeys},
		{"catalog", value(b.Catalog) != ""},
		{"soa_edit", value(b.SOAEdit) != "" && value(b.SOAEdit) != apiClientDataOf(state, apex).SOAEdit},
		{"dnssec", b.DNSSEC != nil && *b.DNSSEC && !isSigned(state, apex)},
		{"nsec3param", value(b.NSEC3Param) != "" && value(b.NSEC3Param) != nsec3Param(state, apex)},
		{"nsec3narrow", b.NSEC3Narrow},
		{"presigned", b.Presigned},
	} {
		if setting.sent {
			return endpoint.Invalidf("%s is the same in all views; set it for the zone %s", setting.member, apex)
		}
	}
	return nil
}

// withVariant returns a copy of the data with new settings of a variant; nil removes them.
func (data apiClientData) withVariant(viewName string, v *variant) apiClientData {
	all := map[string]variant{}
	maps.Copy(all, data.Variants)
	delete(all, viewName)
	if v != nil {
		all[viewName] = *v
	}
	data.Variants = all
	return data
}

// postVariant creates a variant, and the view if it does not exist. The variant has the default
// records, or those in the request. The zone itself must exist.
func postVariant(c *endpoint.Call, b *zoneBody, zone, viewName string) error {
	apex, err := endpoint.ParseAbsoluteName("zone", zone)
	if err != nil {
		return err
	}

	// The path of a POST has no zone, but c.OpenZone and writeZone read the variant from there.
	c.R.SetPathValue("zone", formatVariantID(apex, viewName))

	_, err = editOpenedZone(c, zoneOpener(c, apex), func(state store.Reader, z record.Zone) (record.Change, error) {
		if !hasVariant(state, z, viewName) {
			return b.createVariant(c, state, z, viewName)
		}
		if c.R.Header.Get("Idempotency-Key") != "" { // the request may repeat the one that created the variant
			return repetitionProbe(state, z), nil
		}
		return record.Change{}, endpoint.LabeledErrorf(http.StatusConflict, "the zone %s already exists", variantName(apex, viewName))
	})
	if err != nil {
		return err
	}

	// Respond with the variant as it is after the change.
	state, z, err := c.OpenZone()
	if err != nil {
		return err
	}
	defer state.Close()
	return writeZone(c, http.StatusCreated, state, z)
}

// repetitionProbe returns a change that cannot be applied, since it requires that the zone is absent.
// If the cluster knows its ID, it returns the stored result; otherwise the refusal yields the status 409.
func repetitionProbe(state store.Reader, z record.Zone) record.Change {
	// The first precondition that fails decides the status.
	return record.Change{
		Pre: []record.Precondition{
			// If the variant was deleted in the meantime, the request is built again, and creates it.
			settingUnchanged(state, z.Apex, record.ZoneClient),
			{Kind: record.PreZoneAbsent, Name: z.Apex},
			// This is never evaluated, so that a busy zone does not cause 412. It makes the same ID
			// follow a stored lost race as for the change of createVariant (admin.LostRace).
			{Kind: record.PreSerialIs, Name: z.Apex, Serial: z.Serial},
		},
		Ops: []record.Op{record.TouchOp(z.Apex)}, // editOpenedZone does not submit a change without ops
	}
}

// createVariant returns the change that creates a variant, and its view if that does not exist.
func (b *zoneBody) createVariant(
	c *endpoint.Call, state store.Reader, z record.Zone, viewName string,
) (change record.Change, err error) {
	sets, servers, err := b.initialContent(c, z.Apex)
	if err != nil {
		return change, err
	}
	if change, err = b.saveVariant(state, z.Apex, viewName, true); err != nil {
		return change, err
	}

	edit := variantEdit{state: state, zone: z, viewName: viewName}
	replaceAll := len(sets) > 0 // name servers alone leave the other records as they are
	if len(servers) > 0 {
		ns := rrset{Name: formatName(z.Apex), Type: "NS", TTL: numberOf(uint32(zoneconfig.DefaultTTL)), ChangeType: "REPLACE"}
		if set := state.Get(z.ID, z.Apex.Key(), record.TypeNS); set != nil {
			ns.TTL = numberOf(set.TTL())
		}
		for _, name := range servers {
			ns.Records = append(ns.Records, recordContent{Content: name.String()})
		}
		sets = append(sets, ns)
	}

	var ops []record.Op
	if replaceAll {
		ops, err = edit.replace(sets)
	} else {
		ops, err = edit.patch(sets)
	}
	if err != nil || hasClientView(state, viewName) {
		return addContentOps(change, z, ops), err
	}

	// The view is new. Its creation precedes the records that refer to it.
	created, err := zoneconfig.SetClientView(state, record.ClientView{Name: viewName})
	if err != nil {
		return change, endpoint.Invalidf("%v", err)
	}
	change = addContentOps(change, z, append(created.Ops, ops...))
	change.Pre = append(change.Pre, created.Pre...)
	return change, nil
}

// deleteVariant deletes a variant. Clients of the view then get the default records.
func deleteVariant(c *endpoint.Call, viewName string) error {
	err := editZone(c, func(state store.Reader, z record.Zone) (record.Change, error) {
		change, err := apiClientDataOf(state, z.Apex).withVariant(viewName, nil).saveChange(state, z.Apex)
		change.Ops = append(zoneconfig.RemoveViewRecords(endpoint.Unrestricted(state), z, viewName), change.Ops...)
		return change, err
	})
	if err != nil {
		return err
	}

	removeUnusedView(c, viewName)
	return c.NoContent()
}

// removeUnusedView removes a view without networks and zones, as PowerDNS does. Errors are ignored,
// since the request itself was successful.
func removeUnusedView(c *endpoint.Call, viewName string) {
	ctx, cancel := context.WithTimeout(c.R.Context(), endpoint.MaxServedWait)
	defer cancel()
	_ = c.EditVersioned(ctx, "views", func(state store.Reader) (unchanged record.Change, err error) {
		for _, v := range zoneconfig.ClientViews(state) {
			if v.Name == viewName && len(v.Clients()) > 0 {
				return unchanged, nil
			}
		}

		for z := range state.Zones() {
			if zoneNameInView(state, z, viewName) != "" || hasVariant(state, z, viewName) {
				return unchanged, nil
			}
		}
		return zoneconfig.RemoveClientView(state, viewName)
	})
}
