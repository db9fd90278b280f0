package record

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var fullChange = Change{
	ID: RequestID{1, 2, 3},
	Pre: []Precondition{
		{Kind: PreRRsetEquals, Owner: MustName("www.example.org"), Type: TypeA, Data: [][]byte{{192, 0, 2, 1}, {}}},
		{Kind: PreSerialIs, Zone: MustName("example.org"), Owner: MustName("example.org"), Serial: 7},
		{Kind: PreSettingIs, Type: SettingCookies, Data: [][]byte{{1}}},
	},
	Ops: []Op{
		{
			Kind: OpAdd, Flags: OpKeepTTL, Zone: MustName("Example.org"), Owner: MustName("WWW.example.org"),
			Type: TypeA, TTL: 300, Data: [][]byte{{192, 0, 2, 1}},
		},
		{Kind: OpLoadCommit, Load: LoadID{9}, TTL: 12},
		{Kind: OpSetting, Type: SettingCookies, Data: [][]byte{{1, 2}}},
	},
}

func TestChangeRoundTrip(t *testing.T) {
	b, err := fullChange.AppendBinary([]byte("kept"))
	if err != nil || string(b[:4]) != "kept" {
		t.Fatal(err)
	}
	got, err := DecodeChange(b[4:])
	if err != nil || !reflect.DeepEqual(got, fullChange) {
		t.Fatalf("got %+v, %v", got, err)
	}
	for n := range len(b) - 4 {
		if _, err := DecodeChange(b[4 : 4+n]); !errors.Is(err, ErrEncoding) {
			t.Errorf("truncated to %d bytes: %v", n, err)
		}
	}
	if _, err := DecodeChange(append(b[4:], 0)); !errors.Is(err, ErrEncoding) {
		t.Errorf("trailing byte: %v", err)
	}
}

func primaries(value string) Op {
	return Op{Kind: OpZoneSetting, Owner: MustName("example.org"), Type: ZoneSecondary, Data: [][]byte{[]byte(value)}}
}

