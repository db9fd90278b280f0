package reverse

import (
	"errors"
	"fmt"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Auto is the value of record.ZoneReverse that enables automatic PTR records.
const Auto = record.ReverseAuto

// Exclude is the value of record.ZoneReverse for a forward zone whose addresses get no PTR records.
const Exclude = "exclude"

// ParseSetting returns the value of record.ZoneReverse for its text. It is nil for "off".
func ParseSetting(text string) ([]byte, error) {
	switch text {
	case Auto, Exclude:
		return []byte(text), nil
	case "off":
		return nil, nil
	}
	return nil, errors.New("expected auto, off or exclude")
}

// CheckChange returns an error if a change would leave the setting on a zone that cannot have it.
// It calls view only for changes of the relevant settings.
func CheckChange(view func() *store.View, c *record.Change) error {
	for i := range c.Ops {
		op := &c.Ops[i]
		isRelevant := op.Kind == record.OpZoneSetting && (op.Type == record.ZoneReverse || op.Type == record.ZoneSecondary)
		if !isRelevant || op.DeletesSetting() || !op.Name.Valid() {
			continue
		}
		if op.Type == record.ZoneReverse && string(op.SettingValue()) == Exclude {
			if op.Name.IsReverse() {
				return fmt.Errorf("cannot set reverse=exclude: %s is a reverse zone; set it on a forward zone, or use reverse=off",
					op.Name)
			}
			continue
		}
		if _, ok := rangeOf(op.Name); !ok {
			if op.Type == record.ZoneReverse {
				return fmt.Errorf("cannot set reverse=auto: %s is not the reverse zone of a network; "+
					"set it on a zone such as 2.0.192.in-addr.arpa, 0/25.2.0.192.in-addr.arpa or 8.b.d.0.1.0.0.2.ip6.arpa",
					op.Name)
			}
			continue
		}
		switch {
		case !hasSettingAfter(view, c, op.Name, record.ZoneReverse) || !hasSettingAfter(view, c, op.Name, record.ZoneSecondary):
		case op.Type == record.ZoneReverse:
			return fmt.Errorf("cannot set reverse=auto: %s is a secondary zone; "+
				"maintain its PTR records at the primary, or also set primaries= to make it a primary zone",
				op.Name)
		default:
			return fmt.Errorf("cannot make %s a secondary zone: it has reverse=auto; also set reverse=off", op.Name)
		}
	}
	return nil
}

// hasSettingAfter reports whether a zone has a setting once a change is applied.
func hasSettingAfter(view func() *store.View, c *record.Change, apex record.Name, n record.ZoneSetting) bool {
	v := view()
	defer v.Close()
	has := v.ZoneSetting(apex, n) != nil
	for i := range c.Ops {
		switch op := &c.Ops[i]; {
		case !op.Name.Equal(apex):
		case op.Kind == record.OpZoneDelete:
			has = false
		case op.Kind == record.OpZoneSetting && op.Type == n:
			has = !op.DeletesSetting()
		}
	}
	return has
}
