package apply_test

import (
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func ruleOp(slot record.Setting, text string) record.Op {
	return record.Op{Kind: record.OpSetting, Type: record.SettingRules + slot, Data: [][]byte{[]byte(text)}}
}

const closingRule = `{"zone":"a.test.","prefixes":["192.0.2.0/24"],"allow":["query"]}`

// newFedStore returns a store in which new zones join the catalog all.test, which a secondary gets.
func newFedStore(t *testing.T) *storetest.Store {
	t.Helper()
	s := storetest.New(t)
	s.Must(newZone(t, record.OpZoneCreate, "other.test.", 1), zoneSet("other.test.", record.ZoneCatalog, "producer"))
	applyFed(s, newZone(t, record.OpZoneCreate, "all.test.", 1), zoneSet("all.test.", record.ZoneCatalog, "producer"),
		zoneSet("all.test.", record.ZoneFeed, "all-zones"),
		zoneSet("all.test.", record.ZoneNotify, `{"targets":[{"addr":"192.0.2.7:53"}]}`),
		ruleOp(0, `{"zone":"all.test.","key":"k.","allow":["transfer"],"members":true}`))
	return s
}

// applyFed applies ops as one change.
func applyFed(s *storetest.Store, ops ...record.Op) record.Result {
	return s.Apply(record.Change{Ops: ops})[0]
}

func isFed(s *storetest.Store, apex string) bool {
	v := s.View()
	defer v.Close()
	return slices.Contains(record.CatalogsOf(v, name(apex)), name("all.test."))
}

func TestNewZonesJoinTheCatalogOfAllZones(t *testing.T) {
	for _, tt := range []struct {
		rule  string
		with  []record.Op
		joins bool
	}{
		{"a plain zone", nil, true},
		{"a secondary zone", []record.Op{zoneSet("a.test.", record.ZoneSecondary, `{"primaries":["192.0.2.8"]}`)}, true},
		{"one that follows the secondary", []record.Op{zoneSet("a.test.", record.ZoneSecondary, `{"primaries":["192.0.2.7%k"]}`)}, false},
		{"a rule for queries", []record.Op{ruleOp(1, closingRule)}, false},
		{"feed=off", []record.Op{zoneSet("a.test.", record.ZoneFeed, "off")}, false},
		{"an empty member=", []record.Op{member("a.test.", "", "")}, false},
		{"another catalog", []record.Op{member("a.test.", "other.test.", "")}, false},
		{"a catalog", []record.Op{zoneSet("a.test.", record.ZoneCatalog, "producer")}, false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := newFedStore(t)
			res := applyFed(s, append([]record.Op{newZone(t, record.OpZoneCreate, "a.test.", 1)}, tt.with...)...)
			if res.Status != record.OK || isFed(s, "a.test.") != tt.joins {
				t.Errorf("got %v (%s), member: %v, want %v", res.Status, res.Reason, isFed(s, "a.test."), tt.joins)
			}
		})
	}
}

func TestPublishedZonesAreNotClosed(t *testing.T) {
	closing := ruleOp(1, closingRule)
	for _, tt := range []struct {
		rule     string
		ops      []record.Op
		want     record.Status
		isMember bool
	}{
		{"a rule for queries", []record.Op{closing}, record.Refused, true},
		{"the role of a catalog", []record.Op{zoneSet("a.test.", record.ZoneCatalog, "producer")}, record.Refused, true},
		{"a forced rule does not withdraw the zone", []record.Op{closing, record.OverrideAllOp()}, record.OK, true},
		{"after member=", []record.Op{member("a.test.", "", ""), closing}, record.OK, false},
		{"a second catalog of all zones", []record.Op{zoneSet("other.test.", record.ZoneFeed, "all-zones")}, record.Refused, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := newFedStore(t)
			applyFed(s, newZone(t, record.OpZoneCreate, "a.test.", 1))
			if res := applyFed(s, tt.ops...); res.Status != tt.want || isFed(s, "a.test.") != tt.isMember {
				t.Errorf("got %v (%s), member: %v", res.Status, res.Reason, isFed(s, "a.test."))
			}
		})
	}
}

func TestUndeleteDoesNotPublishClosedZones(t *testing.T) {
	const feedsOther = `{"zone":"other.test.","key":"k.","allow":["transfer"],"members":true}`
	closing := ruleOp(1, closingRule)
	for _, tt := range []struct {
		rule, catalog string
		rules         []record.Op
		rejoins       bool
	}{
		{"an open zone", "all.test.", nil, true},
		{"a closed zone", "all.test.", []record.Op{closing}, false},
		{"a catalog without a rule for members", "other.test.", []record.Op{closing}, true},
		{"a catalog with one", "other.test.", []record.Op{closing, ruleOp(2, feedsOther)}, false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := newFedStore(t)
			applyFed(s, newZone(t, record.OpZoneCreate, "a.test.", 1), member("a.test.", tt.catalog, ""))
			applyFed(s, append(tt.rules, record.Op{Kind: record.OpZoneDelete, Owner: name("a.test.")})...)
			res := applyFed(s, record.Op{Kind: record.OpZoneUndelete, Owner: name("a.test.")})
			v := s.View()
			defer v.Close()
			rejoins := len(record.CatalogsOf(v, name("a.test."))) > 0
			hasNote := res.Reason != "" || len(res.Coded) > 0
			if res.Status != record.OK || rejoins != tt.rejoins || hasNote == rejoins {
				t.Errorf("got %v (%s), member: %v, want %v", res.Status, res.Reason, rejoins, tt.rejoins)
			}
		})
	}
}

func TestUndeletedZoneJoinsOnlyACatalogOfAllZonesThatItHasMissed(t *testing.T) {
	feed := zoneSet("all.test.", record.ZoneFeed, "all-zones")
	deletion := record.Op{Kind: record.OpZoneDelete, Owner: name("a.test.")}
	for _, tt := range []struct {
		rule  string
		steps []record.Op
		joins bool
	}{
		{"deleted before new zones began to join", []record.Op{deletion, feed}, true},
		{"deleted later, and not as a member", []record.Op{feed, member("a.test.", "", ""), deletion}, false},
		{"deleted without such a catalog", []record.Op{deletion}, false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.Must(newZone(t, record.OpZoneCreate, "a.test.", 1))
			s.Must(newZone(t, record.OpZoneCreate, "all.test.", 1), zoneSet("all.test.", record.ZoneCatalog, "producer"))
			for _, op := range tt.steps {
				applyFed(s, op)
			}

			s.Must(record.Op{Kind: record.OpZoneUndelete, Owner: name("a.test.")})
			if got := isFed(s, "a.test."); got != tt.joins {
				t.Errorf("member: %t, want %t", got, tt.joins)
			}
		})
	}
}
