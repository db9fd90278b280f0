package secondaries

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// addUsedSerials adds the zones whose secondaries may have other records under the same or a later serial.
func (s *Survey) addUsedSerials(list *findingList, view *store.View, targets TargetFinder) {
	for _, zone := range zonesWith(&s.usedSerials, view, record.ZoneUsedSerial) {
		used, isUsed := record.UsedSerial(view.ZoneSetting(zone.Apex, record.ZoneUsedSerial), zone.Serial)
		if !isUsed || len(secondariesOf(view, zone, targets)) == 0 {
			continue
		}

		list.add("serial_reused", zone.Apex, func() monitor.SecondaryFinding {
			return monitor.SecondaryFinding{
				Zone: zone.Apex.String(),
				Cause: fmt.Sprintf("zone %v has serial %d, but its secondaries may keep the records of a replaced version with serial %d",
					zone.Apex, zone.Serial, used),
				Next: adviseUsedSerial(view, zone, used),
			}
		})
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
