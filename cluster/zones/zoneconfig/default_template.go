package zoneconfig

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// DefaultTemplate is the name of the template for primary zones that are created without one. It
// has at most an SOA record and the setting notify.
const DefaultTemplate = "*"

// DefaultsIn returns the DefaultTemplate of a list, or an empty template if the list lacks it.
func DefaultsIn(list []Template) Template {
	t, _ := TemplateNamed(list, DefaultTemplate)
	return t
}

// AddDefaults completes the ops that create one zone, of which the first is the OpZoneCreate. The zone
// keeps its serial, its own settings, and rname unless that is empty. The ops are unchanged for a
// secondary zone or a catalog, and unless t is the DefaultTemplate.
func (t *Template) AddDefaults(ops []record.Op, rname record.Name) ([]record.Op, error) {
	givesOtherRole := func(op record.Op) bool {
		return (op.IsZoneSetting(record.ZoneSecondary) || op.IsZoneSetting(record.ZoneCatalog)) && !op.DeletesSetting()
	}
	if t.Name != DefaultTemplate || slices.ContainsFunc(ops, givesOtherRole) {
		return ops, nil
	}

	if err := t.setDefaultSOA(&ops[0], rname); err != nil {
		return nil, err
	}

	settings, err := t.DefaultSettings(ops[0].Name)
	if err != nil || slices.ContainsFunc(ops, func(op record.Op) bool { return op.IsZoneSetting(record.ZoneNotify) }) {
		return ops, err
	}
	return append(ops, settings...), nil
}

// DefaultSettings returns the ops for the settings of a new zone if t is the DefaultTemplate.
func (t *Template) DefaultSettings(apex record.Name) ([]record.Op, error) {
	if t.Name != DefaultTemplate || len(t.Settings) == 0 {
		return nil, nil
	}

	for key := range t.Settings {
		if key != SettingKey(record.ZoneNotify) {
			return nil, fmt.Errorf("the template * cannot have the setting %q, only notify; use a template with another name",
				phrase.Truncate(key))
		}
	}
	return SettingOps(apex, t.Settings)
}

// setDefaultSOA copies the SOA record of the template, if it has one, into an OpZoneCreate.
func (t *Template) setDefaultSOA(create *record.Op, rname record.Name) error {
	generated, _ := record.ParseSOA(create.Data[0])
	hasSOA := false

	_, err := t.readRecords(create.Name, nil, func(rr zonefile.RR) error {
		if hasSOA || rr.Type != record.TypeSOA || !rr.Name.Equal(create.Name) {
			return fmt.Errorf("line %d: the template * can only have one SOA record, with the name @; "+
				"use a template with another name for other records", rr.Line)
		}
		hasSOA = true

		mname, _, _ := record.NameFromWire(rr.Data) // the parser has checked the data
		mailbox, _, _ := record.NameFromWire(rr.Data[len(mname):])
		numbers := rr.Data[len(mname)+len(mailbox):]
		data := slices.Concat([]byte(mname), []byte(cmp.Or(rname, mailbox)), numbers)
		create.Data[0] = record.WithSerial(data, generated.Serial)
		create.TTL = rr.TTL
		return nil
	})
	return err
}
