package operator

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestStoredAuthorsKeepTheirKind(t *testing.T) {
	tests := []struct {
		author string
		kind   CallerKind
		name   string
	}{
		{author: "token ci", kind: TokenCaller, name: "ci"},
		{author: "operator alice", kind: OperatorCaller, name: "alice"},
		{author: "person alice", kind: UserCaller, name: "alice"},
		{author: "person operator alice", kind: UserCaller, name: "operator alice"},
		{author: "user root", kind: HostCaller, name: "root"},
		{author: "personal", kind: OtherCaller, name: "personal"},
		{author: "", kind: OtherCaller, name: ""},
	}

	for _, tt := range tests {
		t.Run(tt.author, func(t *testing.T) {
			kind, name := ParseAuthor(tt.author)

			assert.Equal(t, tt.kind, kind)
			assert.Equal(t, tt.name, name)
			assert.Equal(t, tt.author, kind.Author(name))
		})
	}
}
