package apply_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func member(zone, catalog, group string) record.Op {
	if catalog == "" {
		return zoneSet(zone, record.ZoneMember)
	}
	return zoneSet(zone, record.ZoneMember, string(record.Member{Catalog: name(catalog), Group: group}.Encode()))
}

// A change that creates, deletes or moves a member also updates its catalog.
func TestCatalogFollowsItsMembers(t *testing.T) {
	atCurrentLevelAnd(t, record.Level2, testCatalogFollowsItsMembers)
}

func testCatalogFollowsItsMembers(t *testing.T, level uint16) {
	s := storetest.NewAt(t, level)
	for _, z := range []string{"cat.", "other.", "a.test.", "b.test."} {
		create := newZone(t, record.OpZoneCreate, "z.test.", 5)
		create.Owner = name(z)
		s.Must(create)
	}
	s.Must(zoneSet("cat.", record.ZoneCatalog, "producer"))
	s.Must(zoneSet("other.", record.ZoneCatalog, "producer"))
	// lists returns "member group" for each member, and the labels.
	lists := func(catalog string) (out []string, labels map[string]string) {
		v := s.View()
		defer v.Close()
		z, _ := v.FindZone(name(catalog))
		labels = map[string]string{}
		groups := map[string]string{}
		version := false
		for set := range v.RRsets(z.ID, "") {
			labelsOf := strings.Split(strings.TrimSuffix(set.Owner.String(), "."), ".")
			switch {
			case set.Type == record.TypePTR && len(set.Data) == 1 && labelsOf[1] == "zones":
				labels[record.Name(set.Data[0]).String()] = labelsOf[0]
			case set.Type == record.TypeTXT && labelsOf[0] == "group":
				groups[labelsOf[1]] = string(set.Data[0][1:])
			case set.Type == record.TypeTXT && labelsOf[0] == "version":
				version = string(set.Data[0]) == "\x012"
			}
		}
		for _, m := range []string{"a.test.", "b.test."} {
			if l, ok := labels[m]; ok {
				out = append(out, m+groups[l])
				delete(groups, l)
			}
		}
		if !version || len(groups) > 0 {
			t.Errorf("%s: version 2: %v, groups without a member: %v", catalog, version, groups)
		}
		return out, labels
	}
	check := func(rule, cat, other string) {
		t.Helper()
		a, _ := lists("cat.")
		b, _ := lists("other.")
		if got, got2 := strings.Join(a, " "), strings.Join(b, " "); got != cat || got2 != other {
			t.Errorf("%s: got %q and %q, want %q and %q", rule, got, got2, cat, other)
		}
	}
	res := s.Must(member("a.test.", "cat.", ""))
	check("joined", "a.test.", "")
	if len(res.Zones) != 1 || !res.Zones[0].Zone.Equal(name("cat.")) {
		t.Errorf("the catalog has no new serial: %v", res.Zones)
	}
	_, before := lists("cat.")
	s.Must(member("b.test.", "CAT.", "blue"))
	check("with a group", "a.test. b.test.blue", "")
	s.Must(member("a.test.", "cat.", "red"))
	check("a group later", "a.test.red b.test.blue", "")
	if _, now := lists("cat."); now["a.test."] != before["a.test."] {
		t.Error("a group is another label")
	}
	if res := s.Must(member("a.test.", "cat.", "red")); res.Status != record.Unchanged {
		t.Errorf("the same value: %v", res.Status)
	}
	s.Must(member("b.test.", "other.", ""))
	if level >= record.Level6 { // TestMemberMovesBetweenCatalogs has the further steps
		check("the start of a move", "a.test.red b.test.blue", "")
	} else {
		check("to another catalog", "a.test.red", "b.test.")
	}
	s.Must(member("b.test.", "", ""))
	check("out", "a.test.red", "")
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: name("a.test.")})
	check("deleted", "", "")
	create := newZone(t, record.OpZoneCreate, "z.test.", 5)
	create.Owner = name("a.test.")
	s.Must(create, member("a.test.", "cat.", ""))
	check("created again in one change", "a.test.", "")
	if _, now := lists("cat."); now["a.test."] == before["a.test."] {
		t.Error("a zone that was deleted and created again has the same label, so consumers keep its old state")
	}
	for _, tt := range []struct {
		rule string
		op   record.Op
	}{
		{"no such catalog", member("a.test.", "none.", "")},
		{"a zone that is not a catalog", member("a.test.", "b.test.", "")},
		{"itself", member("cat.", "cat.", "")},
		{"an unknown role", zoneSet("b.test.", record.ZoneCatalog, "boss")},
		{"an invalid membership", zoneSet("a.test.", record.ZoneMember, "x")},
		{"the role is removed while there are members", zoneSet("cat.", record.ZoneCatalog)},
		{"a secondary zone, with members", zoneSet("cat.", record.ZoneSecondary, `{"primaries":["192.0.2.1"]}`)},
	} {
		was := digest(s.Store)
		if res := s.Apply(record.Change{Ops: []record.Op{tt.op}})[0]; res.Status != record.Refused || digest(s.Store) != was {
			t.Errorf("%s: %v, or something changed", tt.rule, res.Status)
		}
	}
	s.Must(zoneSet("b.test.", record.ZoneSecondary, `{"primaries":["192.0.2.1"]}`))
	if res := s.Apply(record.Change{
		Ops: []record.Op{zoneSet("b.test.", record.ZoneCatalog, "producer")},
	})[0]; res.Status != record.Refused {
		t.Errorf("a secondary zone that lists members: %v", res.Status)
	}

	if level >= record.Level3 {
		wantRefused(t, s, "its consumers would delete all members", record.Op{Kind: record.OpZoneDelete, Owner: name("cat.")})
		return
	}
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: name("cat.")})
	create.Owner = name("cat.")
	s.Must(create, zoneSet("cat.", record.ZoneCatalog, "producer"), member("a.test.", "cat.", ""))
	check("a recreated catalog lists zones that join again", "a.test.", "")
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: name("cat.")})
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: name("a.test.")}) // its catalog was deleted
}

