package zoneconfig

import (
	"cmp"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// This file compares and changes the settings that a file of `eider sync` declares. Their values are texts,
// as for `eider zone set`.

// StoredSettings returns the settings that a zone has, by key.
func StoredSettings(view store.Reader, apex record.Name) (settings map[string]string) {
	for i := range zoneSettings {
		s := &zoneSettings[i]
		value := view.ZoneSetting(apex, s.number)
		if value == nil {
			continue
		}

		if settings == nil {
			settings = map[string]string{}
		}
		settings[s.key] = s.format(value)
	}
	return settings
}

// NormalizeSetting parses a setting. It returns its op, and the text that StoredSettings has afterwards, which
// is empty for a removal.
func NormalizeSetting(apex record.Name, key, text string) (op record.Op, normalized string, err error) {
	ops, err := ParseSettings(apex, []string{key + "=" + text})
	if err != nil {
		return op, "", err
	}

	op = ops[0]
	if op.DeletesSetting() || text == "" {
		return op, "", nil
	}
	return op, FormatSetting(op.Type, op.SettingValue()), nil
}

// SettingMatches reports whether a result of StoredSettings needs no change to have a normalized value.
func SettingMatches(key, stored, wanted string) bool {
	if key != dnssecSetting.key || stored == wanted {
		return stored == wanted
	}

	// While signing ends, the setting keeps its options. The cluster then removes it.
	present, _ := signer.ParsePolicy(cmp.Or(stored, dnssecSetting.emptyValue)) // both were formatted from policies
	declared, _ := signer.ParsePolicy(cmp.Or(wanted, dnssecSetting.emptyValue))
	needsForce := declared.Force && !present.Force && stored != ""
	return declared.Off && present.Off && !needsForce
}

// DeclaredZoneOps returns the ops that change settings of a zone. With create, they create a missing zone like
// `eider zone create`, and there are none for an existing one.
func DeclaredZoneOps(view store.Reader, apex record.Name, settings map[string]string, create bool) (ops []record.Op, err error) {
	if len(settings) > 0 {
		if ops, err = SettingOps(apex, settings); err != nil {
			return nil, err
		}
	}

	if !create {
		keepSigningOptions(view, ops)
		return ops, nil
	}
	if _, exists := view.FindZone(apex); exists {
		return nil, nil
	}

	defaults, err := TemplateForNewZone(Templates(view), "")
	if err != nil {
		return nil, err
	}
	return defaults.Zone(apex, nil, "", ops...)
}

// keepSigningOptions lets an op that ends signing keep the options of its zone. Unlike after `zone set`, "on"
// does not restore them: the zone would differ from its file.
func keepSigningOptions(view store.Reader, ops []record.Op) {
	for i, op := range ops {
		if !op.IsZoneSetting(record.ZoneDNSSEC) {
			continue
		}

		if policy, _ := signer.DecodePolicy(op.SettingValue()); policy.Off {
			value := signer.MergePolicy(op.SettingValue(), func(n record.ZoneSetting) []byte { return view.ZoneSetting(op.Name, n) })
			ops[i] = record.SetZoneSettingOp(op.Name, op.Type, value)
		}
	}
}
