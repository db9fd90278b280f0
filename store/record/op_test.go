package record

import (
	"reflect"
	"testing"
)

func TestConstructorsFillTheFieldsOfTheWireFormat(t *testing.T) {
	apex := MustName("example.")
	name := MustName("www.example.")
	load := LoadID{7}
	a := []byte("a")
	b := []byte("b")
	one := [][]byte{a}
	two := [][]byte{a, b}

	for _, tt := range []struct{ got, want Op }{
		{AddOp(apex, name, TypeA, 60, a, b), Op{Kind: OpAdd, Zone: apex, Name: name, Type: TypeA, TTL: 60, Data: two}},
		{ReplaceOp("", name, TypeA, 60), Op{Kind: OpReplaceRRset, Name: name, Type: TypeA, TTL: 60}},
		{RemoveOp(apex, name, TypeA, a), Op{Kind: OpRemove, Zone: apex, Name: name, Type: TypeA, Data: one}},
		{RemoveRRsetOp(apex, name, TypeA), Op{Kind: OpRemoveRRset, Zone: apex, Name: name, Type: TypeA}},
		{RemoveNameOp(apex, name), Op{Kind: OpRemoveName, Zone: apex, Name: name}},
		{SignOp(apex, name, TypeA, a), Op{Kind: OpSign, Zone: apex, Name: name, Type: TypeA, Data: one}},
		{CreateZoneOp(apex, 60, two), Op{Kind: OpZoneCreate, Name: apex, TTL: 60, Data: two}},
		{EnsureZoneOp(apex, name, 60, two), Op{Kind: OpZoneEnsure, Zone: apex, Name: name, TTL: 60, Data: two}},
		{DeleteZoneOp(apex), Op{Kind: OpZoneDelete, Name: apex}},
		{UndeleteZoneOp(apex, 5), Op{Kind: OpZoneUndelete, Name: apex, TTL: 5}},
		{ReturnZoneOp(apex, 5), Op{Kind: OpZoneReturn, Name: apex, TTL: 5}},
		{TouchOp(apex), Op{Kind: OpTouch, Name: apex}},
		{SetSettingOp(SettingGrace, a), Op{Kind: OpSetting, Type: SettingGrace, Data: one}},
		{DeleteSettingOp(SettingGrace), Op{Kind: OpSetting, Type: SettingGrace}},
		{SetZoneSettingOp(apex, ZoneGuard, a), Op{Kind: OpZoneSetting, Name: apex, Type: ZoneGuard, Data: one}},
		{DeleteZoneSettingOp(apex, ZoneGuard), Op{Kind: OpZoneSetting, Name: apex, Type: ZoneGuard}},
		{BeginLoadOp(load, apex), Op{Kind: OpLoadBegin, Name: apex, Load: load}},
		{LoadAddOp(load, name, TypeA, 60, a), Op{Kind: OpLoadAdd, Name: name, Type: TypeA, TTL: 60, Data: one, Load: load}},
		{LoadSetsOp(load, apex, a), Op{Kind: OpLoadSets, Name: apex, Data: one, Load: load}},
		{CommitLoadOp(load, apex, 9), Op{Kind: OpLoadCommit, Name: apex, TTL: 9, Load: load}},
		{AbortLoadOp(load, apex), Op{Kind: OpLoadAbort, Name: apex, Load: load}},
		{ReencryptOp(2, apex, ZoneKey, a, b), Op{Kind: OpReencrypt, Name: apex, Type: ZoneKey, TTL: 2, Data: two}},
		{TouchOp(apex).WithFlags(OpSigner).WithFlags(OpLenient), Op{Kind: OpTouch, Flags: OpSigner | OpLenient, Name: apex}},
	} {
		if !reflect.DeepEqual(tt.got, tt.want) {
			t.Errorf("%v: got %+v, want %+v", tt.want.Kind, tt.got, tt.want)
		}
	}
}

func TestReadersReturnWhatAnOpMeans(t *testing.T) {
	apex := MustName("example.")
	add := AddOp("", apex, ZoneGuard, 60, []byte("rdata")).WithFlags(OpKeepTTL) // its type has the number of a setting
	setTTL := AddOp("", apex, TypeA, 60)
	set := SetZoneSettingOp(apex, ZoneGuard, []byte("value"))
	deletion := DeleteSettingOp(ZoneGuard)
	undelete := UndeleteZoneOp(apex, 5)
	commit := CommitLoadOp(LoadID{7}, apex, 9)
	override := OverrideGuards.Op()
	reencrypt := ReencryptOp(2, apex, ZoneKey, nil, nil)

	for _, tt := range []struct {
		rule      string
		got, want any
	}{
		{"one of several flags suffices", add.HasFlag(OpKeepTTL | OpSigner), true},
		{"an absent flag", add.HasFlag(OpSigner), false},
		{"an addition writes records", add.WritesRecords(), true},
		{"a change of the TTL writes none", setTTL.WritesRecords(), false},
		{"a setting writes none", set.WritesRecords(), false},
		{"a record type is no zone setting", add.IsZoneSetting(ZoneGuard), false},
		{"a zone setting", set.IsZoneSetting(ZoneGuard), true},
		{"a zone setting is no cluster setting", set.IsSetting(ZoneGuard), false},
		{"a deleted cluster setting", deletion.IsSetting(ZoneGuard), true},
		{"a value is no deletion", set.DeletesSetting(), false},
		{"the value of a setting", set.SettingValue(), []byte("value")},
		{"a deletion has no value", deletion.SettingValue(), []byte(nil)},
		{"the serial", undelete.Serial(), uint32(5)},
		{"the count", commit.Count(), uint32(9)},
		{"the override", override.Override(), OverrideGuards},
		{"the place", reencrypt.SealedPlace(), SealedPlace(2)},
	} {
		if !reflect.DeepEqual(tt.got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.rule, tt.got, tt.want)
		}
	}
}

func TestOnlyTheRootKeepsItsDot(t *testing.T) {
	for text, want := range map[string]string{"Example.com.": "Example.com", `a\..`: `a\.`, ".": "."} {
		if got := MustName(text).WithoutDot(); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
