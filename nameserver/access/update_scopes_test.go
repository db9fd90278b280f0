package access

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestUpdateScopeCoversWhatItsClientsCanWrite(t *testing.T) {
	pc := record.MustName("pc.a.test")
	other := record.MustName("other.a.test")
	tests := []struct {
		name   string
		rule   Rule
		covers bool
	}{
		{"any name", Rule{}, true},
		{"a view", Rule{View: "office"}, false},
		{"another type", Rule{Types: []record.Type{record.TypeTXT}}, false},
		{"another name", Rule{Match: MatchExact, Name: other}, false},
		{"the name of the key", Rule{Match: MatchSelf, Key: pc}, true},
		{"the name of another key", Rule{Match: MatchSelf, Key: other}, false},
		{"the name of the token", Rule{Match: MatchSelf, Token: "pc.a.test"}, true},
		{"the name of another token", Rule{Match: MatchSelf, Token: "other.a.test"}, false},
		{"the name of each token", Rule{Match: MatchSelf, Token: AnyToken}, true},
		{"the name of each machine", Rule{Match: MatchSelf, Realm: "A.TEST"}, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.covers, UpdateScopes{tt.rule.updateScope()}.Covers(pc, "", record.TypeA))
		})
	}
}
