package zoneconfig

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

var clientViewList = settinglist.Declare(settinglist.List[record.ClientView]{
	Kind: settinglist.Kind{
		Name: "view", Plural: "views", First: record.SettingView, Limit: record.MaxViews,
		Counter: settinglist.Counter{Setting: record.SettingViews}, Restore: settinglist.BeforeZones,
	},
	Key: func(v record.ClientView) string { return v.Name }, Decode: record.DecodeClientView, Merge: mergeClientViews,
	Describe: describeView,
})

// ClientViews returns all client views, sorted by name.
func ClientViews(view store.Reader) []record.ClientView { return clientViewList.Sorted(view) }

// SetClientView returns the change that creates or replaces client views. The change is refused if
// any client view has changed since the view of the data (record.Edit).
func SetClientView(view store.Reader, list ...record.ClientView) (record.Change, error) {
	hasKeys := false
	for i := range list {
		v := &list[i]
		if err := NormalizeClientView(v); err != nil {
			return record.Change{}, err
		}
		if err := checkCountriesExist(view, v); err != nil {
			return record.Change{}, err
		}
		if err := checkKeysExist(view, v); err != nil {
			return record.Change{}, operator.InField("keys", err)
		}
		hasKeys = hasKeys || len(v.Keys) > 0
	}

	change, err := setClientViews(view, list...)
	if hasKeys { // they must still exist
		change.Pre = append(change.Pre, record.SettingIs(record.SettingAccess, bytes.Clone(view.Setting(record.SettingAccess))))
	}
	return change, err
}

// NormalizeClientView gives a view the form in which it is stored. It makes the checks that need no data.
func NormalizeClientView(v *record.ClientView) error {
	if err := CheckTypedClientView(v); err != nil {
		return err
	}
	if err := normalizeLocations(v); err != nil {
		return err
	}
	if err := normalizeKeys(v); err != nil {
		return operator.InField("keys", err)
	}
	return normalizePrefixes(v)
}

// setClientViews is like SetClientView, but only checks the prefixes.
func setClientViews(view store.Reader, list ...record.ClientView) (record.Change, error) {
	edit := clientViewList.Edit(view)
	for i := range list {
		if err := normalizePrefixes(&list[i]); err != nil {
			return record.Change{}, err
		}
		if len(list[i].Keys) > 0 && !list[i].FitsInSetting() {
			err := fmt.Errorf("view %s has too many keys: its clients may take up to %d bytes", list[i].Name, record.MaxSetting)
			return record.Change{}, operator.InField("keys", err)
		}
		clientViewList.Put(edit, list[i])
	}

	for _, other := range clientViewList.All(edit) {
		for _, v := range list {
			if v.Name == other.Name {
				continue
			}
			if err := CheckNoCommonClients(&v, &other); err != nil {
				return record.Change{}, err
			}
		}
	}
	return edit.Change()
}

// CheckNoCommonClients returns an error if v lists a prefix, location or key that other lists, too.
func CheckNoCommonClients(v, other *record.ClientView) error {
	for _, p := range v.Prefixes {
		if slices.Contains(other.Prefixes, p) {
			err := fmt.Errorf("%v is already in view %s; a client can be in one view only", p, other.Name)
			return operator.InField("prefixes", err)
		}
	}

	for _, location := range v.Locations() {
		if slices.Contains(other.Locations(), location) {
			err := fmt.Errorf("%s is already in view %s; a client can be in one view only", location, other.Name)
			return operator.InField(locationField(v, location), err)
		}
	}

	for _, key := range v.Keys {
		if slices.Contains(other.Keys, key) {
			err := fmt.Errorf("key %s is already in view %s; a client can be in one view only", key, other.Name)
			return operator.InField("keys", err)
		}
	}
	return nil
}

// locationField returns the member of a view that has one of its locations.
func locationField(v *record.ClientView, location string) string {
	if slices.Contains((&record.ClientView{Countries: v.Countries}).Locations(), location) {
		return "countries"
	}
	return "continents"
}

