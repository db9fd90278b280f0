package powerdns

import (
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// In PowerDNS, a view is a list of zones.

// viewNames lists all views.
type viewNames struct {
	Views []string `json:"views"`
}

// viewZones lists the zones of a view: the variant example.org..office, or example.org. if the zone
// was added without a variant.
type viewZones struct {
	Zones []string `json:"zones"`
}

// viewZone is the request to add a zone to a view.
type viewZone struct {
	Name string `json:"name"`
}

func getViewNames(c *endpoint.Call, state store.Reader) error {
	out := viewNames{[]string{}}
	for _, v := range zoneconfig.ClientViews(state) {
		out.Views = append(out.Views, v.Name)
	}
	return c.WriteJSON(http.StatusOK, out)
}

// viewParam returns the name of the view in the path.
func viewParam(c *endpoint.Call) string { return endpoint.DecodeID(c.R.PathValue("view")) }

func viewNotFound(name string) error {
	return endpoint.NotFoundf("view %.80s does not exist", name)
}

func getViewZones(c *endpoint.Call, state store.Reader) error {
	if !hasClientView(state, viewParam(c)) {
		return viewNotFound(viewParam(c))
	}
	return c.WriteJSON(http.StatusOK, viewZones{viewZoneNames(state, viewParam(c))})
}

// viewZoneNames returns the names of the zones in a view.
func viewZoneNames(state store.Reader, viewName string) []string {
	out := []string{}
	for z := range state.Zones() {
		if name := zoneNameInView(state, z, viewName); name != "" {
			out = append(out, name)
		}
	}
	return out
}

// zoneNameInView returns the name under which a view contains a zone, or an empty string.
func zoneNameInView(state store.Reader, z record.Zone, viewName string) string {
	data := apiClientDataOf(state, z.Apex)
	v, stored := data.Variants[viewName]
	switch {
	case (stored && !v.Removed) || zoneconfig.HasViewRecords(endpoint.Unrestricted(state), z, viewName):
		return variantName(z.Apex, viewName)
	case slices.Contains(data.DefaultViews, viewName):
		return formatName(z.Apex)
	}
	return ""
}

// postViewZone adds a zone to a view. The answers for the clients of a view follow from the zone's
// records of type VIEW, which this request does not change. It only stores how the PowerDNS API
// lists the zone in that view, and creates the view if necessary.
func postViewZone(c *endpoint.Call) error {
	var body viewZone
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	viewName := viewParam(c)
	zone, variant := record.SplitVariant(body.Name)
	apex, err := endpoint.ParseAbsoluteName("zone", zone)
	switch {
	case err != nil:
		return err
	case variant != "" && variant != viewName:
		return endpoint.Invalidf("%.300s is a variant for another view than %.80s; use %s",
			body.Name, viewName, variantName(apex, viewName))
	}
	_, err = editOpenedZone(c, zoneOpener(c, apex), func(state store.Reader, z record.Zone) (change record.Change, err error) {
		if !hasClientView(state, viewName) {
			if change, err = zoneconfig.SetClientView(state, record.ClientView{Name: viewName}); err != nil {
				return change, endpoint.Invalidf("%v", err)
			}
		}
		data := apiClientDataOf(state, z.Apex)
		v, stored := data.Variants[viewName]
		data.DefaultViews = slices.DeleteFunc(slices.Clone(data.DefaultViews), func(name string) bool { return name == viewName })
		switch {
		case variant != "":
			v.Removed = false
			data = data.withVariant(viewName, &v)
		case zoneconfig.HasViewRecords(endpoint.Unrestricted(state), z, viewName):
			return change, endpoint.Invalidf("view %s has its own records in %s; DELETE the zone %s first",
				viewName, z.Apex, variantName(z.Apex, viewName))
		default:
			data.DefaultViews = append(data.DefaultViews, viewName)
			v.Removed = true
			if stored {
				data = data.withVariant(viewName, v.ifCreated())
			}
		}
		saved, err := data.saveChange(state, z.Apex)
		change.Pre = append(change.Pre, saved.Pre...)
		change.Ops = append(change.Ops, saved.Ops...)
		return change, err
	})
	if err != nil {
		return err
	}
	return c.NoContent()
}

// ifCreated returns nil for a variant that was not created by a client.
func (v *variant) ifCreated() *variant {
	if !v.Created {
		return nil
	}
	return v
}

// deleteViewZone removes a zone from a view, whose clients then get the default records. A variant
// that was created by a client remains, with the same records as the zone.
func deleteViewZone(c *endpoint.Call) error {
	viewName := viewParam(c)
	apex, variant, err := endpoint.ParseVariantID(c.R.PathValue("zone"))
	if err != nil {
		return err
	}
	state, err := c.OpenView()
	if err != nil {
		return err
	}
	z, ok := state.ZoneOf(apex)
	state.Close()
	if !ok || !z.Apex.Equal(apex) {
		return c.NoContent()
	}
	_, err = editOpenedZone(c, zoneOpener(c, apex), func(state store.Reader, z record.Zone) (change record.Change, err error) {
		data := apiClientDataOf(state, z.Apex)
		switch variant {
		case "":
			data.DefaultViews = slices.DeleteFunc(slices.Clone(data.DefaultViews), func(name string) bool { return name == viewName })
			return data.saveChange(state, z.Apex)
		case viewName:
			v := data.Variants[viewName]
			v.Removed = true
			change, err = data.withVariant(viewName, v.ifCreated()).saveChange(state, z.Apex)
			change.Ops = append(zoneconfig.RemoveViewRecords(endpoint.Unrestricted(state), z, viewName), change.Ops...)
		}
		return change, err
	})
	if err != nil {
		return err
	}
	removeUnusedView(c, viewName)
	return c.NoContent()
}
