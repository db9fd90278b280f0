package record

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var fullChange = Change{
	ID: RequestID{1, 2, 3},
	Pre: []Precondition{
		{Kind: PreRRsetEquals, Name: MustName("www.example.org"), Type: TypeA, Data: [][]byte{{192, 0, 2, 1}, {}}},
		{Kind: PreSerialIs, Zone: MustName("example.org"), Name: MustName("example.org"), Serial: 7},
		{Kind: PreSettingIs, Type: SettingCookies, Data: [][]byte{{1}}},
	},
	Ops: []Op{
		{
			Kind:  OpAdd,
			Flags: OpKeepTTL,
			Zone:  MustName("Example.org"),
			Name:  MustName("WWW.example.org"),
			Type:  TypeA,
			TTL:   300,
			Data:  [][]byte{{192, 0, 2, 1}},
		},
		{Kind: OpLoadCommit, Load: LoadID{9}, TTL: 12},
		{Kind: OpSetting, Type: SettingCookies, Data: [][]byte{{1, 2}}},
	},
}

func TestChangeRoundTrip(t *testing.T) {
	b, err := fullChange.AppendBinary([]byte("kept"))
	require.NoError(t, err)
	require.Equal(t, "kept", string(b[:4]))

	got, err := DecodeChange(b[4:])
	require.NoError(t, err)
	require.Equal(t, fullChange, got)
}

func TestChangeOfAnotherLengthIsRefused(t *testing.T) {
	b, err := fullChange.AppendBinary(nil)
	require.NoError(t, err)

	for n := range b {
		_, err := DecodeChange(b[:n])
		assert.ErrorIs(t, err, ErrEncoding, "truncated to %d bytes", n)
	}

	_, err = DecodeChange(append(b, 0))
	assert.ErrorIs(t, err, ErrEncoding, "trailing byte")
}

func primaries(value string) Op {
	return Op{Kind: OpZoneSetting, Name: MustName("example.org"), Type: ZoneSecondary, Data: [][]byte{[]byte(value)}}
}

