package powerdns

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// luaRecord combines the LUA records for A and AAAA of one name.
type luaRecord struct {
	luaAnswer
	ttl uint32
}

// convertLUA converts a LUA record and reports whether Eider has an equivalent. The result is
// written at the end of the zone, since a name may have a LUA record for each address type.
func (r *reader) convertLUA(d *domain, row row) bool {
	d.noteConversion(row)

	kind, la, err := parseLUA(row.content)
	if err == nil && row.disabled {
		err = errDisabled
	}
	name := strings.ToLower(strings.TrimSuffix(row.name, "."))
	previous, hasPrevious := d.luaRecords[name]
	if err == nil && hasPrevious && previous.check != la.check {
		err = errDifferentChecks
	}
	if err != nil {
		r.plan.NotImported(d.at, "`eider record set` with a POOL, or a program that changes records by DNS UPDATE",
			"LUA record of %s for %s in zone %s: %v", row.name, kind, d.name, err)
		return false
	}
	if la.warnings != "" {
		r.plan.Difference(d.at, "", "LUA record of %s for %s in zone %s: %s", row.name, kind, d.name, la.warnings)
	}

	if hasPrevious {
		la.weights = mergeWeights(&previous.luaAnswer, &la)
		for i, group := range la.groups {
			if i == len(previous.groups) {
				previous.groups = append(previous.groups, nil)
			}
			previous.groups[i] = append(previous.groups[i], group...)
		}
		la.groups = previous.groups
		la.emptyIfDown = la.emptyIfDown || previous.emptyIfDown
	}

	if d.luaRecords == nil {
		d.luaRecords = make(map[string]luaRecord)
	}
	d.luaRecords[name] = luaRecord{la, row.ttl}
	return true
}

// mergeWeights returns the weights of the addresses of both records, or nil if neither has weights.
// The default weight is 1.
func mergeWeights(a, b *luaAnswer) map[netip.Addr]int {
	if a.weights == nil && b.weights == nil {
		return nil
	}
	out := make(map[netip.Addr]int)
	for _, c := range [...]*luaAnswer{a, b} {
		for _, address := range slices.Concat(c.groups...) {
			out[address] = 1
			if c.weights != nil {
				out[address] = c.weights[address]
			}
		}
	}
	return out
}

// endZone writes the records that depend on the rest of the zone.
func (r *reader) endZone(d *domain) {
	others := r.addressesNextToLUA(d)
	for _, name := range slices.Sorted(maps.Keys(d.luaRecords)) {
		c := d.luaRecords[name]
		needsPool := c.check.Kind != "" || c.weights != nil
		if needsPool && d.servers[name] {
			r.plan.Difference(d.at, "",
				"LUA record of %s in zone %s: a name server needs fixed addresses, so all are imported as static records", name, d.name)
			needsPool = false
		}

		if needsPool {
			r.writePool(d, name, c, others[name])
		} else {
			r.writeStaticAddresses(name, c)
		}
	}

	r.addAutoHints(d, r.start)
}

// writePool writes the POOL record for the LUA records of a name. Its static addresses, others,
// move into the pool.
func (r *reader) writePool(d *domain, name string, c luaRecord, others []writtenAddress) {
	for _, other := range others {
		if slices.Contains(slices.Concat(c.groups...), other.Addr) {
			continue
		}
		c.groups[0] = append(c.groups[0], other.Addr)
		if c.weights != nil {
			c.weights[other.Addr] = 1
		}
	}

	pool := record.Pool{Groups: c.groups, Weights: c.weights, Nothing: c.emptyIfDown, Check: c.check}
	if _, err := record.ParsePool(pool.String()); err != nil {
		r.plan.NotImported(d.at, "`eider record set` with a POOL", "LUA record of %s in zone %s: %v", name, d.name, err)
		return
	}

	for _, other := range others {
		r.spool.commentOut(other.at)
		r.plan.Difference(d.at, "", "address %v of %s becomes part of the POOL for its LUA record and is also health-checked",
			other.Addr, name)
	}
	r.spool.add("%s. %d IN POOL %s", name, c.ttl, pool.String())
}

// writeStaticAddresses writes an A or AAAA record for each address in the LUA records of a name.
func (r *reader) writeStaticAddresses(name string, c luaRecord) {
	for _, group := range c.groups {
		for _, a := range group {
			kind := record.TypeA
			if a.Is6() {
				kind = record.TypeAAAA
			}
			r.spool.add("%s. %d IN %v %v", name, c.ttl, kind, a)
		}
	}
}

// writtenAddress is an A or AAAA record in the spool.
type writtenAddress struct {
	netip.Addr
	at int64 // offset of its line
}

// addressesNextToLUA returns the A and AAAA records of names that also have LUA records. They must
// become part of the POOL, which generates all addresses of its name.
func (r *reader) addressesNextToLUA(d *domain) map[string][]writtenAddress {
	if len(d.luaRecords) == 0 || r.spool.flush() != nil {
		return nil
	}
	text, err := r.spool.from(r.start)(context.Background())
	if err != nil {
		return nil // the import reads the same text and reports the error
	}
	out := make(map[string][]writtenAddress)
	at := r.start
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) == 5 && (words[3] == "A" || words[3] == "AAAA") {
			name := strings.ToLower(strings.TrimSuffix(words[0], "."))
			if a, err := netip.ParseAddr(words[4]); err == nil && d.luaRecords[name].groups != nil {
				out[name] = append(out[name], writtenAddress{a, at})
			}
		}
		at += int64(len(line))
	}
	return out
}
