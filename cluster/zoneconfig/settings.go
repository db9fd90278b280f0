// Package zoneconfig parses and formats zone settings, templates and client views, and builds the
// changes that store them. It proposes nothing.
package zoneconfig

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/nameserver/reverse"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/zonemd"
)

// zoneSetting defines a setting of a zone.
type zoneSetting struct {
	key         string
	number      record.ZoneSetting
	help        string                                      // description and format of the value
	defaultText string                                      // effective value without the setting
	emptyValue  string                                      // value of KEY=; empty: remove the setting
	parse       func(text string) (value []byte, err error) // nil removes the setting
	format      func(value []byte) string
}

// parseWith returns the parse function of a setting with a typed value.
func parseWith[T any](parse func(string) (T, error), encode func(T) ([]byte, error)) func(string) ([]byte, error) {
	return func(text string) ([]byte, error) {
		v, err := parse(text)
		if err != nil {
			return nil, err
		}
		return encode(v)
	}
}

// formatWith returns the format function of such a setting. For an invalid value, that function
// returns the error text.
func formatWith[T any](decode func([]byte) (T, error), format func(T) string) func([]byte) string {
	return func(value []byte) string {
		v, err := decode(value)
		if err != nil {
			return err.Error()
		}
		return format(v)
	}
}

func formatText(value []byte) string { return string(value) }

// zoneSettings contains all settings in display order.
var zoneSettings = []zoneSetting{
	{
		key: "serial", number: record.ZoneSerialPolicy, defaultText: string(record.SerialIncrement),
		help: "how serials are incremented: increment, unixtime or dateserial (YYYYMMDDnn); they never decrease",
		parse: func(text string) ([]byte, error) {
			p, err := record.ParseSerialPolicy(text)
			return []byte(p), err
		},
		format: formatText,
	},
	{
		key: "journal", number: record.ZoneJournal, help: journalHelp, defaultText: defaultJournal,
		parse: parseJournal, format: formatJournal,
	},
	{
		key: "notify", number: record.ZoneNotify, defaultText: "the zone's name servers",
		help:  "secondaries to notify in addition to the zone's name servers: ADDR[@PORT][%KEY],...; only:ADDR,... to notify only these; off to notify none",
		parse: parseWith(notify.Parse, notify.Setting.Encode), format: formatWith(notify.Decode, notify.Setting.String),
	},
	{
		key: "zonemd", number: record.ZoneZONEMD, defaultText: "off",
		help: fmt.Sprintf("digest of the zone (RFC 8976), updated with each change: sha384, sha512 or off; for zones with up to %d records, including signatures", store.MaxZONEMDRecords),
		parse: func(text string) ([]byte, error) {
			if text == "off" {
				return nil, nil
			}
			_, err := zonemd.ParseAlgorithm(text)
			return []byte(text), err
		},
		format: formatText,
	},
	guardSetting,
	{
		key: "reverse", number: record.ZoneReverse, defaultText: "off",
		help: "auto: the PTR records of this reverse zone follow the A and AAAA records of the cluster; off: they remain as they are; " +
			"exclude: the addresses of this forward zone get no PTR records",
		parse: reverse.ParseSetting, format: formatText,
	},
	dnssecSetting,
	validationSetting,
	parentSetting,
	primariesSetting,
	catalogSetting,
	memberSetting,
	templateSetting,
	originSetting,
}

// SettingsHelp returns one line per setting.
func SettingsHelp() string {
	var b strings.Builder
	width := 0
	for _, s := range zoneSettings {
		width = max(width, len(s.key))
	}
	for _, s := range zoneSettings {
		fmt.Fprintf(&b, "   %-*s %s\n", width, s.key, s.help)
	}
	return b.String()
}

// ParseSettings converts arguments of the form KEY=VALUE to ops. KEY= removes a setting.
func ParseSettings(apex record.Name, args []string) ([]record.Op, error) {
	var ops []record.Op
	used := make(map[string]bool)
	for _, arg := range args {
		key, text, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, fmt.Errorf("invalid setting %q: expected KEY=VALUE, for example serial=unixtime", operator.Truncate(arg))
		}
		setting, err := findZoneSetting(key)
		if err != nil {
			return nil, err
		}
		if used[setting.key] {
			return nil, fmt.Errorf("%s is given twice", setting.key)
		}
		used[setting.key] = true
		op := record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: setting.number}
		if text = cmp.Or(text, setting.emptyValue); text != "" {
			value, err := setting.parse(text)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", setting.key, err)
			}
			if len(value) > record.MaxSetting {
				return nil, fmt.Errorf("%s: the value has %d bytes; the maximum is %d", setting.key, len(value), record.MaxSetting)
			}
			if value != nil {
				op.Data = [][]byte{value}
			}
		}
		ops = append(ops, op)
	}
	return ops, nil
}

func findZoneSetting(key string) (zoneSetting, error) {
	var keys []string
	for _, s := range zoneSettings {
		if s.key == key {
			return s, nil
		}
		keys = append(keys, s.key)
	}
	return zoneSetting{}, fmt.Errorf("unknown zone setting %q; valid settings: %s", operator.Truncate(key), strings.Join(keys, ", "))
}

// ZoneSettingInfo is one setting of a zone.
type ZoneSettingInfo struct {
	Key   string `json:"key"`
	Value string `json:"value"`         // effective value
	Set   bool   `json:"set,omitempty"` // false: Value is the default
	Help  string `json:"help,omitempty"`
}

// Settings returns all settings of a zone with their descriptions.
func Settings(view operator.Reader, zone record.Zone) []ZoneSettingInfo {
	list := make([]ZoneSettingInfo, len(zoneSettings))
	for i, s := range zoneSettings {
		list[i] = ZoneSettingInfo{Key: s.key, Value: s.defaultText, Help: s.help}
		if value := view.ZoneSetting(zone.Apex, s.number); value != nil {
			list[i].Value, list[i].Set = s.format(value), true
		}
	}
	return list
}

// SettingOps returns the ops that set or, for empty values, remove settings of a zone. The keys are
// those of `zone set`.
func SettingOps(apex record.Name, in map[string]string) ([]record.Op, error) {
	in = maps.Clone(in)
	var args []string
	for _, s := range zoneSettings { // in a fixed order, so that equal requests result in equal changes
		if text, ok := in[s.key]; ok {
			args = append(args, s.key+"="+text)
			delete(in, s.key)
		}
	}
	for key := range in {
		_, err := findZoneSetting(key)
		return nil, err
	}
	if len(args) == 0 {
		return nil, errors.New("missing settings")
	}
	return ParseSettings(apex, args)
}

// SettingKey returns the key of a zone setting.
func SettingKey(n record.ZoneSetting) string {
	for i := range zoneSettings {
		if zoneSettings[i].number == n {
			return zoneSettings[i].key
		}
	}
	return fmt.Sprintf("setting %d", n)
}
