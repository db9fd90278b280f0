package node

import (
	"slices"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A *takeover* is a change after which the cluster creates the versions of a zone that another server has created
// so far: it promotes a secondary zone, or starts to sign in the place of another signer. That server may still
// use the next serials. A secondary that has one of its versions would take it for the cluster's, and keep it
// even after its signatures have expired. So the serial jumps ahead, by ordinary ops that every release applies.

// withSerialJumps returns the changes, in which each takeover also makes the serial of its zone jump.
func withSerialJumps(open func() *store.View, changes []record.Change) []record.Change {
	if !slices.ContainsFunc(changes, mayTakeOver) {
		return changes
	}
	view := open()
	defer view.Close()

	completed := slices.Clone(changes)
	for i, change := range changes {
		if !mayTakeOver(change) {
			continue
		}

		end := slices.IndexFunc(change.Ops, func(op record.Op) bool { return op.Kind.Marker() }) // markers come last
		if end < 0 {
			end = len(change.Ops)
		}
		completed[i].Ops = slices.Concat(change.Ops[:end], serialJumpsFor(view, change.Ops), change.Ops[end:])
	}
	return completed
}

// mayTakeOver reports whether a change may be a takeover. A change that commits a load, as in a
// restore, is excluded, since it chooses its own serial.
func mayTakeOver(c record.Change) bool {
	hasTrigger := slices.ContainsFunc(c.Ops, func(op record.Op) bool { return isPromotion(op) || setsSigning(op) })
	return hasTrigger && !c.Independent && !commitsLoad(&c)
}

func isPromotion(op record.Op) bool {
	return op.IsZoneSetting(record.ZoneSecondary) && op.DeletesSetting()
}

func setsSigning(op record.Op) bool {
	return op.IsZoneSetting(record.ZoneDNSSEC) && !op.DeletesSetting()
}

// serialJumpsFor returns the further ops that the takeovers among the ops of one change need.
func serialJumpsFor(view *store.View, ops []record.Op) (jumps []record.Op) {
	for _, op := range ops {
		if !isPromotion(op) && !setsSigning(op) {
			continue
		}
		zone, exists := view.FindZone(op.Name)
		if !exists {
			continue
		}

		jump := record.SetZoneSettingOp(zone.Apex, record.ZoneSerialJump, []byte{1})
		switch {
		case isPromotion(op) && mayJumpAtPromotion(view, zone):
			jumps = append(jumps, jump, record.TouchOp(zone.Apex))
		case startsSigning(view, op) && hasOtherSigner(view, zone, ops): // this op raises the serial itself
			jumps = append(jumps, jump)
		}
	}
	return jumps
}

// mayJumpAtPromotion reports whether a zone is a secondary zone whose serial is not covered by a signature
// or a digest of another server.
func mayJumpAtPromotion(view *store.View, zone record.Zone) bool {
	if view.ZoneSetting(zone.Apex, record.ZoneSecondary) == nil {
		return false
	}
	if view.ZoneSetting(zone.Apex, record.ZoneDNSSEC) != nil {
		return true
	}
	return !hasSignedSOA(view, zone) && view.Get(zone.ID, zone.Apex.Key(), record.TypeZONEMD) == nil
}

func startsSigning(view *store.View, op record.Op) bool {
	if !setsSigning(op) || view.ZoneSetting(op.Name, record.ZoneDNSSEC) != nil {
		return false
	}
	policy, err := signer.DecodePolicy(op.SettingValue())
	return err == nil && !policy.Off
}

// hasOtherSigner reports whether a zone that the cluster does not sign shows traces of another signer. Its file
// may be unsigned, as with inline signing; its keys have then been imported, by now or by one of the ops.
func hasOtherSigner(view *store.View, zone record.Zone, ops []record.Op) bool {
	publishesKeys := view.Get(zone.ID, zone.Apex.Key(), record.TypeDNSKEY) != nil
	importsKeys := slices.ContainsFunc(ops, func(op record.Op) bool { return op.IsZoneSetting(record.ZoneKey) && op.Name.Equal(zone.Apex) })
	return publishesKeys || importsKeys || view.ZoneSetting(zone.Apex, record.ZoneKey) != nil
}

func hasSignedSOA(view *store.View, zone record.Zone) bool {
	soa := view.Get(zone.ID, zone.Apex.Key(), record.TypeSOA)
	return soa != nil && soa.SigCount() > 0
}
