package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// findUnsigned returns the existing zones that the old server signs, but the cluster does not.
func (im *Importer) findUnsigned(ctx context.Context) (map[*task]bool, error) {
	byApex := make(map[record.Name]*task)
	for i := range im.tasks {
		if task := &im.tasks[i]; task.exists && task.zone.Keys != nil && !task.zone.Unsigned {
			byApex[task.zone.Apex.Lower()] = task
		}
	}
	if len(byApex) == 0 {
		return nil, nil
	}

	signed, err := im.Node.DNSSEC(ctx, "")
	if err != nil {
		return nil, err
	}
	for i := range signed {
		apex, _ := record.ParseName(signed[i].Zone) // the node has formatted it
		delete(byApex, apex.Lower())
	}

	unsigned := make(map[*task]bool, len(byApex))
	for _, task := range byApex {
		unsigned[task] = true
	}
	return unsigned, nil
}

// planCompletion decides whether to sign an existing zone that findUnsigned has returned. It does so only
// if the zone is exactly as an interrupted import leaves it. Disabling DNSSEC, for example, raises the serial.
func (im *Importer) planCompletion(ctx context.Context, existing *task) {
	if existing.isSecondary || existing.zone.Secondary() {
		existing.addDifference("the old server signs it, but the cluster does not have the keys")
		return
	}

	// The copy keeps an unreadable file from counting as an error of a zone that needs no import.
	candidate := *existing
	im.chooseContent(ctx, &candidate)

	isUntouched := candidate.err == nil && candidate.Serial == existing.serial && im.hasSameRecords(ctx, &candidate)
	if isUntouched && im.chooseKeys(&candidate) == nil {
		candidate.completesSigning = true
		*existing = candidate
		return
	}

	existing.addDifference("the old server signs it, but the cluster does not; to replace the cluster's copy, run `%s`, "+
		"and repeat the import", suggest.Command("eider zone delete %v", existing.zone.Apex))
}

// completeSigning signs the zones that an earlier run has left unsigned.
func (im *Importer) completeSigning(ctx context.Context) error {
	for i := range im.tasks {
		if !im.tasks[i].completesSigning {
			continue
		}
		if err := im.sign(ctx, &im.tasks[i]); err != nil {
			return err
		}
	}
	return nil
}

// sign imports the DNSSEC keys of a zone and enables signing. Until then, the zone is served with
// its imported signatures, if any.
func (im *Importer) sign(ctx context.Context, task *task) error {
	if task.keys == nil {
		return nil
	}

	err := im.enableSigning(ctx, task)
	if err != nil && ctx.Err() == nil {
		im.withdraw(ctx, task, err)
		return nil
	}
	if err != nil {
		return err
	}
	im.result.Signed++

	err = im.finishSignedZone(ctx, task)
	if err != nil && ctx.Err() == nil {
		im.fail("zone "+task.zone.Apex.String(), fmt.Errorf("imported and signed, but incomplete: %w", err))
		return nil
	}
	return err
}

func (im *Importer) enableSigning(ctx context.Context, task *task) error {
	ops, err := zoneconfig.ParseSettings(task.zone.Apex, []string{"dnssec=" + task.policy})
	if err != nil {
		return err
	}

	err = im.retry(ctx, func(ctx context.Context) error { return im.Node.ImportZoneKeys(ctx, task.zone.Apex, task.keys) })
	if err != nil {
		return err
	}
	return cmp.Or(im.propose(ctx, ops...))
}

// finishSignedZone makes the changes that would have invalidated the imported signatures.
func (im *Importer) finishSignedZone(ctx context.Context, task *task) error {
	var deferred []record.Op
	if task.merged != nil {
		if err := im.raiseSerial(ctx, task.merged.latestSOA); err != nil {
			return err
		}
		deferred = task.merged.deferred
	}

	for len(deferred) > 0 {
		n := CountFitting(deferred)
		if err := cmp.Or(im.propose(ctx, deferred[:n]...)); err != nil {
			return err
		}
		im.result.Records += n
		deferred = deferred[n:]
	}

	if !task.hasSigningState {
		return nil
	}
	return cmp.Or(im.propose(ctx, record.RemoveRRsetOp("", task.zone.Apex, record.TypeBINDSigning)))
}

// raiseSerial gives a zone a later serial than that of an SOA record, unless the record is zero.
func (im *Importer) raiseSerial(ctx context.Context, soa zonefile.RR) error {
	latest, ok := record.ParseSOA(soa.Data)
	if !ok {
		return nil
	}

	zone, err := im.Node.Zone(ctx, soa.Name)
	if err != nil || int32(zone.Serial-latest.Serial) > 0 { // RFC 1982
		return err
	}
	return cmp.Or(im.propose(ctx, record.ReplaceOp(soa.Name, soa.Name, soa.Type, soa.TTL, record.WithSerial(soa.Data, latest.Serial+1))))
}

// withdraw reports a zone that the cluster has refused to sign, and deletes it if this run has created
// it and nobody has changed it. Resolvers would reject it while the parent zone has a DS record.
func (im *Importer) withdraw(ctx context.Context, task *task, cause error) {
	apex := task.zone.Apex
	task.follows = false

	if !task.exists {
		// After a timeout, the zone may be signed nevertheless.
		deletion := newChange(record.DeleteZoneOp(apex))
		deletion.Pre = []record.Precondition{record.ZoneSettingIs(apex, record.ZoneDNSSEC, nil)}
		if task.isLoaded { // a client may have changed it since
			deletion.Pre = append(deletion.Pre, record.Precondition{Kind: record.PreSerialIs, Name: apex, Serial: task.loadedSerial})
		}

		results, err := im.proposeAll(ctx, []record.Change{deletion})
		if err == nil && !slices.ContainsFunc(results, func(res record.Result) bool { return res.Status == record.Refused }) {
			im.result.Zones--
			im.result.Records -= task.loadedRecords
			im.fail("zone "+apex.String(), fmt.Errorf("deleted again, since it cannot be signed: %w", cause))
			return
		}
	}

	im.fail("zone "+apex.String(), fmt.Errorf("imported, but not signed yet: %w; remove the cause, and repeat the command", cause))
}
