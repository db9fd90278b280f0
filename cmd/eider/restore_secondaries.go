package main

import (
	"context"
	"fmt"

	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store/record"
)

// createSecondary restores a secondary zone that was never transferred, and reports it like a load.
func (r *restorer) createSecondary(ctx context.Context, zone *savedZone) error {
	res, err := r.proposeChange(ctx, record.Change{Ops: secondary.Create(zone.Apex, r.setting(zone, record.ZoneSecondary))})
	if err != nil {
		return fmt.Errorf("zone %s: %w", zone.Apex, err)
	}
	r.currentZones[zone.Apex.Lower()] = &currentZone{keepsContent: true} // it may be transferred immediately
	z := r.draftZone(zone)
	z.Result = res
	return z.Done(z)
}

// printKeptSecondary reports a secondary zone whose content is not restored.
func (r *restorer) printKeptSecondary(zone *savedZone, here *currentZone) {
	result := loadResult{
		File: r.c.Args().First(), Zone: zone.Apex.String(), Status: "UNCHANGED", Serial: here.serial,
		Reason: "a secondary zone keeps the records of its primary",
	}
	// As in printLoaded, the next write notices a closed standard output.
	_ = printOutcome(r.c, result, "UNCHANGED zone=%s serial=%d%s", result.Zone, result.Serial, formatNote(result.Reason))
}