// Only the settings of its members determine the records of a catalog, since consumers delete zones
// that are missing.
func TestCatalogRecordsFollowSettings(t *testing.T) {
	s := storetest.New(t)
	for _, z := range []string{"cat.", "plain.", "a.test."} {
		create := newZone(t, record.OpZoneCreate, "z.test.", 5)
		create.Owner = name(z)
		s.Must(create)
	}
	s.Must(storetest.Add(t, "x.zones.plain. 0 PTR a.test.")...)
	s.Must(zoneSet("cat.", record.ZoneCatalog, "producer"))
	s.Must(member("a.test.", "cat.", ""))
	label := ""
	v := s.View()
	z, _ := v.FindZone(name("cat."))
	for set := range v.RRsets(z.ID, "") {
		if set.Type == record.TypePTR {
			label = set.Owner.String()
		}
	}
	v.Close()
	load := func(apex string) []record.Op {
		id := record.LoadID{9}
		ops := []record.Op{{Kind: record.OpLoadBegin, Owner: name(apex), Load: id}}
		for _, text := range []string{apex + " 60 SOA a. b. 90 1 1 1 1", apex + " 60 NS a."} {
			op := storetest.Op(t, record.OpLoadAdd, text)
			op.Load = id
			ops = append(ops, op)
		}
		return append(ops, record.Op{Kind: record.OpLoadCommit, Load: id})
	}
	for _, tt := range []struct {
		rule   string
		ops    []record.Op
		status record.Status
	}{
		{"a member added by a user", storetest.Add(t, "evil.zones.cat. 0 PTR evil.test."), record.Refused},
		{"in another case", storetest.Add(t, "evil.ZONES.Cat. 0 PTR evil.test."), record.Refused},
		{"a group of a member", storetest.Add(t, "group."+label+" 0 TXT evil"), record.Refused},
		{"a member is removed", []record.Op{{Kind: record.OpRemoveName, Owner: name(label)}}, record.Refused},
		{"the PTR record of a member is removed", storetest.Remove(t, label+" PTR a.test."), record.Refused},
		{"one of its RRsets", []record.Op{{Kind: record.OpRemoveRRset, Owner: name(label), Type: record.TypePTR}}, record.Refused},
		{"another zone replaces it", []record.Op{storetest.Op(t, record.OpReplaceRRset, label+" 0 PTR evil.test.")}, record.Refused},
		{"another version", storetest.Add(t, "version.cat. 0 TXT 1"), record.Refused},
		{"another content", load("cat."), record.Refused},
		{"other data of the catalog", storetest.Add(t, "ext.cat. 0 TXT x"), record.OK},
		{"names like those in another zone", storetest.Add(t, "y.zones.plain. 0 PTR a.test."), record.OK},
		{"the zone can then not become a catalog", []record.Op{zoneSet("plain.", record.ZoneCatalog, "producer")}, record.Refused},
		{"a load of a regular zone", load("plain."), record.OK},
		{"the same role", []record.Op{zoneSet("cat.", record.ZoneCatalog, "producer")}, record.Unchanged},
	} {
		was := digest(s.Store)
		if res := s.Apply(record.Change{Ops: tt.ops})[0]; res.Status != tt.status || (digest(s.Store) == was) != (tt.status != record.OK) {
			t.Errorf("%s: %v %s, want %v", tt.rule, res.Status, res.Reason, tt.status)
		}
	}
}

