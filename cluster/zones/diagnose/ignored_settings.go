package diagnose

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// setsDependentSetting triggers for the settings whose effect depends on others.
func setsDependentSetting(_ *examination, op *record.Op) (record.Name, bool) {
	settings := [...]record.ZoneSetting{record.ZoneSerialPolicy, record.ZoneZONEMD, record.ZoneTemplate, record.ZoneFeed}
	return "", op.Kind == record.OpZoneSetting && slices.Contains(settings[:], op.Type)
}

// findIgnoredSettings reports the settings that have no effect, given the others of the zone.
func findIgnoredSettings(e *examination) {
	apex := e.zone.Apex
	reportIf := func(isIgnored bool, setting, reason string) {
		if isIgnored {
			e.report(apex, fmt.Sprintf("the setting %s of %s has no effect", setting, apex), reason)
		}
	}

	// A migration copies these settings for the time after the promotion.
	if e.hasSetting(record.ZoneSecondary) && !e.hasSetting(record.ZonePrimarySerial) && !e.hasSetting(record.ZoneMigrated) {
		reportIf(e.hasSetting(record.ZoneSerialPolicy), "serial", "a secondary zone has the serials of its primary")
		reportIf(e.hasSetting(record.ZoneZONEMD), "zonemd", "a secondary zone has the records of its primary")
	}

	role := string(e.view.ZoneSetting(apex, record.ZoneCatalog))
	feed := record.Feed(e.view.ZoneSetting(apex, record.ZoneFeed))
	reportIf(e.hasSetting(record.ZoneTemplate) && role != record.CatalogConsumer, "template", "it needs catalog=consumer")
	reportIf(feed.Notifies() && role == "", "feed", "the zone is no catalog")

	if member, err := record.DecodeMember(e.view.ZoneSetting(apex, record.ZoneMember)); err == nil {
		listsAllZones := record.Feed(e.view.ZoneSetting(member.Catalog, record.ZoneFeed)) == record.FeedAllZones
		reportIf(feed == record.FeedOff && listsAllZones, "feed=off",
			"the zone is already in the catalog; to remove it: "+suggest.Command("eider zone set %v member=", apex))
	}
}

// findRevertedPrimaries reports the primaries of a member that differ from those that its catalog assigns.
func findRevertedPrimaries(e *examination) {
	apex := e.zone.Apex
	origin, err := record.DecodeOrigin(e.view.ZoneSetting(apex, record.ZoneOrigin))
	if err != nil || string(e.view.ZoneSetting(origin.Catalog, record.ZoneCatalog)) != record.CatalogConsumer {
		return
	}

	assigned := e.view.ZoneSetting(origin.Catalog, record.ZoneTemplate)
	if assigned == nil {
		assigned = e.view.ZoneSetting(origin.Catalog, record.ZoneSecondary)
	}
	if assigned != nil && !bytes.Equal(assigned, e.view.ZoneSetting(apex, record.ZoneSecondary)) {
		e.report(apex, fmt.Sprintf("the catalog %s reverts the primaries of %s within seconds", origin.Catalog, apex),
			"set template= on the catalog, or repeat the command with from=, which detaches the zone")
	}
}

// findPendingMove reports a setting member that is not in full effect yet.
func findPendingMove(e *examination) {
	member, err := record.DecodeMember(e.view.ZoneSetting(e.zone.Apex, record.ZoneMember))
	if err != nil || member.From == "" {
		return
	}

	awaited := member.From
	if member.Step == record.MoveListed {
		awaited = member.Catalog
	}
	e.report(e.zone.Apex,
		fmt.Sprintf("%s is still moving from the catalog %s, whose secondaries can transfer it", e.zone.Apex, member.From),
		"to see which secondaries the move waits for: "+suggest.Command("eider zone propagation %v", awaited))
}
