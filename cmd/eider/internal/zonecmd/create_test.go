package zonecmd

import "testing"

func TestLocalPartOfMailboxIsOneLabel(t *testing.T) {
	for text, want := range map[string]string{
		`admin@a.test`:         `admin.a.test`,
		`first.m.last@a.test`:  `first\.m\.last.a.test`,
		`first\.last@a.test`:   `first\.last.a.test`,
		`first\046last@a.test`: `first\046last.a.test`,
		`first\.last.a.test`:   `first\.last.a.test`,
		`a\\.b@a.test`:         `a\\\.b.a.test`,
		`a\@b@a.test`:          `a\@b.a.test`,
	} {
		if got := mailboxName(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
