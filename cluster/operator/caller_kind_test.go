package operator

import "testing"

func TestStoredAuthorsKeepTheirKind(t *testing.T) {
	for _, tt := range []struct {
		author string
		kind   CallerKind
		name   string
	}{
		{"token ci", TokenCaller, "ci"},
		{"operator alice", OperatorCaller, "alice"},
		{"person alice", UserCaller, "alice"},
		{"person operator alice", UserCaller, "operator alice"},
		{"user root", HostCaller, "root"},
		{"personal", OtherCaller, "personal"},
		{"", OtherCaller, ""},
	} {
		if kind, name := ParseAuthor(tt.author); kind != tt.kind || name != tt.name || kind.Author(name) != tt.author {
			t.Errorf("%q has the kind %q and the name %q", tt.author, kind, name)
		}
	}
}
