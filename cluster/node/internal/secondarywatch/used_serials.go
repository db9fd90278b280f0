package secondarywatch

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/transfer/zonecopy"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/zoneindex"
	"github.com/eider-dns/eider/zonefile"
)

// usedSerial is a zone with a reused serial. It is described once, and not for each status.
type usedSerial struct {
	zone    record.Zone
	finding monitor.SecondaryFinding
}

// addUsedSerials adds the zones whose secondaries may have other records under the same or a later serial.
func (s *Survey) addUsedSerials(list *findingList, view *store.View, targets zonecopy.TargetFinder) {
	examine := func(zone record.Zone) (usedSerial, bool) {
		used, isUsed := record.UsedSerial(view.ZoneSetting(zone.Apex, record.ZoneUsedSerial), zone.Serial)
		return usedSerial{zone, monitor.SecondaryFinding{
			Zone: zone.Apex.String(),
			Cause: fmt.Sprintf("zone %v has serial %d, but its secondaries may keep the records of a replaced version with serial %d",
				zone.Apex, zone.Serial, used),
			Next: adviseUsedSerial(view, zone, used),
		}}, isUsed
	}

	for _, used := range s.usedSerials.Search(view, zoneindex.Query[usedSerial]{Setting: record.ZoneUsedSerial, Examine: examine}) {
		if len(zonecopy.Holders(view, used.zone, targets)) > 0 {
			list.add("serial_reused", used.finding)
		}
	}
}

// adviseUsedSerial returns the ways to replace the copies of the secondaries.
func adviseUsedSerial(view *store.View, zone record.Zone, used uint32) string {
	retransfer := fmt.Sprintf("force a whole transfer on each secondary, and then run `%s`",
		suggest.Command("eider zone set %v used-serial=", zone.Apex))
	has := func(setting record.ZoneSetting) bool { return view.ZoneSetting(zone.Apex, setting) != nil }
	soa := view.Get(zone.ID, zone.Apex.Key(), record.TypeSOA)

	switch {
	case soa == nil, has(record.ZonePrimarySerial): // neither its primary nor a user chooses its serials
		return retransfer
	case has(record.ZoneSecondary):
		return fmt.Sprintf("set a serial after %d at its primary; or %s", used, retransfer)
	case soa.SigCount() > 0 && !has(record.ZoneDNSSEC):
		return fmt.Sprintf("load a version with a serial after %d from its signer; or %s", used, retransfer)
	}

	later := record.WithSerial(soa.First(), record.SerialIncrement.Next(used, 0))
	command := suggest.Command("eider record set %v SOA %v", zone.Apex, zonefile.FormatRData(record.TypeSOA, later))
	return fmt.Sprintf("run `%s`; or %s", command, retransfer)
}
