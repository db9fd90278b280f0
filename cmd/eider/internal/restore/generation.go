package restore

import "github.com/eider-dns/eider/store/record"

// generationOps returns the op that gives a missing zone the generation of the backup. If that is the
// zone which the cluster has deleted, the state machine then wakes its dormant grants. A copy is a new zone.
func (s *zoneSteps) generationOps(zone *savedZone) []record.Op {
	if s.currentZones[zone.Apex.Lower()] != nil || zone.isCopy() || s.level < record.DormantGrantsLevel {
		return nil
	}

	if generation := s.setting(zone, record.ZoneGeneration); generation != nil {
		return []record.Op{record.SetZoneSettingOp(zone.Apex, record.ZoneGeneration, generation)}
	}
	return []record.Op{record.DeleteZoneSettingOp(zone.Apex, record.ZoneGeneration)}
}
