package reverse

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const (
	classlessZone = "0/30." + testZone
	ipv6Zone      = "8.b.d.0.1.0.0.2.ip6.arpa."
)

var (
	modelForward = []string{"test.", "a.test.", "other."}
	modelReverse = []string{"192.in-addr.arpa.", testZone, classlessZone, ipv6Zone}
	modelHosts   = []string{"test.", "a.test.", "x.a.test.", "b.test.", "x.b.test.", "*.test.", "C.test.", "other.", "h.other.", "_s.test."}
	// modelNames lists the addresses and the names that their PTR records can have.
	modelNames = map[string][]string{
		"192.0.2.1": {"1." + testZone, "1." + classlessZone}, "192.0.2.9": {"9." + testZone}, "192.0.3.1": {"1.3.0.192.in-addr.arpa."},
		"2001:db8::a1": {"1.a." + strings.Repeat("0.", 22) + ipv6Zone}, "::ffff:192.0.2.9": nil, "198.51.100.1": nil,
	}
)

// modelZone is the content of a zone as plain data.
type modelZone struct {
	apex record.Name
	sets []record.RRset
}

func (z *modelZone) has(name record.Name, t record.Type) bool {
	return slices.ContainsFunc(z.sets, func(r record.RRset) bool { return r.Type == t && r.Name.Equal(name) })
}

// serves reports whether the zone is authoritative for a name.
func (z *modelZone) serves(all []modelZone, name record.Name) bool {
	isInChild := slices.ContainsFunc(all, func(child modelZone) bool {
		return name.In(child.apex) && len(child.apex) > len(z.apex)
	})
	isOccluded := slices.ContainsFunc(z.sets, func(r record.RRset) bool {
		delegates := r.Type == record.TypeNS && !r.Name.Equal(z.apex)
		redirects := r.Type == record.TypeDNAME && !r.Name.Equal(name)
		return name.In(r.Name) && (delegates || redirects)
	})
	return name.In(z.apex) && !isInChild && !isOccluded
}

// ptrRecord identifies a record of a reverse zone.
type ptrRecord struct{ zone, name, target string }

// ptrRecords returns the automatic PTR records with their TTLs, and the manual ones.
func ptrRecords(v *store.View) (automatic map[ptrRecord]uint32, manual map[ptrRecord]bool) {
	automatic = map[ptrRecord]uint32{}
	manual = map[ptrRecord]bool{}
	for z := range v.Zones() {
		for set := range v.RRsets(z.ID, "") {
			for _, d := range set.Data {
				if set.Type != record.TypePTR {
					break
				}
				r := ptrRecord{zone: z.Apex.String(), name: set.Name.String(), target: record.Name(d).Lower().String()}
				if v.OwnershipsOf(z.Apex, set.Name, set.Type).Of(set.Type, d).Owner == record.OwnerReverse {
					automatic[r] = set.TTL
				} else {
					manual[r] = true
				}
			}
		}
	}

	return automatic, manual
}

// modelHostsOf returns the eligible RRsets with an address, the preferred one first.
func modelHostsOf(zones []modelZone, addr string) []record.RRset {
	isAddr := func(d []byte) bool { return bytes.Equal(d, netip.MustParseAddr(addr).AsSlice()) }

	var below, apexes []record.RRset
	for _, z := range zones {
		for _, s := range z.sets {
			if !s.Type.Address() || !slices.ContainsFunc(s.Data, isAddr) {
				continue
			}
			if s.Name.Wildcard() || z.has(s.Name, record.TypePool) || !z.serves(zones, s.Name) {
				continue
			}

			if s.Name.Equal(z.apex) {
				apexes = append(apexes, s)
			} else {
				below = append(below, s)
			}
		}
	}

	canonical := func(a, b record.RRset) int { return slices.Compare(a.Name.Key(), b.Name.Key()) }
	slices.SortFunc(below, canonical)
	slices.SortFunc(apexes, canonical)
	hosts := append(below, apexes...)
	slices.SortStableFunc(hosts, func(a, b record.RRset) int { return modelRank(zones, b.Name) - modelRank(zones, a.Name) })
	return hosts
}

func modelRank(zones []modelZone, name record.Name) int {
	for _, z := range zones {
		for _, r := range z.sets {
			if r.Type == record.TypeMX && slices.ContainsFunc(r.Data, func(d []byte) bool { return name.Equal(record.Name(d[2:])) }) {
				return 2
			}
		}
	}

	if strings.Contains(name.String(), "_") {
		return 0
	}
	return 1
}

// modelChoice returns the host that replaces current, or current itself.
func modelChoice(zones []modelZone, hosts []record.RRset, current record.RRset) record.RRset {
	home := zones[slices.IndexFunc(zones, func(z modelZone) bool { return z.serves(zones, current.Name) })]
	for _, r := range hosts {
		if home.serves(zones, r.Name) && modelRank(zones, r.Name) > modelRank(zones, current.Name) {
			return r
		}
	}
	return current
}

