package zoneconfig

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/countries"
	"github.com/eider-dns/eider/store/record"
)

// viewSlots returns all client views by the setting that stores them.
func viewSlots(view operator.Reader) map[record.Setting]record.ClientView {
	out := map[record.Setting]record.ClientView{}
	for i := range record.Setting(record.MaxViews) {
		if b := view.Setting(record.SettingView + i); b != nil {
			out[record.SettingView+i], _ = record.DecodeClientView(b)
		}
	}
	return out
}

// ClientViews returns all client views, sorted by name.
func ClientViews(view operator.Reader) []record.ClientView {
	list := []record.ClientView{}
	for _, v := range viewSlots(view) {
		list = append(list, v)
	}
	slices.SortFunc(list, func(a, b record.ClientView) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// SetClientView returns the change that creates or replaces a client view. The change is refused if
// any client view has changed since the view of the data (record.Edit).
func SetClientView(view operator.Reader, v record.ClientView) (record.Change, error) {
	if err := normalizeLocations(view, &v); err != nil {
		return record.Change{}, err
	}
	return setClientViews(view, v)
}

// setClientViews is like SetClientView, for several client views.
func setClientViews(view operator.Reader, list ...record.ClientView) (change record.Change, err error) {
	byID := viewSlots(view)
	ids := make([]record.Setting, len(list))
	for i := range list {
		if ids[i], err = findViewSlot(byID, &list[i]); err != nil {
			return change, err
		}
		byID[ids[i]] = list[i]
	}
	for i, v := range list {
		for otherID, other := range byID {
			if otherID == ids[i] {
				continue
			}
			for _, p := range v.Prefixes {
				if slices.Contains(other.Prefixes, p) {
					return change, fmt.Errorf("%v is already in view %s; a client can be in one view only", p, other.Name)
				}
			}
			for _, location := range v.Locations() {
				if slices.Contains(other.Locations(), location) {
					return change, fmt.Errorf("%s is already in view %s; a client can be in one view only", location, other.Name)
				}
			}
		}
		value, err := json.Marshal(v)
		if err != nil {
			return change, err
		}
		update := versionedSettingChange(view, record.SettingViews, ids[i], value)
		if i == 0 {
			change = update
		} else {
			change.Ops = append(change.Ops, update.Ops[0]) // one increment of the version is sufficient
		}
	}
	return change, nil
}

// RestoreClientViews returns the change that restores the client views of a backup, with the
// precondition of SetClientView. Other views remain. With onlyMissing, so do those of the same
// name. The change has no ops if there are no differences.
//
// If two views contain the same clients, the restored view gets them, or with onlyMissing the
// existing one. reduced lists the views that lose clients in this way, with the remaining ones.
func RestoreClientViews(view, saved operator.Reader, onlyMissing bool) (change record.Change, reduced []record.ClientView, err error) {
	existing := ClientViews(view)
	preferred, others := ClientViews(saved), ClientViews(view)
	if onlyMissing {
		preferred, others = others, preferred
	}
	wanted := slices.Clone(preferred)
	for _, v := range others {
		if slices.ContainsFunc(preferred, func(other record.ClientView) bool { return other.Name == v.Name }) {
			continue
		}
		before := clientCount(&v)
		for _, other := range preferred {
			v.Prefixes, v.Countries = without(v.Prefixes, other.Prefixes), without(v.Countries, other.Countries)
			v.Continents = without(v.Continents, other.Continents)
		}
		if clientCount(&v) < before {
			reduced = append(reduced, v)
		}
		wanted = append(wanted, v)
	}
	changed := slices.DeleteFunc(wanted, func(v record.ClientView) bool {
		return slices.ContainsFunc(existing, func(other record.ClientView) bool {
			return other.Name == v.Name && slices.Equal(other.Prefixes, v.Prefixes) && slices.Equal(other.Locations(), v.Locations())
		})
	})
	change, err = setClientViews(view, changed...)
	return change, reduced, err
}

// clientCount returns the number of prefixes, countries and continents of a view.
func clientCount(v *record.ClientView) int {
	return len(v.Prefixes) + len(v.Countries) + len(v.Continents)
}

// without removes the elements of others from list.
func without[T comparable](list, others []T) []T {
	return slices.DeleteFunc(list, func(e T) bool { return slices.Contains(others, e) })
}

// findViewSlot returns the setting that stores a client view, or a free one. It normalizes and
// sorts the prefixes.
func findViewSlot(byID map[record.Setting]record.ClientView, v *record.ClientView) (id record.Setting, err error) {
	if !record.ValidViewName(v.Name) {
		return 0, fmt.Errorf("invalid view name %q: use up to %d lower-case letters, digits, - and _, with a letter or digit at both ends", operator.Truncate(v.Name), record.MaxViewName)
	}
	if len(v.Prefixes) > record.MaxViewPrefixes {
		return 0, fmt.Errorf("%d prefixes; the maximum per view is %d", len(v.Prefixes), record.MaxViewPrefixes)
	}
	for i, p := range v.Prefixes {
		if !p.IsValid() || p.Addr().Is4In6() {
			return 0, fmt.Errorf("invalid prefix in view %s; for example 10.0.0.0/8 or 2001:db8::/32", v.Name)
		}
		v.Prefixes[i] = p.Masked()
	}
	slices.SortFunc(v.Prefixes, netip.Prefix.Compare)
	v.Prefixes = slices.Compact(v.Prefixes)
	for i := record.Setting(record.MaxViews); i > 0; i-- {
		slotID := record.SettingView + i - 1
		other, used := byID[slotID]
		if other.Name == v.Name && used {
			return slotID, nil
		}
		if !used {
			id = slotID
		}
	}
	if id == 0 {
		return 0, fmt.Errorf("the maximum of %d views is reached", record.MaxViews)
	}
	return id, nil
}

// normalizeLocations converts countries and continents to sorted upper-case codes and validates
// them. Countries must be in the GeoIP database, if there is one.
func normalizeLocations(view operator.Reader, v *record.ClientView) error {
	for _, list := range []*[]string{&v.Countries, &v.Continents} {
		for i, s := range *list {
			(*list)[i] = strings.ToUpper(s)
		}
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	for _, s := range v.Continents {
		if !slices.Contains(record.Continents, s) {
			return fmt.Errorf("unknown continent %q; valid continents: %s", operator.Truncate(s), strings.Join(record.Continents, ", "))
		}
	}
	if len(v.Countries) == 0 {
		return nil
	}
	for _, s := range v.Countries {
		if !countries.ValidCode(s) {
			return fmt.Errorf("invalid country code %q; use two letters, for example DE (ISO 3166-1)", operator.Truncate(s))
		}
	}
	m, err := countries.Load(view)
	if err != nil || m == nil {
		return err
	}
	known := m.Summary().Countries
	for _, s := range v.Countries {
		if !slices.Contains(known, s) {
			return fmt.Errorf("the GeoIP database has no address in %s; `eider view geoip` lists its countries", s)
		}
	}
	return nil
}

// SetPrefixView returns the change that moves a prefix to a client view, which is created if
// necessary. If name is empty, the prefix is removed from its view. A change without ops means that
// there is nothing to do.
func SetPrefixView(view operator.Reader, p netip.Prefix, name string) (record.Change, error) {
	var list []record.ClientView
	next := record.ClientView{Name: name}
	for _, v := range ClientViews(view) {
		switch i := slices.Index(v.Prefixes, p); {
		case i >= 0 && v.Name == name:
			return record.Change{}, nil
		case i >= 0:
			v.Prefixes = slices.Delete(v.Prefixes, i, i+1)
			list = append(list, v)
		case v.Name == name:
			next = v
		}
	}
	if name != "" {
		next.Prefixes = append(next.Prefixes, p)
		list = append(list, next)
	}
	return setClientViews(view, list...)
}

// RemoveClientView returns the change that removes a client view, with the same precondition. It
// fails if there are records for the view.
func RemoveClientView(view operator.Reader, name string) (record.Change, error) {
	for id, v := range viewSlots(view) {
		if v.Name != name {
			continue
		}
		if n := len(ListViewRecords(view, name, 2)); n > 0 {
			return record.Change{}, fmt.Errorf("view %s still has records; `eider view list %s` lists them, `eider record remove` removes them", name, name)
		}
		return versionedSettingChange(view, record.SettingViews, id, nil), nil
	}
	return record.Change{}, &access.NotFoundError{What: "view " + operator.Truncate(name)}
}

// SetGeoIP returns the change that replaces the description of the GeoIP database; nil removes it.
// It fails with countries.ErrSuperseded if the current description is not previous.
func SetGeoIP(view operator.Reader, previous, next []byte) (record.Change, error) {
	if !bytes.Equal(view.Setting(record.SettingMap), previous) {
		return record.Change{}, countries.ErrSuperseded
	}
	c := versionedSettingChange(view, record.SettingViews, record.SettingMap, next)
	c.Pre = append(c.Pre, GeoIPUnchanged(previous))
	return c, nil
}

// GeoIPUnchanged returns the precondition that the description of the GeoIP database is still
// value.
func GeoIPUnchanged(value []byte) record.Precondition { return settingIs(record.SettingMap, value) }
