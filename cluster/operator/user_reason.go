package operator

import (
	"strings"
	"unicode"

	"github.com/eider-dns/eider/store/record"
)

// MaxUserReason is the maximum length in bytes of the reason that a user gives for a change.
const MaxUserReason = 1000

// UserReason returns the text of a client as the history stores it: one line of valid UTF-8, with at
// most MaxUserReason bytes.
func UserReason(text string) string {
	return record.Shorten(strings.Map(controlToSpace, text), MaxUserReason)
}

func controlToSpace(r rune) rune {
	if unicode.IsControl(r) {
		return ' '
	}
	return r
}