// expectedRecords computes from scratch which automatic records must follow from a state.
func expectedRecords(v *store.View) map[ptrRecord]uint32 {
	var zones []modelZone
	for z := range v.Zones() {
		zones = append(zones, modelZone{apex: z.Apex, sets: slices.Collect(v.RRsets(z.ID, ""))})
	}
	current, manual := ptrRecords(v)
	want := maps.Clone(current)

	for _, z := range zones {
		apex := z.apex.String()
		if v.ZoneSetting(z.apex, record.ZoneReverse) == nil {
			continue
		}
		maps.DeleteFunc(want, func(r ptrRecord, _ uint32) bool { return r.zone == apex })

		for addr, names := range modelNames {
			for _, text := range names {
				name := record.MustName(text)
				hosts := modelHostsOf(zones, addr)
				isManual := z.has(name, record.TypeCNAME) || len(v.AnnotationOf(z.apex, name, record.TypePTR).Disabled) > 0
				for r := range manual {
					isManual = isManual || (r.zone == apex && r.name == text)
				}
				belongsHere := z.serves(zones, name) && strings.HasSuffix(text, classlessZone) == (apex == classlessZone)
				if isManual || len(hosts) == 0 || !belongsHere {
					continue
				}

				recordOf := func(rset record.RRset) ptrRecord {
					return ptrRecord{zone: apex, name: text, target: rset.Name.Lower().String()}
				}
				chosen := hosts[max(0, slices.IndexFunc(hosts, func(rset record.RRset) bool { return current[recordOf(rset)] != 0 }))]
				chosen = modelChoice(zones, hosts, chosen)
				want[recordOf(chosen)] = chosen.TTL
			}
		}
	}

	return want
}

// randomStep makes a random change, which the store may refuse, and returns its description.
func randomStep(f *fixture, r *rand.Rand) string {
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	addresses := slices.Sorted(maps.Keys(modelNames))
	addressLine := func(name string) string {
		addr := pick(addresses...)
		t := "A"
		if strings.Contains(addr, ":") {
			t = "AAAA"
		}
		return fmt.Sprintf("%s %s %s %s", name, pick("60", "60", "90"), t, addr)
	}

	var reverseNames []string
	for _, addr := range addresses {
		reverseNames = append(reverseNames, modelNames[addr]...)
	}

	name := pick(modelHosts...)
	reverseName := pick(reverseNames...)
	apex := pick(slices.Concat(modelForward, modelReverse)...)
	kind := []record.OpKind{record.OpAdd, record.OpRemoveRRset, record.OpRemoveRRset}[r.IntN(3)]
	var op record.Op

	switch n := r.IntN(28); {
	case n >= 24:
		op = storetest.Op(f.t, kind, pick(modelForward...)+" 60 MX 5 "+name)
	case n < 6:
		op = storetest.Op(f.t, record.OpAdd, addressLine(name))
	case n < 9:
		op = storetest.Op(f.t, record.OpRemove, addressLine(name))
	case n < 12:
		op = storetest.Op(f.t, kind, strings.Replace(name, "*", "b", 1)+pick(" 60 NS ns.other.", " 60 DNAME other.", " 60 POOL 192.0.2.1"))
	case n < 16:
		op = storetest.Op(f.t, kind,
			reverseName+pick(" 60 PTR manual.", " 60 PTR b.test.", " 60 CNAME other.", " 60 TXT x", " 60 NS ns.other."))

	case n < 17:
		op = storetest.Op(f.t, kind, "0.192.in-addr.arpa. 60 NS ns.other.")
	case n < 18:
		op = record.Op{Kind: record.OpRemoveRRset, Flags: record.OpAnnotated, Name: record.MustName(reverseName), Type: record.TypePTR}
		if kind == record.OpAdd {
			op, _ = record.AnnotateOp("", op.Name, op.Type, 60, nil, [][]byte{[]byte(record.MustName("disabled."))})
		}

	case n < 19:
		op = record.DeleteZoneOp(record.MustName(apex))
	case n < 21:
		op = record.Op{Kind: record.OpZoneUndelete, Name: record.MustName(apex)}
	case n < 23:
		op = settingOp(pick(modelReverse...), record.ZoneReverse, pick(Auto, Auto, Auto, ""))

	default:
		var lines []string
		for _, h := range modelHosts {
			if record.MustName(h).In(record.MustName(apex)) && r.IntN(2) == 0 {
				lines = append(lines, addressLine(h))
			}
		}
		f.LoadText(zoneText(apex, lines...))
		return fmt.Sprint("load ", apex, lines)
	}

	if op.Kind == record.OpRemoveRRset {
		op.Data = nil
		op.TTL = 0
	}
	res := f.Apply(record.Change{Ops: []record.Op{op}})[0]
	return fmt.Sprintf("%v %v %v %q: %v %s", op.Kind, op.Name, op.Type, op.Data, res.Status, res.Reason)
}

func TestRecordsMatchModel(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			f := newFixture(t, slices.Concat(modelForward, modelReverse)...)
			for range 300 {
				for range 1 + r.IntN(3) {
					t.Log(randomStep(f, r))
					if r.IntN(3) == 0 {
						t.Log("one round")
						f.m.round(context.Background(), f.now)
					}
				}

				if r.IntN(30) == 0 {
					t.Log("new leader")
					f.elect()
				}

				want := expectedRecords(f.View())
				_, wantManual := ptrRecords(f.View())
				f.settle()

				got, manual := ptrRecords(f.View())
				require.Equal(t, want, got, "automatic records")
				require.Equal(t, wantManual, manual, "manual records")

				for z := range f.m.failing {
					require.FailNow(t, "a change has failed", "%s: %v", z.apex, z.retry.err)
				}
			}
		})
	}
}