// A zone moves between catalogs according to RFC 9432 section 4.3.1: it is always in a catalog,
// keeps its label, and the old catalog announces the new one before the new one lists the zone.
func TestMemberMovesBetweenCatalogs(t *testing.T) {
	s := storetest.New(t)
	for _, z := range []string{"old.", "new.", "third.", "a.test."} {
		create := newZone(t, record.OpZoneCreate, "z.test.", 5)
		create.Owner = name(z)
		s.Must(create)
		if z != "a.test." {
			s.Must(zoneSet(z, record.ZoneCatalog, "producer"))
		}
	}
	value := func() record.Member {
		v := s.View()
		defer v.Close()
		m, _ := record.DecodeMember(v.ZoneSetting(name("a.test."), record.ZoneMember))
		return m
	}
	const label = "0123456789abcdef"
	is := func(rule string, want ...string) { // the records of the catalogs, except their versions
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
		if strings.Join(got, "\n") != strings.Join(want, "\n") {
			t.Errorf("%s: got\n%s\nwant\n%s", rule, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
	refused := func(rule string, op record.Op) {
		t.Helper()
		if res := s.Apply(record.Change{Ops: []record.Op{op}})[0]; res.Status != record.Refused {
			t.Errorf("%s: status %v, want Refused", rule, res.Status)
		}
	}
	set := func(m record.Member) record.Op { return zoneSet("a.test.", record.ZoneMember, string(m.Encode())) }
	inOld := label + ".zones.old. a.test."
	announced := "coo." + label + ".zones.old. new."
	inNew := label + ".zones.new. a.test."

	s.Must(set(record.Member{Catalog: name("old."), ID: label}))
	is("a zone of a backup keeps its label", inOld)
	s.Must(member("a.test.", "new.", ""))
	is("the old catalog names the next owner", inOld, announced)
	s.Must(member("a.test.", "new.", ""))
	is("the same value changes nothing", inOld, announced)
	s.Must(member("a.test.", "old.", ""))
	is("a move that no consumer followed is undone", inOld)
	s.Must(member("a.test.", "third.", ""))
	s.Must(member("a.test.", "new.", ""))
	is("another target replaces the first", inOld, announced)
	next := value()
	next.Step = record.MoveListed
	s.Must(set(next))
	is("both catalogs list the zone", inOld, announced, inNew)
	refused("moved back while consumers change the owner", member("a.test.", "old.", ""))
	refused("moved to a third catalog in the meantime", member("a.test.", "third.", ""))
	next.Step = record.MoveDone
	s.Must(set(next))
	is("a step that is not the next one changes nothing", inOld, announced, inNew)
	next.Step = record.MoveDropped
	s.Must(set(next))
	is("the old catalog drops the zone", inNew)
	next.Step = record.MoveDone
	s.Must(set(next))
	is("the move ends", inNew)
	if m := value(); m != (record.Member{Catalog: name("new."), ID: label}) {
		t.Errorf("the membership afterwards: %+v", m)
	}
	s.Must(member("a.test.", "old.", ""))
	for _, step := range []record.Move{record.MoveListed, record.MoveDropped, record.MoveRelisted} {
		m := value()
		m.Step = step
		s.Must(set(m))
	}
	if m := value(); m.ID == label || m.From != "" || m.Step != 0 {
		t.Errorf("the membership after it was listed again: %+v", m)
	} else {
		is("consumers that deleted the zone find another label", m.ID+".zones.old. a.test.")
	}
	s.Must(member("a.test.", "new.", ""))
	m := value()
	m.Step = record.MoveListed
	s.Must(set(m))
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: name("a.test.")})
	is("a zone that is deleted while it moves leaves both")
}
