package plan

import (
	"testing"

	"github.com/eider-dns/eider/nameserver/access"
)

// Code written for earlier releases compiles, and Match.Odd still allows no client.
func TestReleasedNames(t *testing.T) {
	var p Plan
	_ = []any{
		p.Note, p.Lose, p.Leave, p.Judge, p.Close, p.Listen, p.NoteRange, p.DropKey, (*Zone).From, (*View).Limit,
		View{Places: Places{}, Resolves: true},
	}
	if rules, everyone, err := Rules([]Match{{Odd: true}}, access.Transfer); len(rules) > 0 || everyone || err != nil {
		t.Errorf("got %v, %v, %v; want no rules", rules, everyone, err)
	}
}