// Each change has one version, and encodings of older releases remain readable.
func TestChangeVersions(t *testing.T) {
	setting := Op{Kind: OpZoneSetting, Name: MustName("example.org"), Type: ZoneSerialPolicy, Data: [][]byte{[]byte("unixtime")}}
	tests := []struct {
		rule   string
		change Change
		level  uint16
	}{
		{rule: "the first version", change: fullChange, level: 1},
		{rule: "an author", change: Change{By: "key ddns", Ops: fullChange.Ops}, level: 2},
		{rule: "a zone setting", change: Change{Ops: []Op{setting}}, level: 2},
		{
			rule:   "a precondition on a zone setting",
			change: Change{Pre: []Precondition{{Kind: PreZoneSettingIs, Name: Root, Type: ZoneNotify}}},
			level:  2,
		},
		{rule: "level 2", change: Change{Ops: []Op{SetSettingOp(SettingLevel, []byte{0, 2})}}, level: 1},
		{rule: "level 3", change: Change{Ops: []Op{SetSettingOp(SettingLevel, []byte{0, 3})}}, level: 3},
		{rule: "level 4", change: Change{Ops: []Op{SetSettingOp(SettingLevel, []byte{0, 4})}}, level: 4},
		{rule: "level 5", change: Change{Ops: []Op{SetSettingOp(SettingLevel, []byte{0, 5})}}, level: 5},
		{rule: "level 6", change: Change{Ops: []Op{SetSettingOp(SettingLevel, []byte{0, 6})}}, level: 6},
		{rule: "a stated level", change: Change{Level: 7, Ops: fullChange.Ops}, level: 7},
		{
			rule:   "all fields of an attribution",
			change: Change{Level: 7, By: "token ci", Reason: "Büro", Undoes: "0123abcd", Ops: fullChange.Ops},
			level:  7,
		},
		{
			rule:   "Each with a reason",
			change: Change{Level: 7, Reason: strings.Repeat("x", MaxChangeReason), Independent: true, Ops: fullChange.Ops},
			level:  7,
		},
		{
			rule:   "independent ops with a precondition",
			change: Change{Level: 7, Independent: true, Pre: fullChange.Pre[2:], Ops: fullChange.Ops},
			level:  7,
		},
		{rule: "a guard", change: Change{Ops: []Op{{Kind: OpZoneSetting, Type: ZoneGuard}}}, level: 5},
		{rule: "overriding a guard", change: Change{Ops: []Op{{Kind: OpTouch, Name: Root}, OverrideAllOp()}}, level: 5},
		{
			rule:   "a POOL",
			change: Change{Ops: []Op{{Kind: OpAdd, Name: Root, Type: TypePool, Data: [][]byte{[]byte("192.0.2.1")}}}},
			level:  5,
		},
		{
			rule:   "an ALIAS in independent ops",
			change: Change{Independent: true, Ops: []Op{{Kind: OpRemoveRRset, Name: Root, Type: TypeAlias}}},
			level:  5,
		},
		{rule: "an observation", change: Change{Ops: []Op{Observe("192.0.2.1", nil, &Observation{State: Down})}}, level: 5},
		{rule: "regenerating addresses", change: Change{Ops: []Op{Remake(Root, Root)}}, level: 5},
		{
			rule:   "an administrator",
			change: Change{Ops: []Op{SetSettingOp(SettingUser, []byte(`{"name":"a","role":"admin"}`))}},
			level:  4,
		},
		{
			rule:   "a user with access rules",
			change: Change{Ops: []Op{SetSettingOp(SettingUser, []byte(`{"name":"a","role":"rules"}`))}},
			level:  5,
		},
		{rule: "a second factor", change: Change{Ops: []Op{SetSettingOp(SettingUser, []byte(`{"name":"a","factor":{}}`))}}, level: 5},
		{
			rule:   "an access rule for a user",
			change: Change{Ops: []Op{SetSettingOp(SettingRules, []byte(`{"zone":".","person":"a"}`))}},
			level:  5,
		},
		{
			rule:   "an access rule for a group",
			change: Change{Ops: []Op{SetSettingOp(SettingRules, []byte(`{"zone":".","group":"a"}`))}},
			level:  5,
		},
		{rule: "a primary in plain text", change: Change{Ops: []Op{primaries(`{"primaries":["192.0.2.1%[\\"tls://"]}`)}}, level: 2},
		{rule: "a primary over TLS", change: Change{Ops: []Op{primaries(`{"primaries":["tls://192.0.2.1"]}`)}}, level: 3},
		{
			rule:   "one of several primaries over TLS",
			change: Change{Ops: []Op{primaries(`{"primaries":["192.0.2.1","tls://192.0.2.1"]}`)}},
			level:  3,
		},
		{
			rule:   "many RRsets in a load op",
			change: Change{Ops: []Op{{Kind: OpLoadSets, Name: MustName("example.org"), Load: LoadID{9}, Data: [][]byte{{1, 2}}}}},
			level:  4,
		},
		{rule: "independent ops", change: Change{Independent: true, Ops: fullChange.Ops}, level: 4},
		{rule: "the longest author", change: Change{By: strings.Repeat("x", MaxBy)}, level: 2},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			b, err := tt.change.AppendBinary(nil)
			require.NoError(t, err)
			assert.Equal(t, tt.level, Level(b))
			assert.Equal(t, tt.change.Independent, IsIndependent(b))
			if tt.change.Independent {
				assert.Equal(t, len(tt.change.Ops), Outcomes(b))
			}

			got, err := DecodeChange(b)
			require.NoError(t, err)
			assert.Equal(t, tt.change, got)
		})
	}
}

func TestChangeWithANeedlesslyHighVersionIsRefused(t *testing.T) {
	b, _ := fullChange.AppendBinary(nil)
	newer := append([]byte{Level2}, b[1:1+len(RequestID{})]...)
	newer = append(append(newer, 0), b[1+len(RequestID{}):]...)

	_, err := DecodeChange(newer)

	assert.ErrorIs(t, err, ErrEncoding)
}

func TestAuthorMakesAnyTextEncodable(t *testing.T) {
	for _, by := range []string{"a\nb", strings.Repeat("x", MaxBy+1), "\xff"} {
		_, err := (&Change{By: by}).AppendBinary(nil)
		assert.Error(t, err, "the author %q was encoded", by)

		_, err = (&Change{By: Author(by)}).AppendBinary(nil)
		assert.NoError(t, err, "Author(%q) is invalid", by)
	}
}

