package secondary

import (
	"fmt"
	"iter"
	"log/slog"

	"github.com/eider-dns/eider/store/record"
)

// Private use types with which PowerDNS transfers ALIAS and LUA records. Other servers cannot
// compute addresses from them.
const (
	TypePowerDNSAlias record.Type = 65401
	TypePowerDNSLUA   record.Type = 65402
)

// AliasOf returns the target of an ALIAS record transferred from PowerDNS. ok is false for other
// records.
func AliasOf(t record.Type, data []byte) (target record.Name, ok bool) {
	if t != TypePowerDNSAlias {
		return "", false
	}
	target, n, err := record.NameFromWire(data)
	return target, err == nil && n == len(data)
}

// Uncomputed explains why a name with an ALIAS or LUA record from PowerDNS has no address. It
// returns an empty string for other records.
func Uncomputed(owner record.Name, t record.Type, data []byte) string {
	if target, ok := AliasOf(t, data); ok {
		return fmt.Sprintf("%v has no address, since PowerDNS sends its ALIAS to %v as TYPE65401; set outgoing-axfr-expand-alias=yes there",
			owner, target)
	}
	if t == TypePowerDNSLUA && len(data) > 2 {
		return fmt.Sprintf("%v has no %v from its LUA record, which PowerDNS sends as TYPE65402; "+
			"only PowerDNS can run it. `eider import` converts such records to POOL",
			owner, record.Type(uint16(data[0])<<8|uint16(data[1])))
	}
	return ""
}

// warnUncomputed logs a warning about the first ALIAS or LUA record from PowerDNS in a transfer.
func (rf *Refresher) warnUncomputed(apex record.Name, sets iter.Seq[record.RRset]) {
	for set := range sets {
		if set.Type != TypePowerDNSAlias && set.Type != TypePowerDNSLUA {
			continue
		}
		for _, data := range set.Data {
			if why := Uncomputed(set.Name, set.Type, data); why != "" {
				rf.options.Log.LogAttrs(rf.ctx, slog.LevelWarn, "name without address in a transferred zone",
					slog.String("zone", apex.String()), slog.String("why", why))
				return
			}
		}
	}
}

// recordsOf yields each record as a separate RRset.
func recordsOf(list []rr) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		for _, r := range list {
			if !yield(record.RRset{Name: r.owner, Type: r.t, TTL: r.ttl, Data: [][]byte{r.data}}) {
				return
			}
		}
	}
}
