package apply_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func member(zone, catalog, group string) record.Op {
	if catalog == "" {
		return zoneSet(zone, record.ZoneMember)
	}
	return zoneSet(zone, record.ZoneMember, string(record.Member{Catalog: name(catalog), Group: group}.Encode()))
}

// createEmptyZones creates zones with only an SOA record, of serial 5, and an NS record.
func createEmptyZones(t *testing.T, s *storetest.Store, apexes ...string) {
	t.Helper()
	for _, apex := range apexes {
		s.Must(newZone(t, record.OpZoneCreate, apex, 5))
	}
}

// storeWithCatalogs returns the empty catalogs cat and other, and the zones a.test and b.test.
func storeWithCatalogs(t *testing.T, level uint16) *storetest.Store {
	t.Helper()
	s := storetest.NewAt(t, level)
	createEmptyZones(t, s, "cat.", "other.", "a.test.", "b.test.")
	s.Must(zoneSet("cat.", record.ZoneCatalog, "producer"))
	s.Must(zoneSet("other.", record.ZoneCatalog, "producer"))
	return s
}

// catalogMembers returns the group and the label of each member, from the records of a catalog.
func catalogMembers(t *testing.T, s *storetest.Store, catalog string) (groupOf, labels map[string]string) {
	t.Helper()
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name(catalog))
	labels = map[string]string{}
	groups := map[string]string{}
	hasVersion := false

	for set := range v.RRsets(z.ID, "") {
		parts := strings.Split(strings.TrimSuffix(set.Name.String(), "."), ".")
		switch {
		case set.Type == record.TypePTR && len(set.Data) == 1 && parts[1] == "zones":
			labels[record.Name(set.Data[0]).String()] = parts[0]
		case set.Type == record.TypeTXT && parts[0] == "group":
			groups[parts[1]] = string(set.Data[0][1:])
		case set.Type == record.TypeTXT && parts[0] == "version":
			hasVersion = string(set.Data[0]) == "\x012"
		}
	}

	groupOf = map[string]string{}
	for zone, label := range labels {
		groupOf[zone] = groups[label]
		delete(groups, label)
	}

	assert.True(t, hasVersion, "%s lacks its version", catalog)
	assert.Empty(t, groups, "groups without a member in %s", catalog)
	return groupOf, labels
}

// A change that creates, deletes or moves a member also updates its catalog.
func TestCatalogFollowsItsMembers(t *testing.T) {
	atCurrentLevelAnd(t, record.Level2, testCatalogFollowsItsMembers)
}

func testCatalogFollowsItsMembers(t *testing.T, level uint16) {
	s := storeWithCatalogs(t, level)
	type groups = map[string]string // by member
	assertMembers := func(step string, wantInCat, wantInOther groups) {
		t.Helper()
		inCat, _ := catalogMembers(t, s, "cat.")
		inOther, _ := catalogMembers(t, s, "other.")
		assert.Equal(t, wantInCat, inCat, step)
		assert.Equal(t, wantInOther, inOther, step)
	}

	res := s.Must(member("a.test.", "cat.", ""))
	assertMembers("joined", groups{"a.test.": ""}, groups{})
	require.Len(t, res.Zones, 1, "the catalog has no new serial")
	assert.Equal(t, name("cat."), res.Zones[0].Zone)
	_, firstLabels := catalogMembers(t, s, "cat.")

	s.Must(member("b.test.", "CAT.", "blue"))
	assertMembers("with a group", groups{"a.test.": "", "b.test.": "blue"}, groups{})

	s.Must(member("a.test.", "cat.", "red"))
	assertMembers("a group later", groups{"a.test.": "red", "b.test.": "blue"}, groups{})
	_, labels := catalogMembers(t, s, "cat.")
	assert.Equal(t, firstLabels["a.test."], labels["a.test."])
	assert.Equal(t, record.Unchanged, s.Must(member("a.test.", "cat.", "red")).Status, "the same value")

	s.Must(member("b.test.", "other.", ""))
	if level >= record.Level6 { // TestMemberMovesBetweenCatalogs has the further steps
		assertMembers("the start of a move", groups{"a.test.": "red", "b.test.": "blue"}, groups{})
	} else {
		assertMembers("to another catalog", groups{"a.test.": "red"}, groups{"b.test.": ""})
	}

	s.Must(member("b.test.", "", ""))
	assertMembers("left", groups{"a.test.": "red"}, groups{})

	s.Must(record.DeleteZoneOp(name("a.test.")))
	assertMembers("deleted", groups{}, groups{})

	s.Must(newZone(t, record.OpZoneCreate, "a.test.", 5), member("a.test.", "cat.", ""))
	assertMembers("created again in one change", groups{"a.test.": ""}, groups{})
	_, labels = catalogMembers(t, s, "cat.")
	assert.NotEqual(t, firstLabels["a.test."], labels["a.test."], "with the same label, consumers keep the old state")
}