func TestChangeLimits(t *testing.T) {
	tests := []struct {
		rule   string
		change Change
	}{
		{
			rule: "over MaxChange",
			change: Change{Ops: []Op{{
				Kind: OpAdd,
				Data: [][]byte{make([]byte, 65535), make([]byte, 65535), make([]byte, 65535), make([]byte, 65535), make([]byte, 65535)},
			}}},
		},
		{rule: "a long reason", change: Change{Reason: strings.Repeat("x", MaxChangeReason+1)}},
		{rule: "a reason that is not UTF-8", change: Change{Reason: "B\xfcro"}},
		{rule: "an invalid ID of an undone change", change: Change{Undoes: "yesterday"}},
		{rule: "a future level", change: Change{Level: latestLevel + 1}},
		{rule: "over MaxOps", change: Change{Ops: make([]Op, MaxOps+1)}},
		{rule: "over MaxEach", change: Change{Independent: true, Ops: make([]Op, MaxIndependentOps+1)}},
		{rule: "independent ops with a precondition on a zone", change: Change{Independent: true, Pre: fullChange.Pre}},
		{rule: "over MaxRecords", change: Change{Ops: []Op{{Kind: OpAdd, Data: make([][]byte, MaxRecords+1)}}}},
		{rule: "over MaxRData", change: Change{Ops: []Op{{Kind: OpAdd, Data: [][]byte{make([]byte, MaxRData+1)}}}}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, err := tt.change.AppendBinary(nil)

			assert.Error(t, err)
		})
	}
}

func TestOversizedChangeIsNotDecoded(t *testing.T) {
	_, err := DecodeChange(make([]byte, MaxChange+MaxBy+2))

	assert.ErrorIs(t, err, ErrEncoding)
}

func TestEntryRoundTrip(t *testing.T) {
	e := Entry{Cluster: [16]byte{1}, Time: -5, Level: 3, Changes: [][]byte{{1, 2}, {}, []byte("three")}}
	b, err := e.AppendBinary(nil)
	require.NoError(t, err)

	got, err := DecodeEntry(b)
	require.NoError(t, err)
	assert.Equal(t, e, got)
}

func TestDamagedEntryIsRefused(t *testing.T) {
	e := Entry{Cluster: [16]byte{1}, Time: -5, Level: 3, Changes: [][]byte{{1, 2}, {}, []byte("three")}}
	b, err := e.AppendBinary(nil)
	require.NoError(t, err)

	for i := range b {
		damaged := bytes.Clone(b)
		damaged[i] ^= 0x10
		_, err := DecodeEntry(damaged)
		assert.ErrorIs(t, err, ErrEncoding, "a flipped bit in byte %d was not detected", i)
	}
}

func TestResultRoundTrip(t *testing.T) {
	res := Result{
		Status: Refused,
		Cause:  CauseSerial,
		Index:  77,
		Zones:  []ZoneSerial{{Zone: MustName("Example.org"), Serial: 5}},
		Reason: "why",
	}
	b, _ := res.AppendBinary(nil)

	got, err := DecodeResult(b)
	require.NoError(t, err)
	require.Equal(t, res, got)
}

func TestResultIsTruncatedToItsLimits(t *testing.T) {
	long := Result{Status: OK, Reason: strings.Repeat("x", MaxReason+1), Zones: make([]ZoneSerial, MaxResultZones+1)}
	for i := range long.Zones {
		long.Zones[i].Zone = Root
	}

	b, _ := long.AppendBinary(nil)
	got, err := DecodeResult(b)

	require.NoError(t, err)
	assert.Len(t, got.Reason, MaxReason)
	assert.Len(t, got.Zones, MaxResultZones)
}

func TestResultWithTooManyZonesIsRefused(t *testing.T) {
	many := append([]byte{resultVersion, byte(OK), 0, 0, 0, 0, 0, 0, 0, 0, 0, MaxResultZones + 1},
		bytes.Repeat([]byte{1, 0, 0, 0, 0, 0}, MaxResultZones+1)...)

	_, err := DecodeResult(append(many, 0, 0))

	assert.ErrorIs(t, err, ErrEncoding)
}

