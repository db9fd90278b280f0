package zoneconfig

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// primariesSetting makes a zone a secondary zone.
var primariesSetting = zoneSetting{
	key:         "primaries",
	number:      record.ZoneSecondary,
	restore:     restored,
	defaultText: "none",
	help: "makes the zone secondary: ADDR[@PORT][%KEY],... are its primaries in order of preference, " +
		"with the TSIG key KEY of the cluster; tls://ADDR[@PORT][%KEY][#NAME] uses TLS and verifies the name NAME (or the key: " +
		"#pin-sha256=PIN); without it the primary is not authenticated",
	parse:  parseWith(secondary.ParsePrimaries, secondary.EncodePrimaries),
	format: formatWith(secondary.DecodePrimaries, secondary.FormatPrimaries),
}

// Zone settings for catalog zones (RFC 9432).
var (
	catalogSetting = zoneSetting{
		key: "catalog", number: record.ZoneCatalog, restore: restored, defaultText: "none",
		help: "producer: the zone is a catalog that lists member zones for secondaries (RFC 9432); " +
			"consumer: create and delete the zones listed in a catalog transferred from a primary",
		parse: func(text string) ([]byte, error) {
			if text != record.CatalogProducer && text != record.CatalogConsumer {
				return nil, fmt.Errorf("unknown catalog role %q; valid roles: %s, %s",
					phrase.Truncate(text), record.CatalogProducer, record.CatalogConsumer)
			}
			return []byte(text), nil
		},
		format: formatText,
	}
	memberSetting = zoneSetting{
		key: "member", number: record.ZoneMember, restore: restored, defaultText: "none",
		help: "CATALOG[,GROUP]: list the zone in this catalog of the cluster, in this group",
		parse: func(text string) ([]byte, error) {
			apex, group, _ := strings.Cut(text, ",")
			name, err := zonefile.ParseName(apex)
			if err != nil {
				return nil, err
			}
			value := record.Member{Catalog: name, Group: group}.Encode()
			_, err = record.DecodeMember(value)
			return value, err
		},
		format: formatWith(record.DecodeMember, func(m record.Member) string {
			if m.Group == "" {
				return m.Catalog.String()
			}
			return m.Catalog.String() + "," + m.Group
		}),
	}
	feedSetting = zoneSetting{
		key: "feed", number: record.ZoneFeed, restore: restored, defaultText: "none",
		help: "notify: the members of this catalog also use its notify; all-zones: the same, and new zones join this catalog; " +
			"off: this zone stays out of the catalog of all zones",
		parse: parseWith(record.ParseFeed, func(f record.Feed) ([]byte, error) { return []byte(f), nil }), format: formatText,
	}
	templateSetting = zoneSetting{
		key: "template", number: record.ZoneTemplate, restore: restored, defaultText: "the catalog's own primaries",
		help:  "primaries of the member zones of a consumed catalog; same format as primaries",
		parse: primariesSetting.parse, format: primariesSetting.format,
	}
	originSetting = zoneSetting{
		key: "from", number: record.ZoneOrigin, restore: restored, defaultText: "not created by a catalog",
		help: "read-only: the catalog that created the zone, its label and its group; from= detaches the zone from the catalog",
		parse: func(string) ([]byte, error) {
			return nil, errors.New("this setting is managed by catalogs; only from= is allowed, which detaches the zone")
		},
		format: formatWith(record.DecodeOrigin, func(o record.Origin) string {
			return strings.TrimSuffix(o.Catalog.String()+","+o.ID+","+o.Group, ",")
		}),
	}
	usedSerialSetting = zoneSetting{
		key: "used-serial", number: record.ZoneUsedSerial, restore: notRestored, defaultText: "none",
		help: "read-only: the serial of a replaced version that secondaries may keep; used-serial= states that none has it",
		parse: func(string) ([]byte, error) {
			return nil, errors.New("this setting is managed by the cluster; only used-serial= is allowed, which removes it")
		},
		format: func(value []byte) string {
			serial, _ := record.UsedSerial(value, 0)
			return fmt.Sprint(serial)
		},
	}
)

// UnnotifiedSecondaries describes the secondaries of a zone's catalogs that its settings do not notify.
// With "off" or "only:", it considers only catalogs whose members otherwise use their targets.
func UnnotifiedSecondaries(view record.ZoneSettingReader, apex record.Name) (notes []string) {
	own := notify.Configured(view, apex)
	for _, catalog := range record.CatalogsOf(view, apex) {
		others, _ := notify.Decode(view.ZoneSetting(catalog, record.ZoneNotify)) // an invalid one has no targets
		others.Only = false
		others.Targets = slices.DeleteFunc(others.Targets, func(to notify.Target) bool {
			return slices.ContainsFunc(own.Targets, func(t notify.Target) bool { return t.Addr == to.Addr })
		})
		switch {
		case len(others.Targets) == 0:
		case own.Off || own.Only:
			if record.Feed(view.ZoneSetting(catalog, record.ZoneFeed)).Notifies() {
				notes = append(notes, fmt.Sprintf("secondaries of the catalog %v get changes of this zone only at their next refresh, "+
					"and --wait ignores them: %v; to notify them, remove off or only: from the setting notify", catalog, others))
			}
		default:
			notes = append(notes, fmt.Sprintf("secondaries of the catalog %v are not notified of changes of this zone, "+
				"unless they are its name servers: %v; to notify them: %s",
				catalog, others, suggest.Command("eider zone set %v feed=notify", catalog)))
		}
	}
	return notes
}

// ConfirmRemovals returns the change that allows a catalog, at this serial, to reset and remove any
// number of zones.
func ConfirmRemovals(apex record.Name, serial uint32) record.Change {
	return record.Change{
		Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: serial}},
		Ops: []record.Op{record.SetZoneSettingOp(apex, record.ZoneConfirmed, strconv.AppendUint(nil, uint64(serial), 10))},
	}
}

// HoldCatalog returns the ops that keep a catalog of the cluster from all secondaries.
func HoldCatalog(apex record.Name) []record.Op {
	return []record.Op{
		record.SetZoneSettingOp(apex, record.ZoneHeld, []byte("restore")),
		record.DeleteZoneSettingOp(apex, record.ZoneConfirmed),
	}
}

// ReleaseCatalog returns the ops that let a catalog of the cluster replace all copies before a serial.
func ReleaseCatalog(apex record.Name, serial uint32) []record.Op {
	return append(ConfirmRemovals(apex, serial).Ops, record.DeleteZoneSettingOp(apex, record.ZoneHeld))
}
