package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
)

// repeatsLastVersion reports whether a load has exactly the content that its zone has at the serial
// last, or had when it was deleted. The serial then still identifies one version.
func (lo *loadOps) repeatsLastVersion(load *zoneState, last uint32) bool {
	if z := lo.ch.zoneAt(load.apexKey); z != nil {
		return lo.sameContent(load.id, z.id)
	}
	list := lo.retained.versionsOf(load.apexKey)
	i := slices.IndexFunc(list, func(k codec.Retained) bool { return k.Deleted && k.Serial == last })
	return i >= 0 && lo.sameContent(load.id, list[i].ID)
}

// sameContent reports whether two contents have the same RRsets and signatures.
func (lo *loadOps) sameContent(id, other uint32) bool {
	for _, space := range layout.OfContent {
		if !layout.HoldsSet(space) {
			continue
		}
		sets := 0
		otherKey := layout.AppendID(nil, space, other)
		for key, set := range scan.SetsIn(lo.tree.Root, space, id) {
			otherKey = append(otherKey[:layout.IDLen], key[layout.IDLen:]...)
			if val, ok := lo.tree.Get(otherKey); !ok || !set.EqualFold(val) {
				return false
			}
			sets++
		}
		for range scan.SetsIn(lo.tree.Root, space, other) {
			sets--
		}
		if sets != 0 {
			return false
		}
	}
	return true
}

// discardRepeatedLoad closes a load that has the content of its zone. Unless the change has other
// ops, its result is record.Unchanged.
func (lo *loadOps) discardRepeatedLoad(load *zoneState) {
	lo.closeLoad(load.loadID, load.id)
	if !slices.ContainsFunc(lo.ch.ops, func(op record.Op) bool { return op.Load != load.loadID && !op.Kind.Marker() }) {
		lo.ch.changed = false
	}
}
