package record

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// textInView adds a TXT record to a view.
func textInView(text string) Op {
	v := InView{View: "office", Type: TypeTXT, TTL: 60, RData: append([]byte{byte(len(text))}, text...)}
	return Op{Kind: OpAdd, Name: MustName("cfg.example.test"), Type: TypeView, Data: [][]byte{v.RDataOf()}}
}

// Releases encode this change in different versions. Both decode, and only that of 0.4.0 may be
// proposed.
func TestTextThatLooksLikeACheck(t *testing.T) {
	c := Change{By: "ann", Ops: []Op{textInView("v=app1 redirects=off")}}
	encoded, err := c.AppendBinary(nil)
	require.NoError(t, err)

	tests := []struct {
		name              string
		version           byte
		decodes, disputed bool
	}{
		{name: "too low for views", version: 4},
		{name: "the version before 0.4.0", version: 5, decodes: true, disputed: true},
		{name: "the version of 0.4.0", version: 6, decodes: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			encoded[0] = tt.version

			_, err := DecodeChange(encoded)

			assert.Equal(t, tt.decodes, err == nil, "error: %v", err)
			assert.Equal(t, tt.disputed, IsDisputed(encoded))
		})
	}
}

func TestAtLevel(t *testing.T) {
	plain := fullChange.Ops
	raise := SetSettingOp(SettingLevel, binary.BigEndian.AppendUint16(nil, 7))
	tests := []struct {
		rule            string
		change          Change
		level, required uint16
		by              string
	}{
		{rule: "the first level has no author", change: Change{By: "ann", Reason: "x", Ops: plain}, level: 1, required: 1},
		{
			rule:     "a reason becomes a part of the author",
			change:   Change{By: "ann", Reason: "x", Ops: plain},
			level:    6,
			required: 2,
			by:       "ann: x",
		},
		{rule: "the version is the level", change: Change{By: "ann", Reason: "x", Ops: plain}, level: 7, required: 7, by: "ann"},
		{rule: "also without a reason", change: Change{Ops: plain}, level: 7, required: 7},
		{rule: "releases of level 5 disagree", change: Change{Ops: []Op{textInView("a redirects=b")}}, level: 5, required: 6},
		{rule: "the value is irrelevant", change: Change{Ops: []Op{textInView("a redirects=b")}}, level: 7, required: 7},
		{rule: "a stated level is required", change: Change{Level: 7, Ops: plain}, level: 6, required: 7},
		{rule: "raising the level stops older releases", change: Change{Ops: []Op{raise}}, level: 6, required: 7},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			adapted, required := tt.change.AtLevel(tt.level)

			encoded, err := adapted.AppendProposal(nil)
			require.NoError(t, err)
			assert.Equal(t, tt.required, required)
			assert.Equal(t, required, Level(encoded))
			assert.Equal(t, tt.by, adapted.By)

			_, err = DecodeChange(encoded)
			assert.NoError(t, err)
		})
	}
}