// Each change has one version, and encodings of older releases remain readable.
func TestChangeVersions(t *testing.T) {
	setting := Op{Kind: OpZoneSetting, Owner: MustName("example.org"), Type: ZoneSerialPolicy, Data: [][]byte{[]byte("unixtime")}}
	for _, tt := range []struct {
		rule   string
		change Change
		level  uint16
	}{
		{"the first version", fullChange, 1},
		{"an author", Change{By: "key ddns", Ops: fullChange.Ops}, 2},
		{"a zone setting", Change{Ops: []Op{setting}}, 2},
		{"a precondition on a zone setting", Change{Pre: []Precondition{{Kind: PreZoneSettingIs, Owner: Root, Type: ZoneNotify}}}, 2},
		{"level 2", Change{Ops: []Op{{Kind: OpSetting, Type: SettingLevel, Data: [][]byte{{0, 2}}}}}, 1},
		{"level 3", Change{Ops: []Op{{Kind: OpSetting, Type: SettingLevel, Data: [][]byte{{0, 3}}}}}, 3},
		{"level 4", Change{Ops: []Op{{Kind: OpSetting, Type: SettingLevel, Data: [][]byte{{0, 4}}}}}, 4},
		{"level 5", Change{Ops: []Op{{Kind: OpSetting, Type: SettingLevel, Data: [][]byte{{0, 5}}}}}, 5},
		{"level 6", Change{Ops: []Op{{Kind: OpSetting, Type: SettingLevel, Data: [][]byte{{0, 6}}}}}, 6},
		{"a stated level", Change{Level: 7, Ops: fullChange.Ops}, 7},
		{"all fields of an attribution", Change{Level: 7, By: "token ci", Reason: "Büro", Undoes: "0123abcd", Ops: fullChange.Ops}, 7},
		{"Each with a reason", Change{Level: 7, Reason: strings.Repeat("x", MaxChangeReason), Each: true, Ops: fullChange.Ops}, 7},
		{"independent ops with a precondition", Change{Level: 7, Each: true, Pre: fullChange.Pre[2:], Ops: fullChange.Ops}, 7},
		{"a guard", Change{Ops: []Op{{Kind: OpZoneSetting, Type: ZoneGuard}}}, 5},
		{"overriding a guard", Change{Ops: []Op{{Kind: OpTouch, Owner: Root}, OverrideAllOp()}}, 5},
		{"a POOL", Change{Ops: []Op{{Kind: OpAdd, Owner: Root, Type: TypePool, Data: [][]byte{[]byte("192.0.2.1")}}}}, 5},
		{"an ALIAS in independent ops", Change{Each: true, Ops: []Op{{Kind: OpRemoveRRset, Owner: Root, Type: TypeAlias}}}, 5},
		{"an observation", Change{Ops: []Op{Observe("192.0.2.1", nil, &Observation{State: Down})}}, 5},
		{"regenerating addresses", Change{Ops: []Op{Remake(Root, Root)}}, 5},
		{
			"an administrator",
			Change{Ops: []Op{{Kind: OpSetting, Type: SettingUser, Data: [][]byte{[]byte(`{"name":"a","role":"admin"}`)}}}},
			4,
		},
		{
			"a user with access rules",
			Change{Ops: []Op{{Kind: OpSetting, Type: SettingUser, Data: [][]byte{[]byte(`{"name":"a","role":"rules"}`)}}}},
			5,
		},
		{"a second factor", Change{Ops: []Op{{Kind: OpSetting, Type: SettingUser, Data: [][]byte{[]byte(`{"name":"a","factor":{}}`)}}}}, 5},
		{
			"an access rule for a user",
			Change{Ops: []Op{{Kind: OpSetting, Type: SettingRules, Data: [][]byte{[]byte(`{"zone":".","person":"a"}`)}}}},
			5,
		},
		{
			"an access rule for a group",
			Change{Ops: []Op{{Kind: OpSetting, Type: SettingRules, Data: [][]byte{[]byte(`{"zone":".","group":"a"}`)}}}},
			5,
		},
		{"a primary in plain text", Change{Ops: []Op{primaries(`{"primaries":["192.0.2.1%[\\"tls://"]}`)}}, 2},
		{"a primary over TLS", Change{Ops: []Op{primaries(`{"primaries":["tls://192.0.2.1"]}`)}}, 3},
		{"one of several primaries over TLS", Change{Ops: []Op{primaries(`{"primaries":["192.0.2.1","tls://192.0.2.1"]}`)}}, 3},
		{
			"many RRsets in a load op",
			Change{Ops: []Op{{Kind: OpLoadSets, Owner: MustName("example.org"), Load: LoadID{9}, Data: [][]byte{{1, 2}}}}},
			4,
		},
		{"independent ops", Change{Each: true, Ops: fullChange.Ops}, 4},
		{"the longest author", Change{By: strings.Repeat("x", MaxBy)}, 2},
	} {
		b, err := tt.change.AppendBinary(nil)
		if err != nil || Level(b) != tt.level {
			t.Errorf("%s: level %d, %v, want %d", tt.rule, Level(b), err, tt.level)
		}
		if IsEach(b) != tt.change.Each || (tt.change.Each && Outcomes(b) != len(tt.change.Ops)) {
			t.Errorf("%s: IsEach returns %t, and Outcomes %d", tt.rule, IsEach(b), Outcomes(b))
		}
		if got, err := DecodeChange(b); err != nil || !reflect.DeepEqual(got, tt.change) {
			t.Errorf("%s: got %+v, %v", tt.rule, got, err)
		}
	}
	b, _ := fullChange.AppendBinary(nil)
	newer := append([]byte{Level2}, b[1:1+len(RequestID{})]...)
	newer = append(append(newer, 0), b[1+len(RequestID{}):]...)
	if _, err := DecodeChange(newer); !errors.Is(err, ErrEncoding) {
		t.Errorf("a non-canonical encoding was accepted: %v", err)
	}
	for _, by := range []string{"a\nb", strings.Repeat("x", MaxBy+1), "\xff"} {
		if _, err := (&Change{By: by}).AppendBinary(nil); err == nil {
			t.Errorf("the author %q was encoded", by)
		}
		if _, err := (&Change{By: Author(by)}).AppendBinary(nil); err != nil {
			t.Errorf("Author(%q) is invalid: %v", by, err)
		}
	}
}

