package apply_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func ruleOp(slot record.Setting, text string) record.Op {
	return record.SetSettingOp(record.SettingRules+slot, []byte(text))
}

const closingRule = `{"zone":"a.test.","prefixes":["192.0.2.0/24"],"allow":["query"]}`

// newFedStore returns a store in which new zones join the catalog all.test, which a secondary gets.
func newFedStore(t *testing.T) *storetest.Store {
	t.Helper()
	s := storetest.New(t)
	s.Must(newZone(t, record.OpZoneCreate, "other.test.", 1), zoneSet("other.test.", record.ZoneCatalog, "producer"))

	applyChange(s, newZone(t, record.OpZoneCreate, "all.test.", 1), zoneSet("all.test.", record.ZoneCatalog, "producer"),
		zoneSet("all.test.", record.ZoneFeed, "all-zones"),
		zoneSet("all.test.", record.ZoneNotify, `{"targets":[{"addr":"192.0.2.7:53"}]}`),
		ruleOp(0, `{"zone":"all.test.","key":"k.","allow":["transfer"],"members":true}`))
	return s
}

func isFed(s *storetest.Store, apex string) bool {
	v := s.View()
	defer v.Close()
	return slices.Contains(record.CatalogsOf(v, name(apex)), name("all.test."))
}

func TestNewZonesJoinTheCatalogOfAllZones(t *testing.T) {
	tests := []struct {
		rule  string
		with  []record.Op
		joins bool
	}{
		{rule: "a plain zone", with: nil, joins: true},
		{rule: "a secondary zone", with: []record.Op{zoneSet("a.test.", record.ZoneSecondary, `{"primaries":["192.0.2.8"]}`)}, joins: true},
		{
			rule:  "one that follows the secondary",
			with:  []record.Op{zoneSet("a.test.", record.ZoneSecondary, `{"primaries":["192.0.2.7%k"]}`)},
			joins: false,
		},
		{rule: "a rule for queries", with: []record.Op{ruleOp(1, closingRule)}, joins: false},
		{rule: "feed=off", with: []record.Op{zoneSet("a.test.", record.ZoneFeed, "off")}, joins: false},
		{rule: "an empty member=", with: []record.Op{member("a.test.", "", "")}, joins: false},
		{rule: "another catalog", with: []record.Op{member("a.test.", "other.test.", "")}, joins: false},
		{rule: "a catalog", with: []record.Op{zoneSet("a.test.", record.ZoneCatalog, "producer")}, joins: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newFedStore(t)

			res := applyChange(s, append([]record.Op{newZone(t, record.OpZoneCreate, "a.test.", 1)}, tt.with...)...)

			assert.Equal(t, record.OK, res.Status, res.Reason)
			assert.Equal(t, tt.joins, isFed(s, "a.test."))
		})
	}
}

func TestPublishedZonesAreNotClosed(t *testing.T) {
	closing := ruleOp(1, closingRule)
	tests := []struct {
		rule     string
		ops      []record.Op
		want     record.Status
		isMember bool
	}{
		{rule: "a rule for queries", ops: []record.Op{closing}, want: record.Refused, isMember: true},
		{
			rule:     "the role of a catalog",
			ops:      []record.Op{zoneSet("a.test.", record.ZoneCatalog, "producer")},
			want:     record.Refused,
			isMember: true,
		},
		{
			rule:     "a forced rule does not withdraw the zone",
			ops:      []record.Op{closing, record.OverrideAllOp()},
			want:     record.OK,
			isMember: true,
		},
		{rule: "after member=", ops: []record.Op{member("a.test.", "", ""), closing}, want: record.OK},
		{
			rule:     "a second catalog of all zones",
			ops:      []record.Op{zoneSet("other.test.", record.ZoneFeed, "all-zones")},
			want:     record.Refused,
			isMember: true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newFedStore(t)
			applyChange(s, newZone(t, record.OpZoneCreate, "a.test.", 1))

			res := applyChange(s, tt.ops...)

			assert.Equal(t, tt.want, res.Status, res.Reason)
			assert.Equal(t, tt.isMember, isFed(s, "a.test."))
		})
	}
}

func TestUndeleteDoesNotPublishClosedZones(t *testing.T) {
	const feedsOther = `{"zone":"other.test.","key":"k.","allow":["transfer"],"members":true}`
	closing := ruleOp(1, closingRule)
	tests := []struct {
		rule, catalog string
		rules         []record.Op
		rejoins       bool
	}{
		{rule: "an open zone", catalog: "all.test.", rejoins: true},
		{rule: "a closed zone", catalog: "all.test.", rules: []record.Op{closing}},
		{rule: "a catalog without a rule for members", catalog: "other.test.", rules: []record.Op{closing}, rejoins: true},
		{rule: "a catalog with one", catalog: "other.test.", rules: []record.Op{closing, ruleOp(2, feedsOther)}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newFedStore(t)
			applyChange(s, newZone(t, record.OpZoneCreate, "a.test.", 1), member("a.test.", tt.catalog, ""))
			applyChange(s, append(tt.rules, record.DeleteZoneOp(name("a.test.")))...)

			res := applyChange(s, record.UndeleteZoneOp(name("a.test."), 0))

			v := s.View()
			defer v.Close()
			rejoins := len(record.CatalogsOf(v, name("a.test."))) > 0
			hasNote := res.Reason != "" || len(res.Coded) > 0
			assert.Equal(t, record.OK, res.Status, res.Reason)
			assert.Equal(t, tt.rejoins, rejoins)
			assert.Equal(t, !tt.rejoins, hasNote, "a note explains why the zone is not a member")
		})
	}
}

func TestUndeletedZoneJoinsOnlyACatalogOfAllZonesThatItHasMissed(t *testing.T) {
	feed := zoneSet("all.test.", record.ZoneFeed, "all-zones")
	deletion := record.DeleteZoneOp(name("a.test."))
	tests := []struct {
		rule  string
		steps []record.Op
		joins bool
	}{
		{rule: "deleted before new zones began to join", steps: []record.Op{deletion, feed}, joins: true},
		{rule: "deleted later, and not as a member", steps: []record.Op{feed, member("a.test.", "", ""), deletion}, joins: false},
		{rule: "deleted without such a catalog", steps: []record.Op{deletion}, joins: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.Must(newZone(t, record.OpZoneCreate, "a.test.", 1))
			s.Must(newZone(t, record.OpZoneCreate, "all.test.", 1), zoneSet("all.test.", record.ZoneCatalog, "producer"))
			for _, op := range tt.steps {
				applyChange(s, op)
			}

			s.Must(record.UndeleteZoneOp(name("a.test."), 0))

			assert.Equal(t, tt.joins, isFed(s, "a.test."))
		})
	}
}