// mergeClientViews returns the client views that a restore changes. If two views contain the same
// clients, the restored view gets them, or with onlyMissing the existing one.
func mergeClientViews(current, saved []record.ClientView, onlyMissing bool) (changed []record.ClientView, warnings []string) {
	preferred := saved
	others := current
	if onlyMissing {
		preferred, others = others, preferred
	}

	wanted := slices.Clone(preferred)
	for _, v := range others {
		if slices.ContainsFunc(preferred, func(other record.ClientView) bool { return other.Name == v.Name }) {
			continue
		}

		before := len(v.Clients())
		for _, other := range preferred {
			v = WithoutClientsOf(v, &other)
			if onlyMissing {
				leaveClientsTo(&other, &v)
			}
		}
		if len(v.Clients()) < before {
			warnings = append(warnings, fmt.Sprintf("view %s loses the clients that are in another view; its remaining clients: %s",
				v.Name, cmp.Or(FormatViewClients(&v), "none")))
		}
		wanted = append(wanted, v)
	}

	isUnchanged := func(v record.ClientView) bool {
		return slices.ContainsFunc(current, func(other record.ClientView) bool {
			return other.Name == v.Name && slices.Equal(other.Clients(), v.Clients())
		})
	}
	return slices.DeleteFunc(wanted, isUnchanged), warnings
}

// WithoutClientsOf returns a view without the prefixes, locations and keys that another one lists.
func WithoutClientsOf(v record.ClientView, other *record.ClientView) record.ClientView {
	v.Prefixes = without(v.Prefixes, other.Prefixes)
	v.Countries = without(v.Countries, other.Countries)
	v.Continents = without(v.Continents, other.Continents)
	v.Keys = without(v.Keys, other.Keys)
	return v
}

// leaveClientsTo removes the entries of a restored view that may take precedence over those of an existing
// one. Their clients would leave that view in all zones.
func leaveClientsTo(existing, restored *record.ClientView) {
	restored.Prefixes = slices.DeleteFunc(slices.Clone(restored.Prefixes), func(p netip.Prefix) bool {
		covers := func(other netip.Prefix) bool { return other.Bits() <= p.Bits() && other.Contains(p.Addr()) }
		mayHaveLocation := !p.Addr().IsPrivate() && !p.Addr().IsLoopback()
		return slices.ContainsFunc(existing.Prefixes, covers) || (mayHaveLocation && len(existing.Locations()) > 0)
	})
	if len(existing.Continents) > 0 {
		restored.Countries = nil
	}
	restored.Keys = slices.DeleteFunc(slices.Clone(restored.Keys), func(text string) bool {
		key, _ := record.ParseViewKey(text)
		return existing.NamesKey(key.Name)
	})
}

// AddViewClients adds clients to a view: a prefix, an address, countries, continents or a key.
func AddViewClients(v *record.ClientView, word string) error {
	if key, ok := strings.CutPrefix(word, record.KeyWord); ok {
		v.Keys = append(v.Keys, key)
		return nil
	}
	if list, ok := strings.CutPrefix(word, record.CountryWord); ok {
		v.Countries = append(v.Countries, strings.Split(list, ",")...)
		return nil
	}
	if list, ok := strings.CutPrefix(word, record.ContinentWord); ok {
		v.Continents = append(v.Continents, strings.Split(list, ",")...)
		return nil
	}
	p, err := netip.ParsePrefix(word)
	if a, errAddr := netip.ParseAddr(word); errAddr == nil {
		p, err = a.Prefix(a.BitLen())
	}
	if err != nil {
		return fmt.Errorf("invalid clients %q; for example 10.0.0.0/8, 2001:db8::/32, country=DE, continent=EU or key=KEY", word)
	}
	v.Prefixes = append(v.Prefixes, p)
	return nil
}

// FormatViewClients lists the clients of a view as in `eider view set`.
func FormatViewClients(v *record.ClientView) string { return strings.Join(v.Clients(), " ") }

// without returns a copy of list without the elements of others.
func without[T comparable](list, others []T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(e T) bool { return slices.Contains(others, e) })
}

