package zonecmd

import (
	"iter"

	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// convertAliases yields the RRsets of a zone transferred from a primary. It converts PowerDNS ALIAS
// records to ALIAS records of Eider, unless the zone is signed or the name has other addresses. For
// each ALIAS or LUA record that it cannot convert, it calls warn.
func convertAliases(content *draft.Content, warn func(why string)) iter.Seq[record.RRset] {
	signed, addresses := false, map[record.Name]bool{}
	for set := range content.RRsets() {
		signed = signed || len(set.Sigs) > 0
		if set.Type.Address() || set.Type == record.TypeCNAME {
			addresses[set.Owner.Lower()] = true
		}
	}
	return func(yield func(record.RRset) bool) {
		for set := range content.RRsets() {
			target, ok := record.Name(""), false
			if len(set.Data) == 1 && !signed && !addresses[set.Owner.Lower()] {
				target, ok = secondary.AliasOf(set.Type, set.Data[0])
			}
			if ok {
				set.Type, set.Data = record.TypeAlias, [][]byte{[]byte(target)}
			}
			for _, data := range set.Data {
				if why := secondary.Uncomputed(set.Owner, set.Type, data); why != "" {
					warn(why)
				}
			}
			if !yield(set) {
				return
			}
		}
	}
}