func TestInvalidCatalogSettingsAreRefused(t *testing.T) {
	tests := []struct {
		rule string
		op   record.Op
	}{
		{rule: "no such catalog", op: member("a.test.", "none.", "")},
		{rule: "a zone that is not a catalog", op: member("b.test.", "a.test.", "")},
		{rule: "itself", op: member("cat.", "cat.", "")},
		{rule: "an unknown role", op: zoneSet("a.test.", record.ZoneCatalog, "boss")},
		{rule: "an invalid membership", op: zoneSet("a.test.", record.ZoneMember, "x")},
		{rule: "the role is removed while there are members", op: zoneSet("cat.", record.ZoneCatalog)},
		{rule: "a secondary zone, with members", op: zoneSet("cat.", record.ZoneSecondary, `{"primaries":["192.0.2.1"]}`)},
		{rule: "a secondary zone as a producer", op: zoneSet("b.test.", record.ZoneCatalog, "producer")},
	}

	atCurrentLevelAnd(t, record.Level2, func(t *testing.T, level uint16) {
		for _, tt := range tests {
			t.Run(tt.rule, func(t *testing.T) {
				s := storeWithCatalogs(t, level)
				s.Must(member("a.test.", "cat.", ""))
				s.Must(zoneSet("b.test.", record.ZoneSecondary, `{"primaries":["192.0.2.1"]}`))
				before := digest(s.Store)

				res := applyChange(s, tt.op)

				assert.Equal(t, record.Refused, res.Status)
				assert.Equal(t, before, digest(s.Store))
			})
		}
	})
}

func TestCatalogWithMembersCannotBeDeleted(t *testing.T) {
	s := storeWithCatalogs(t, record.LatestLevel())
	s.Must(member("a.test.", "cat.", ""))

	wantRefused(t, s, "its consumers would delete all members", record.DeleteZoneOp(name("cat.")))
}

func TestCatalogWithMembersCanBeRecreatedAtLevel2(t *testing.T) {
	s := storeWithCatalogs(t, record.Level2)
	s.Must(member("a.test.", "cat.", ""))

	s.Must(record.DeleteZoneOp(name("cat.")))
	create := newZone(t, record.OpZoneCreate, "cat.", 5)
	s.Must(create, zoneSet("cat.", record.ZoneCatalog, "producer"), member("a.test.", "cat.", ""))

	members, _ := catalogMembers(t, s, "cat.")
	assert.Equal(t, map[string]string{"a.test.": ""}, members)

	s.Must(record.DeleteZoneOp(name("cat.")))
	s.Must(record.DeleteZoneOp(name("a.test."))) // its catalog was deleted
}

// Only the settings of its members determine the records of a catalog, since consumers delete zones
// that are missing.
func TestCatalogRecordsFollowSettings(t *testing.T) {
	s := storetest.New(t)
	createEmptyZones(t, s, "cat.", "plain.", "a.test.")
	s.Must(storetest.Add(t, "x.zones.plain. 0 PTR a.test.")...)
	s.Must(zoneSet("cat.", record.ZoneCatalog, "producer"))
	s.Must(member("a.test.", "cat.", ""))

	_, labels := catalogMembers(t, s, "cat.")
	label := labels["a.test."] + ".zones.cat."
	load := func(apex string) []record.Op {
		return wholeLoad(t, record.LoadID{9}, apex, apex+" 60 SOA a. b. 90 1 1 1 1", apex+" 60 NS a.")
	}

	steps := []struct {
		rule   string
		ops    []record.Op
		status record.Status
	}{
		{rule: "a member added by a user", ops: storetest.Add(t, "evil.zones.cat. 0 PTR evil.test."), status: record.Refused},
		{rule: "in another case", ops: storetest.Add(t, "evil.ZONES.Cat. 0 PTR evil.test."), status: record.Refused},
		{rule: "a group of a member", ops: storetest.Add(t, "group."+label+" 0 TXT evil"), status: record.Refused},
		{rule: "a member is removed", ops: []record.Op{record.RemoveNameOp("", name(label))}, status: record.Refused},
		{rule: "the PTR record of a member is removed", ops: storetest.Remove(t, label+" PTR a.test."), status: record.Refused},
		{rule: "one of its RRsets", ops: []record.Op{record.RemoveRRsetOp("", name(label), record.TypePTR)}, status: record.Refused},
		{
			rule:   "another zone replaces it",
			ops:    []record.Op{storetest.Op(t, record.OpReplaceRRset, label+" 0 PTR evil.test.")},
			status: record.Refused,
		},
		{rule: "another version", ops: storetest.Add(t, "version.cat. 0 TXT 1"), status: record.Refused},
		{rule: "another content", ops: load("cat."), status: record.Refused},
		{rule: "other data of the catalog", ops: storetest.Add(t, "ext.cat. 0 TXT x"), status: record.OK},
		{rule: "names like those in another zone", ops: storetest.Add(t, "y.zones.plain. 0 PTR a.test."), status: record.OK},
		{
			rule:   "the zone can then not become a catalog",
			ops:    []record.Op{zoneSet("plain.", record.ZoneCatalog, "producer")},
			status: record.Refused,
		},
		{rule: "a load of a regular zone", ops: load("plain."), status: record.OK},
		{rule: "the same role", ops: []record.Op{zoneSet("cat.", record.ZoneCatalog, "producer")}, status: record.Unchanged},
	}

	for _, step := range steps {
		before := digest(s.Store)

		res := applyChange(s, step.ops...)

		assert.Equal(t, step.status, res.Status, step.rule)
		assert.Equal(t, step.status != record.OK, digest(s.Store) == before, step.rule)
	}
}

