package node

import (
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// nameAffectedZones adds the names of the zones and pools that have the problems in c. Where c has
// a count, it searches only if that is not zero.
func (cc *conditionCollector) nameAffectedZones(c *monitor.Conditions) {
	view := cc.store.View()
	defer view.Close()

	named := &c.Affected

	if c.PoolsInLastGroup+c.DisputedChecks > 0 {
		for _, p := range cc.checks.PoolStates() {
			pool := monitor.Affected{Zone: p.Zone.String(), Name: p.Name.String()}
			named.Standby.AddIf(p.IsInLastGroup, pool)
			named.Disputed.AddIf(p.IsDisputed, pool)
		}
	}

	for _, p := range cc.checks.UnprobedPools() {
		named.Unprobed.AddIf(true, monitor.Affected{Zone: p.Zone.String(), Name: p.Name.String()})
	}

	if c.ExpiredZones > 0 {
		for zone := range view.Zones() {
			if cc.dns.IsZoneExpired(zone.ID) {
				isSecondary := view.ZoneSetting(zone.Apex, record.ZoneSecondary) != nil
				named.Expired.AddIf(isSecondary, affectedZone(zone.Apex))
				named.Empty.AddIf(!isSecondary, affectedZone(zone.Apex))
			}
		}
	}

	for zone := range view.ZoneSettings(record.ZoneRestoring) {
		named.Unfinished.AddIf(true, affectedZone(zone.Apex))
	}

	if c.BlockedCatalogs > 0 {
		for zone := range view.ZoneSettings(record.ZoneCatalog) {
			st, _ := cc.catalogs.Status(zone.Apex)
			isPartlyApplied := st.Held || st.Clashes > 0 || st.Refusal != ""
			named.Catalogs.AddIf(st.Problem != "" || isPartlyApplied, affectedZone(zone.Apex))
		}
	}

	if c.OverdueLeases > 0 {
		for _, apex := range cc.expirer.OverdueZones() {
			named.Leases.AddIf(true, affectedZone(apex))
		}
	}

	if !c.LastValidExpires.IsZero() {
		named.LastValid = cc.validator.Stats().ExpiringZone.String()
		now := cc.clock.Time()
		for apex, expires := range cc.validator.Expirations() {
			named.Refused.AddIf(expires.Sub(now) < monitor.LastValidWarnBefore, monitor.Affected{Zone: apex.String(), Time: expires})
		}
	}

	wrong := cc.delegations.findWrong(view)
	for _, zone := range wrong.servers {
		named.WrongDelegation.AddIf(true, affectedZone(zone.Apex))
	}
	cc.nameSignedZones(view, c, wrong.ds)
}

// nameSignedZones adds the zones with problems of DNSSEC. verified are those in which a verification has found a wrong DS record.
func (cc *conditionCollector) nameSignedZones(view *store.View, c *monitor.Conditions, verified []record.Zone) {
	named := &c.Affected
	isVerified := map[record.Name]bool{}
	for _, zone := range verified {
		isVerified[zone.Apex] = true
		named.WrongDS.AddIf(true, affectedZone(zone.Apex))
		cc.delegations.wake() // the zone may have been restored
	}

	if c.WrongDS > 0 || !c.SignaturesExpire.IsZero() || c.RolloverWait > monitor.MaxRolloverWait.Seconds() {
		now := cc.clock.Time()
		for zone := range view.ZoneSettings(record.ZoneDNSSEC) {
			s := cc.signer.Summary(zone.Apex)
			at := func(t time.Time) monitor.Affected { return monitor.Affected{Zone: zone.Apex.String(), Time: t} }
			named.WrongDS.AddIf(s.WrongDS && !isVerified[zone.Apex], affectedZone(zone.Apex))
			named.Expiring.AddIf(!s.Overdue.IsZero(), at(s.Overdue))
			named.Waiting.AddIf(!s.WaitingSince.IsZero() && now.Sub(s.WaitingSince) > monitor.MaxRolloverWait, at(s.WaitingSince))
		}
	}

	for _, apex := range cc.signer.RevokedConfirmations() {
		named.RevokedDS.AddIf(true, affectedZone(apex))
	}

	// Until here, the count had only the findings of the signer, without those of verifications.
	c.WrongDS = named.WrongDS.Total
}

func affectedZone(apex record.Name) monitor.Affected { return monitor.Affected{Zone: apex.String()} }