// A decoded change encodes to the same bytes, unless a later release has raised its version.
func FuzzDecodeChange(f *testing.F) {
	b, _ := fullChange.AppendBinary(nil)
	f.Add(b)

	attributed := fullChange
	attributed.By = "console"
	b, _ = attributed.AppendBinary(nil)
	f.Add(b)

	b, _ = (&Change{By: "console", Independent: true, Ops: fullChange.Ops}).AppendBinary(nil)
	f.Add(b)

	attributed.Reason = "Büro"
	attributed.Undoes = "0123abcd"
	attributed.Independent = true
	attributed.Pre = fullChange.Pre[2:]
	b, _ = attributed.AppendBinary(nil)
	f.Add(b)

	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := DecodeChange(data)
		if err != nil {
			return
		}

		raisesLevel := slices.ContainsFunc(c.Ops, func(o Op) bool { return o.raisedLevel() > Level(data) })
		again, err := c.AppendBinary(nil)
		require.NoError(t, err)
		if !bytes.Equal(again, data) && !IsDisputed(data) {
			require.True(t, raisesLevel, "%x was encoded again as %x", data, again)
		}
		require.Equal(t, c.Independent, IsIndependent(data))

		seen := 0
		HasOp(data, func(o Op) bool {
			want := c.Ops[seen]
			require.Equal(t, want.Kind, o.Kind)
			require.Equal(t, want.Flags, o.Flags)
			require.Equal(t, want.Type, o.Type)
			seen++
			return false
		})
		require.Len(t, c.Ops, seen)

		c.By = ""
		c.Reason = ""
		c.Undoes = ""
		c.Level = Level7

		// An empty attribution has one byte.
		bare, _ := c.AppendBinary(nil)
		require.Equal(t, len(bare)-1, c.Size())
	})
}

func FuzzDecodeEntry(f *testing.F) {
	b, _ := (&Entry{Cluster: [16]byte{1}, Changes: [][]byte{{1}, {2, 3}}}).AppendBinary(nil)
	f.Add(b)
	f.Fuzz(func(t *testing.T, data []byte) {
		e, err := DecodeEntry(data)
		if err != nil {
			return
		}
		again, err := e.AppendBinary(nil)
		require.NoError(t, err)
		require.Equal(t, data, again)
	})
}

func FuzzDecodeResult(f *testing.F) {
	b, _ := (&Result{Status: OK, Zones: []ZoneSerial{{Zone: Root, Serial: 5}}, Reason: "why"}).AppendBinary(nil)
	f.Add(b)

	outcomes := []OpOutcome{{First: 0, Count: 2, Status: Unchanged}, {First: 7, Count: 1, Status: Refused, Cause: CauseRule, Reason: "why"}}
	b, _ = (&Result{Status: OK, Outcomes: outcomes}).AppendBinary(nil)
	f.Add(b)

	outcomes = []OpOutcome{{Count: 2, Status: Refused, Cause: CauseRule, Coded: EncodeReason(NewReason(ReasonNoZone, Root))}}
	b, _ = (&Result{Status: OK, Outcomes: outcomes}).AppendBinary(nil)
	f.Add(b)

	b, _ = (&Result{Status: Refused, Coded: EncodeReason(NewReason(ReasonNoZone, Root))}).AppendBinary(nil)
	f.Add(b)

	f.Fuzz(func(t *testing.T, data []byte) {
		res, err := DecodeResult(data)
		if err != nil {
			return
		}
		again, err := res.AppendBinary(nil)
		require.NoError(t, err)
		require.Equal(t, data, again)
	})
}

func FuzzDecodeAnnotation(f *testing.F) {
	seed := Annotation{TTL: 60, Comments: []Comment{{Time: 5, Account: "ann", Text: "x"}}, Disabled: [][]byte{{192, 0, 2, 1}}}
	b, _ := seed.Append(nil)
	f.Add(b)
	f.Fuzz(func(t *testing.T, data []byte) {
		n, err := DecodeAnnotation(data)
		if err != nil {
			return
		}
		again, err := n.Append(nil)
		require.NoError(t, err)
		require.Equal(t, data, again)
		require.Len(t, n.Disabled, DisabledIn(data))
	})
}