// A zone moves between catalogs according to RFC 9432 section 4.3.1: it is always in a catalog,
// keeps its label, and the old catalog announces the new one before the new one lists the zone.
func TestMemberMovesBetweenCatalogs(t *testing.T) {
	s := storetest.New(t)
	createEmptyZones(t, s, "old.", "new.", "third.", "a.test.")
	for _, catalog := range []string{"old.", "new.", "third."} {
		s.Must(zoneSet(catalog, record.ZoneCatalog, "producer"))
	}

	membership := func() record.Member {
		v := s.View()
		defer v.Close()
		m, _ := record.DecodeMember(v.ZoneSetting(name("a.test."), record.ZoneMember))
		return m
	}

	const label = "0123456789abcdef"
	assertRecords := func(rule string, want ...string) { // the records of the catalogs, except their versions
		t.Helper()
		v := s.View()
		defer v.Close()

		var got []string
		for _, catalog := range []string{"old.", "new.", "third."} {
			for line := range strings.Lines(storetest.Dump(v, catalog)) {
				if fields := strings.Fields(line); strings.Contains(fields[0], ".zones.") {
					got = append(got, fields[0]+" "+fields[len(fields)-1])
				}
			}
		}
		assert.Equal(t, want, got, rule)
	}

	assertRefused := func(rule string, op record.Op) {
		t.Helper()
		assert.Equal(t, record.Refused, applyChange(s, op).Status, rule)
	}

	set := func(m record.Member) record.Op { return zoneSet("a.test.", record.ZoneMember, string(m.Encode())) }
	advanceTo := func(step record.Move) {
		m := membership()
		m.Step = step
		s.Must(set(m))
	}

	inOld := label + ".zones.old. a.test."
	announced := "coo." + label + ".zones.old. new."
	inNew := label + ".zones.new. a.test."

	s.Must(set(record.Member{Catalog: name("old."), ID: label}))
	assertRecords("a zone of a backup keeps its label", inOld)

	s.Must(member("a.test.", "new.", ""))
	assertRecords("the old catalog names the next owner", inOld, announced)

	s.Must(member("a.test.", "new.", ""))
	assertRecords("the same value changes nothing", inOld, announced)

	s.Must(member("a.test.", "old.", ""))
	assertRecords("a move that no consumer followed is undone", inOld)

	s.Must(member("a.test.", "third.", ""))
	s.Must(member("a.test.", "new.", ""))
	assertRecords("another target replaces the first", inOld, announced)

	advanceTo(record.MoveListed)
	assertRecords("both catalogs list the zone", inOld, announced, inNew)
	assertRefused("moved back while consumers change the owner", member("a.test.", "old.", ""))
	assertRefused("moved to a third catalog in the meantime", member("a.test.", "third.", ""))

	advanceTo(record.MoveDone)
	assertRecords("a step that is not the next one changes nothing", inOld, announced, inNew)

	advanceTo(record.MoveDropped)
	assertRecords("the old catalog drops the zone", inNew)

	advanceTo(record.MoveDone)
	assertRecords("the move ends", inNew)
	assert.Equal(t, record.Member{Catalog: name("new."), ID: label}, membership(), "the membership afterwards")

	s.Must(member("a.test.", "old.", ""))
	advanceTo(record.MoveListed)
	advanceTo(record.MoveDropped)
	advanceTo(record.MoveRelisted)
	relisted := membership()
	assert.NotEqual(t, label, relisted.ID)
	assert.Empty(t, relisted.From)
	assert.Zero(t, relisted.Step)
	assertRecords("consumers that deleted the zone find another label", relisted.ID+".zones.old. a.test.")

	s.Must(member("a.test.", "new.", ""))
	advanceTo(record.MoveListed)
	s.Must(record.DeleteZoneOp(name("a.test.")))
	assertRecords("a zone that is deleted while it moves leaves both")
}
