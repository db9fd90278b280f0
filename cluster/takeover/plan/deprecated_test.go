package plan

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
)

// Code written for earlier releases compiles.
func TestReleasedNames(t *testing.T) {
	var p Plan
	_ = []any{
		p.Note, p.Lose, p.Leave, p.Judge, p.Close, p.Listen, p.NoteRange, p.DropKey, (*Zone).From, (*View).Limit,
		View{Places: Places{}, Resolves: true},
	}
}

func TestOddMatchAllowsNoClient(t *testing.T) {
	rules, everyone, err := Rules([]Match{{Odd: true}}, access.Transfer)

	require.NoError(t, err)
	assert.Empty(t, rules)
	assert.False(t, everyone)
}
