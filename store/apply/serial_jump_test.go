package apply_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// After the end of the history was lost, zones skip all serials that they may have used in it.
// There are no diffs from these.
func TestSerialsJump(t *testing.T) {
	const zone = "$ORIGIN z.test.\n$TTL 300\n@ SOA ns admin 4 2 3 4 5\n@ NS ns\n"
	for _, tt := range []struct {
		rule, policy string
		least, most  uint32 // minimum and maximum increase of the next serial
	}{
		{"increments by one for each change", "", 1<<16 + 1, 1<<16 + 1},
		{"a time", string(record.SerialUnixTime), 1 << 16, 1 << 31},
		{"a date", string(record.SerialDate), 1000, 1 << 31},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(zone)
			if tt.policy != "" {
				s.Must(record.Op{
					Kind:  record.OpZoneSetting,
					Owner: record.MustName("z.test."),
					Type:  record.ZoneSerialPolicy,
					Data:  [][]byte{[]byte(tt.policy)},
				})
			}
			add := func(label string) uint32 {
				return s.Must(storetest.Add(t, label+".z.test. 60 A 192.0.2.1")...).Zones[0].Serial
			}
			before := add("a")
			s.Must(record.Op{Kind: record.OpSetting, Type: record.SettingSerialJump, Data: [][]byte{{1}}})
			after := add("b")
			if by := after - before; by < tt.least || by > tt.most {
				t.Errorf("from %d to %d", before, after)
			}
			if next := add("c"); next != after+1 {
				t.Errorf("and from %d to %d", after, next)
			}
			v := s.View()
			defer v.Close()
			if _, ok := v.Journal(record.MustName("z.test."), before+1); ok {
				t.Errorf("there are diffs from %d, which was lost", before+1)
			}
			if _, ok := v.Journal(record.MustName("z.test."), before); !ok {
				t.Errorf("there are no diffs from %d, which was not lost", before)
			}
		})
	}
}

// Secondary zones keep the serials of their primary, and externally signed zones that of their
// signature. A zone that is deleted and created again counts as the same zone.
func TestWhereSerialsJump(t *testing.T) {
	const zone = "$ORIGIN z.test.\n$TTL 300\n@ SOA ns admin 4 2 3 4 5\n@ NS ns\n"
	const signed = "@ DNSKEY 257 3 13 AAAA\n@ RRSIG SOA 13 2 300 20270101000000 20260101000000 1 z.test. AAAA\n"
	apex := record.MustName("z.test.")
	jump := record.Op{Kind: record.OpSetting, Type: record.SettingSerialJump, Data: [][]byte{{1}}}
	remove := record.Op{Kind: record.OpZoneDelete, Owner: apex}
	for _, tt := range []struct {
		rule string
		does func(s *storetest.Store)
		want uint32
	}{
		{
			"deleted afterwards and created again",
			func(s *storetest.Store) { s.Must(jump); s.Must(remove); s.LoadText(zone) }, 4 + 1<<16 + 1,
		},
		{"deleted before and created again", func(s *storetest.Store) { s.Must(remove); s.Must(jump); s.LoadText(zone) }, 4 + 1<<16 + 1},
		{"signed again under a later serial", func(s *storetest.Store) {
			s.Must(jump)
			s.LoadText(strings.Replace(zone, "admin 4", "admin 9", 1) + signed)
		}, 9},
		{"loaded with a later, unsigned serial", func(s *storetest.Store) {
			s.Must(jump)
			s.LoadText(strings.Replace(zone, "admin 4", "admin 9", 1))
		}, 4 + 1<<16 + 1},
		{"made secondary and transferred", func(s *storetest.Store) {
			s.Must(jump)
			s.Must(record.Op{
				Kind:  record.OpZoneSetting,
				Owner: apex,
				Type:  record.ZoneSecondary,
				Data:  [][]byte{[]byte(`{"primaries":["192.0.2.1"]}`)},
			})
			ops := append(storetest.Add(t, "z.test. 300 SOA ns.z.test. admin.z.test. 6 2 3 4 5"),
				storetest.Add(t, "a.z.test. 60 A 192.0.2.1")...)
			ops[0].Kind = record.OpReplaceRRset
			for i := range ops {
				ops[i].Flags |= record.OpTransferred
				ops[i].Zone = apex
			}
			s.Must(ops...)
		}, 6},
	} {
		s := storetest.New(t)
		s.LoadText(zone)
		tt.does(s)
		v := s.View()
		if z, _ := v.FindZone(apex); z.Serial != tt.want {
			t.Errorf("%s: serial %d, want %d", tt.rule, z.Serial, tt.want)
		}
		v.Close()
	}
}

// The lost changes may be from the current day, even if the last known serial is old.
func TestSerialsJumpOverCurrentDay(t *testing.T) {
	const zone = "$ORIGIN z.test.\n$TTL 300\n@ SOA ns admin 4 2 3 4 5\n@ NS ns\n"
	const today = 1970010100 // of the clock in storetest
	for _, tt := range []struct {
		rule   string
		policy record.SerialPolicy
		level  uint16
		want   uint32
	}{
		{"a date", record.SerialDate, 5, today + 1000},
		{"a time", record.SerialUnixTime, 5, 1<<16 + 6},
		{"a date serial at feature level 4", record.SerialDate, 4, today},
	} {
		s := storetest.NewAt(t, tt.level)
		s.LoadText(zone)
		s.Must(record.Op{
			Kind:  record.OpZoneSetting,
			Owner: record.MustName("z.test."),
			Type:  record.ZoneSerialPolicy,
			Data:  [][]byte{[]byte(tt.policy)},
		})
		s.Must(record.Op{Kind: record.OpSetting, Type: record.SettingSerialJump, Data: [][]byte{{1}}})
		if got := s.Must(storetest.Add(t, "a.z.test. 60 A 192.0.2.1")...).Zones[0].Serial; got != tt.want {
			t.Errorf("%s: serial %d, want %d", tt.rule, got, tt.want)
		}
	}
}
