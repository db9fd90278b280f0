package main

import (
	"context"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/record"
)

// signingOps returns the operations that restore the keys of a signed zone. They belong to the
// change that publishes the content: without current signatures, resolvers with a DS record would
// reject the zone. A zone that is already signed here keeps its current keys, which resolvers have
// cached.
func (r *restorer) signingOps(apex record.Name) (ops []record.Op) {
	zone := r.savedZones[apex.Lower()]
	policy := r.setting(zone, record.ZoneDNSSEC)
	if here := r.currentZones[apex.Lower()]; policy == nil || here != nil && here.isSigned || r.keysUnreadable[apex.Lower()] {
		return nil
	}
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		if v := r.setting(zone, n); v != nil {
			ops = append(ops, record.Op{Kind: record.OpZoneSetting, Flags: record.OpSigner, Owner: zone.Apex, Type: n, Data: [][]byte{v}})
		}
	}
	if v := r.setting(zone, record.ZoneSigning); v != nil {
		ops = append(ops, record.Op{Kind: record.OpZoneSetting, Flags: record.OpSigner, Owner: zone.Apex, Type: record.ZoneSigning, Data: [][]byte{signer.RestoredState(v, time.Now().Unix())}})
	}
	return append(ops, record.Op{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: record.ZoneDNSSEC, Data: [][]byte{policy}})
}

// restoreSigning restores the DNSSEC settings, and keys that could not be restored with the
// content.
func (r *restorer) restoreSigning(ctx context.Context) error {
	for _, zone := range r.zones {
		policy := r.setting(zone, record.ZoneDNSSEC)
		if policy == nil {
			continue
		}
		made, err := r.node.GeneratedRecords(ctx, zone.Apex)
		if err != nil {
			return err
		}
		ops := r.signingOps(zone.Apex)
		if made.Signatures {
			ops = []record.Op{{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: record.ZoneDNSSEC, Data: [][]byte{policy}}}
		}
		if len(ops) == 0 { // signing was disabled during the restore
			continue
		}
		if err := r.propose(ctx, "signing of zone "+zone.Apex.String(), ops); err != nil {
			return err
		}
	}
	return nil
}
