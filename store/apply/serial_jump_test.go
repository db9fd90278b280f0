package apply_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// After the end of the history was lost, zones skip all serials that they may have used in it.
// There are no diffs from these.
func TestSerialsJump(t *testing.T) {
	const zone = "$ORIGIN z.test.\n$TTL 300\n@ SOA ns admin 4 2 3 4 5\n@ NS ns\n"
	tests := []struct {
		rule, policy             string
		minIncrease, maxIncrease uint32 // of the next serial
	}{
		{rule: "increments by one for each change", policy: "", minIncrease: 1<<16 + 1, maxIncrease: 1<<16 + 1},
		{rule: "a time", policy: string(record.SerialUnixTime), minIncrease: 1 << 16, maxIncrease: 1 << 31},
		{rule: "a date", policy: string(record.SerialDate), minIncrease: 1000, maxIncrease: 1 << 31},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(zone)
			if tt.policy != "" {
				s.Must(zoneSet("z.test.", record.ZoneSerialPolicy, tt.policy))
			}

			add := func(label string) uint32 {
				return s.Must(storetest.Add(t, label+".z.test. 60 A 192.0.2.1")...).Zones[0].Serial
			}
			before := add("a")

			s.Must(record.SetSettingOp(record.SettingSerialJump, []byte{1}))
			after := add("b")

			increase := after - before
			assert.GreaterOrEqual(t, increase, tt.minIncrease)
			assert.LessOrEqual(t, increase, tt.maxIncrease)
			assert.Equal(t, after+1, add("c"), "the serial jumps only once")

			v := s.View()
			defer v.Close()
			_, ok := v.Journal(record.MustName("z.test."), before+1)
			assert.False(t, ok, "diffs from a skipped serial")
			_, ok = v.Journal(record.MustName("z.test."), before)
			assert.True(t, ok, "diffs from the last known serial")
		})
	}
}

// Secondary zones keep the serials of their primary, and externally signed zones that of their
// signature. A zone that is deleted and created again counts as the same zone.
func TestWhereSerialsJump(t *testing.T) {
	const zone = "$ORIGIN z.test.\n$TTL 300\n@ SOA ns admin 4 2 3 4 5\n@ NS ns\n"
	const signed = "@ DNSKEY 257 3 13 AAAA\n@ RRSIG SOA 13 2 300 20270101000000 20260101000000 1 z.test. AAAA\n"
	const jumped = 4 + 1<<16 + 1
	apex := record.MustName("z.test.")
	jump := record.SetSettingOp(record.SettingSerialJump, []byte{1})
	remove := record.DeleteZoneOp(apex)
	transfer := pulled(storetest.Add(t, "z.test. 300 SOA ns.z.test. admin.z.test. 6 2 3 4 5", "a.z.test. 60 A 192.0.2.1")...)
	transfer[0].Kind = record.OpReplaceRRset
	for i := range transfer {
		transfer[i].Zone = apex
	}

	tests := []struct {
		rule   string
		action func(s *storetest.Store)
		want   uint32
	}{
		{
			rule: "deleted afterwards and created again",
			action: func(s *storetest.Store) {
				s.Must(jump)
				s.Must(remove)
				s.LoadText(zone)
			},
			want: jumped,
		},
		{
			rule: "deleted before and created again",
			action: func(s *storetest.Store) {
				s.Must(remove)
				s.Must(jump)
				s.LoadText(zone)
			},
			want: jumped,
		},
		{
			rule: "signed again under a later serial",
			action: func(s *storetest.Store) {
				s.Must(jump)
				s.LoadText(strings.Replace(zone, "admin 4", "admin 9", 1) + signed)
			},
			want: 9,
		},
		{
			rule: "loaded with a later, unsigned serial",
			action: func(s *storetest.Store) {
				s.Must(jump)
				s.LoadText(strings.Replace(zone, "admin 4", "admin 9", 1))
			},
			want: jumped,
		},
		{
			rule: "made secondary and transferred",
			action: func(s *storetest.Store) {
				s.Must(jump)
				s.Must(zoneSet("z.test.", record.ZoneSecondary, `{"primaries":["192.0.2.1"]}`))
				s.Must(transfer...)
			},
			want: 6,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(zone)

			tt.action(s)

			assert.Equal(t, tt.want, serialOf(s))
		})
	}
}

// The lost changes may be from the current day, even if the last known serial is old.
func TestSerialsJumpOverCurrentDay(t *testing.T) {
	const zone = "$ORIGIN z.test.\n$TTL 300\n@ SOA ns admin 4 2 3 4 5\n@ NS ns\n"
	const today = 1970010100 // of the clock in storetest
	tests := []struct {
		rule   string
		policy record.SerialPolicy
		level  uint16
		want   uint32
	}{
		{rule: "a date", policy: record.SerialDate, level: 5, want: today + 1000},
		{rule: "a time", policy: record.SerialUnixTime, level: 5, want: 1<<16 + 6},
		{rule: "a date serial at feature level 4", policy: record.SerialDate, level: 4, want: today},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, tt.level)
			s.LoadText(zone)
			s.Must(zoneSet("z.test.", record.ZoneSerialPolicy, string(tt.policy)))

			s.Must(record.SetSettingOp(record.SettingSerialJump, []byte{1}))
			res := s.Must(storetest.Add(t, "a.z.test. 60 A 192.0.2.1")...)

			assert.Equal(t, tt.want, res.Zones[0].Serial)
		})
	}
}
