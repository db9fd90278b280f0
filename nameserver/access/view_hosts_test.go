package access

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestHostRulesCoverWhatUpdatesCanWrite(t *testing.T) {
	apex := record.MustName("a.test")
	other := record.MustName("b.test")
	pc := record.MustName("pc.a.test")
	tests := []struct {
		name   string
		rule   Rule
		t      record.Type
		covers bool
	}{
		{"any name", Rule{Zone: apex, View: "office"}, record.TypeA, true},
		{"another view", Rule{Zone: apex, View: "guest"}, record.TypeA, false},
		{"another zone", Rule{Zone: other, View: "office"}, record.TypeA, false},
		{"another type", Rule{Zone: apex, View: "office", Types: []record.Type{record.TypeA}}, record.TypeTXT, false},
		{"another name", Rule{Zone: apex, View: "office", Match: MatchExact, Name: apex}, record.TypeA, false},
		{"the name of the key", Rule{Zone: apex, View: "office", Match: MatchSelf, Key: pc}, record.TypeA, true},
		{"NOTHING", Rule{Zone: apex, View: "office"}, record.Nothing, false},
		{"a POOL", Rule{Zone: apex, View: "office", Types: []record.Type{record.TypePool}}, record.TypePool, false},
		{"dormant", Rule{Zone: apex, View: "office", Dormant: []record.Name{apex}}, record.TypeA, false},
		{"dormant elsewhere", Rule{Zones: []record.Name{apex, other}, View: "office", Dormant: []record.Name{other}}, record.TypeA, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.rule.Match == "" {
				tt.rule.Match = MatchAny
			}
			assert.Equal(t, tt.covers, HostRules{tt.rule}.Of(apex).Covers(pc, "office", tt.t))
		})
	}
}