func TestChangeLimits(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		change Change
	}{
		{"over MaxChange", Change{Ops: []Op{{
			Kind: OpAdd,
			Data: [][]byte{make([]byte, 65535), make([]byte, 65535), make([]byte, 65535), make([]byte, 65535), make([]byte, 65535)},
		}}}},
		{"a long reason", Change{Reason: strings.Repeat("x", MaxChangeReason+1)}},
		{"a reason that is not UTF-8", Change{Reason: "B\xfcro"}},
		{"an invalid ID of an undone change", Change{Undoes: "yesterday"}},
		{"a future level", Change{Level: latestLevel + 1}},
		{"over MaxOps", Change{Ops: make([]Op, MaxOps+1)}},
		{"over MaxEach", Change{Each: true, Ops: make([]Op, MaxEach+1)}},
		{"independent ops with a precondition on a zone", Change{Each: true, Pre: fullChange.Pre}},
		{"over MaxRecords", Change{Ops: []Op{{Kind: OpAdd, Data: make([][]byte, MaxRecords+1)}}}},
		{"over MaxRData", Change{Ops: []Op{{Kind: OpAdd, Data: [][]byte{make([]byte, MaxRData+1)}}}}},
	} {
		if _, err := tt.change.AppendBinary(nil); err == nil {
			t.Errorf("%s: encoded", tt.rule)
		}
	}
	if _, err := DecodeChange(make([]byte, MaxChange+MaxBy+2)); !errors.Is(err, ErrEncoding) {
		t.Errorf("decode over MaxChange: %v", err)
	}
}

func TestEntryRoundTrip(t *testing.T) {
	e := Entry{Cluster: [16]byte{1}, Time: -5, Level: 3, Changes: [][]byte{{1, 2}, {}, []byte("three")}}
	b, err := e.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	got, err := DecodeEntry(b)
	if err != nil || got.Cluster != e.Cluster || got.Time != e.Time || got.Level != e.Level ||
		len(got.Changes) != 3 || string(got.Changes[2]) != "three" {
		t.Fatalf("got %+v, %v", got, err)
	}
	for i := range b {
		bad := bytes.Clone(b)
		bad[i] ^= 0x10
		if _, err := DecodeEntry(bad); !errors.Is(err, ErrEncoding) {
			t.Errorf("a flipped bit in byte %d was not detected: %v", i, err)
		}
	}
}

func TestResultRoundTrip(t *testing.T) {
	res := Result{Status: Refused, Cause: CauseSerial, Index: 77, Zones: []ZoneSerial{{MustName("Example.org"), 5}}, Reason: "why"}
	b, _ := res.AppendBinary(nil)
	if got, err := DecodeResult(b); err != nil || !reflect.DeepEqual(got, res) {
		t.Fatalf("got %+v, %v", got, err)
	}
	long := Result{Status: OK, Reason: strings.Repeat("x", MaxReason+1), Zones: make([]ZoneSerial, MaxResultZones+1)}
	for i := range long.Zones {
		long.Zones[i].Zone = Root
	}
	b, _ = long.AppendBinary(nil)
	if got, err := DecodeResult(b); err != nil || len(got.Reason) != MaxReason || len(got.Zones) != MaxResultZones {
		t.Fatalf("the result was not truncated to its limits: %v", err)
	}
	many := append([]byte{resultVersion, byte(OK), 0, 0, 0, 0, 0, 0, 0, 0, 0, MaxResultZones + 1},
		bytes.Repeat([]byte{1, 0, 0, 0, 0, 0}, MaxResultZones+1)...)
	if _, err := DecodeResult(append(many, 0, 0)); !errors.Is(err, ErrEncoding) {
		t.Errorf("too many zones were accepted: %v", err)
	}
}