// normalizePrefixes validates the name and the prefixes of a view, and normalizes and sorts these.
func normalizePrefixes(v *record.ClientView) error {
	if !record.ValidViewName(v.Name) {
		return fmt.Errorf("invalid view name %q: use up to %d lower-case letters, digits, - and _, with a letter or digit at both ends",
			phrase.Truncate(v.Name), record.MaxViewName)
	}
	if len(v.Prefixes) > record.MaxViewPrefixes {
		err := fmt.Errorf("%d prefixes; the maximum per view is %d", len(v.Prefixes), record.MaxViewPrefixes)
		return operator.InField("prefixes", err)
	}
	for i, p := range v.Prefixes {
		if !p.IsValid() || p.Addr().Is4In6() {
			err := fmt.Errorf("invalid prefix in view %s; for example 10.0.0.0/8 or 2001:db8::/32", v.Name)
			return operator.InField("prefixes", err)
		}
		v.Prefixes[i] = p.Masked()
	}
	slices.SortFunc(v.Prefixes, netip.Prefix.Compare)
	v.Prefixes = slices.Compact(v.Prefixes)
	return nil
}

// normalizeLocations converts countries and continents to sorted upper-case codes and validates
// them.
func normalizeLocations(v *record.ClientView) error {
	for _, list := range []*[]string{&v.Countries, &v.Continents} {
		for i, s := range *list {
			(*list)[i] = strings.ToUpper(s)
		}
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}

	for _, s := range v.Continents {
		if !slices.Contains(record.Continents, s) {
			err := fmt.Errorf("unknown continent %q; valid continents: %s", phrase.Truncate(s), strings.Join(record.Continents, ", "))
			return operator.InField("continents", err)
		}
	}

	for _, s := range v.Countries {
		if !geoip.ValidCode(s) {
			err := fmt.Errorf("invalid country code %q; use two letters, for example DE (ISO 3166-1)", phrase.Truncate(s))
			return operator.InField("countries", err)
		}
	}
	return nil
}

// checkCountriesExist refuses the countries that the GeoIP database lacks, if there is one.
func checkCountriesExist(view store.Reader, v *record.ClientView) error {
	if len(v.Countries) == 0 {
		return nil
	}

	m, err := geoip.Load(view)
	if err != nil || m == nil {
		return err
	}
	known := m.Summary().Countries
	for _, s := range v.Countries {
		if !slices.Contains(known, s) {
			err := fmt.Errorf("the GeoIP database has no address in %s; `eider view geoip` lists its countries", s)
			return operator.InField("countries", err)
		}
	}
	return nil
}

// SetClientViewOfPrefix returns the change that moves a prefix to a client view, which is created if
// necessary. If name is empty, the prefix is removed from its view. A change without ops means that
// there is nothing to do.
func SetClientViewOfPrefix(view store.Reader, p netip.Prefix, name string) (record.Change, error) {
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

// RemoveClientView returns the change that removes client views, with the same precondition. It
// fails if there are records for one of them.
func RemoveClientView(view store.Reader, names ...string) (record.Change, error) {
	edit := clientViewList.Edit(view)
	for _, name := range names {
		if err := clientViewList.Remove(edit, name, &access.NotFoundError{What: "view " + phrase.Truncate(name)}); err != nil {
			return record.Change{}, err
		}
		if len(ListViewRecords(view, name, 2)) > 0 {
			return record.Change{}, fmt.Errorf("view %s still has records; `%s` lists them, `eider record remove` removes them",
				name, suggest.Command("eider view list %v", name))
		}
	}
	return edit.Change()
}

// SetGeoIP returns the change that replaces the description of the GeoIP database; nil removes it.
// It fails with geoip.ErrSuperseded if the current description is not previous.
func SetGeoIP(view store.Reader, previous, next []byte) (record.Change, error) {
	if !bytes.Equal(view.Setting(record.SettingMap), previous) {
		return record.Change{}, geoip.ErrSuperseded
	}
	edit := clientViewList.Edit(view)
	edit.Write(record.SettingMap, next)
	c, err := edit.Change()
	c.Pre = append(c.Pre, GeoIPUnchanged(previous))
	return c, err
}

// GeoIPUnchanged returns the precondition that the description of the GeoIP database is still
// value.
func GeoIPUnchanged(value []byte) record.Precondition {
	return record.SettingIs(record.SettingMap, value)
}
