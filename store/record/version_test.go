package record

import (
	"encoding/binary"
	"testing"
)

// textInView adds a TXT record to a view.
func textInView(text string) Op {
	v := InView{View: "office", Type: TypeTXT, TTL: 60, RData: append([]byte{byte(len(text))}, text...)}
	return Op{Kind: OpAdd, Owner: MustName("cfg.example.test"), Type: TypeView, Data: [][]byte{v.RDataOf()}}
}

// Releases encode this change in different versions. Both decode, and only that of 0.4.0 may be
// proposed.
func TestTextThatLooksLikeACheck(t *testing.T) {
	c := Change{By: "ann", Ops: []Op{textInView("v=app1 redirects=off")}}
	encoded, err := c.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		version           byte
		decodes, disputed bool
	}{{4, false, false}, {5, true, true}, {6, true, false}} {
		encoded[0] = tt.version
		_, err := DecodeChange(encoded)
		if (err == nil) != tt.decodes || IsDisputed(encoded) != tt.disputed {
			t.Errorf("version %d: disputed: %t, %v", tt.version, IsDisputed(encoded), err)
		}
	}
}

func TestAtLevel(t *testing.T) {
	plain := fullChange.Ops
	raise := Op{Kind: OpSetting, Type: SettingLevel, Data: [][]byte{binary.BigEndian.AppendUint16(nil, 7)}}
	for _, tt := range []struct {
		rule            string
		change          Change
		level, required uint16
		by              string
	}{
		{"the first level has no author", Change{By: "ann", Reason: "x", Ops: plain}, 1, 1, ""},
		{"a reason becomes a part of the author", Change{By: "ann", Reason: "x", Ops: plain}, 6, 2, "ann: x"},
		{"the version is the level", Change{By: "ann", Reason: "x", Ops: plain}, 7, 7, "ann"},
		{"also without a reason", Change{Ops: plain}, 7, 7, ""},
		{"releases of level 5 disagree", Change{Ops: []Op{textInView("a redirects=b")}}, 5, 6, ""},
		{"the value is irrelevant", Change{Ops: []Op{textInView("a redirects=b")}}, 7, 7, ""},
		{"a stated level is required", Change{Level: 7, Ops: plain}, 6, 7, ""},
		{"raising the level stops older releases", Change{Ops: []Op{raise}}, 6, 7, ""},
	} {
		adapted, required := tt.change.AtLevel(tt.level)
		encoded, err := adapted.AppendProposal(nil)
		if err != nil || required != tt.required || Level(encoded) != required || adapted.By != tt.by {
			t.Errorf("%s: requires %d, has version %d and author %q, %v", tt.rule, required, Level(encoded), adapted.By, err)
		}
		if _, err := DecodeChange(encoded); err != nil {
			t.Errorf("%s: DecodeChange: %v", tt.rule, err)
		}
	}
}