// A decoded change encodes to the same bytes, unless a later release has raised its version.
func FuzzDecodeChange(f *testing.F) {
	b, _ := fullChange.AppendBinary(nil)
	f.Add(b)
	by := fullChange
	by.By = "console"
	b, _ = by.AppendBinary(nil)
	f.Add(b)
	b, _ = (&Change{By: "console", Each: true, Ops: fullChange.Ops}).AppendBinary(nil)
	f.Add(b)
	by.Reason = "Büro"
	by.Undoes = "0123abcd"
	by.Each = true
	by.Pre = fullChange.Pre[2:]
	b, _ = by.AppendBinary(nil)
	f.Add(b)
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := DecodeChange(data)
		if err != nil {
			return
		}
		raisesLevel := slices.ContainsFunc(c.Ops, func(o Op) bool { return o.raisedLevel() > Level(data) })
		again, err := c.AppendBinary(nil)
		if err != nil || (!bytes.Equal(again, data) && !IsDisputed(data) && !raisesLevel) {
			t.Fatalf("decoded %x, encoded %x, %v", data, again, err)
		}
		if IsEach(data) != c.Each {
			t.Fatalf("%x: IsEach returns %t", data, !c.Each)
		}
		seen := 0
		HasOp(data, func(o Op) bool {
			if want := c.Ops[seen]; o.Kind != want.Kind || o.Flags != want.Flags || o.Type != want.Type {
				t.Fatalf("%x: HasOp reads op %d as %v", data, seen, o)
			}
			seen++
			return false
		})
		if seen != len(c.Ops) {
			t.Fatalf("%x: HasOp reads %d ops", data, seen)
		}
		c.By = ""
		c.Reason = ""
		c.Undoes = ""
		c.Level = Level7
		if bare, _ := c.AppendBinary(nil); c.Size() != len(bare)-1 { // an empty attribution has one byte
			t.Fatalf("%x has size %d, want %d", data, c.Size(), len(bare)-1)
		}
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
		if again, err := e.AppendBinary(nil); err != nil || !bytes.Equal(again, data) {
			t.Fatalf("decoded %x, encoded %x, %v", data, again, err)
		}
	})
}

func FuzzDecodeResult(f *testing.F) {
	b, _ := (&Result{Status: OK, Zones: []ZoneSerial{{Root, 5}}, Reason: "why"}).AppendBinary(nil)
	f.Add(b)
	b, _ = (&Result{Status: OK, Each: []OpOutcome{{0, 2, Unchanged, 0, "", ""}, {7, 1, Refused, CauseRule, "why", ""}}}).AppendBinary(nil)
	f.Add(b)
	b, _ = (&Result{
		Status: OK,
		Each:   []OpOutcome{{0, 2, Refused, CauseRule, "", EncodeReason(NewReason(ReasonNoZone, Root))}},
	}).AppendBinary(nil)
	f.Add(b)
	b, _ = (&Result{Status: Refused, Coded: EncodeReason(NewReason(ReasonNoZone, Root))}).AppendBinary(nil)
	f.Add(b)
	f.Fuzz(func(t *testing.T, data []byte) {
		res, err := DecodeResult(data)
		if err != nil {
			return
		}
		if again, err := res.AppendBinary(nil); err != nil || !bytes.Equal(again, data) {
			t.Fatalf("decoded %x, encoded %x, %v", data, again, err)
		}
	})
}

func FuzzDecodeNote(f *testing.F) {
	b, _ := (&Note{TTL: 60, Comments: []Comment{{Time: 5, Account: "ann", Text: "x"}}, Disabled: [][]byte{{192, 0, 2, 1}}}).Append(nil)
	f.Add(b)
	f.Fuzz(func(t *testing.T, data []byte) {
		n, err := DecodeNote(data)
		if err != nil {
			return
		}
		if again, err := n.Append(nil); err != nil || !bytes.Equal(again, data) {
			t.Fatalf("decoded %x, encoded %x, %v", data, again, err)
		}
		if DisabledIn(data) != len(n.Disabled) {
			t.Fatalf("%x: %d are disabled, counted %d", data, len(n.Disabled), DisabledIn(data))
		}
	})
}
