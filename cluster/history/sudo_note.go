package history

import (
	"strings"

	"github.com/eider-dns/eider/store/record"
)

const sudoPrefix, sudoSuffix = "sudo by ", " (unverified)"

// SudoNote returns the start of the reason of a client that a user ran with sudo.
func SudoNote(user string) string { return sudoPrefix + record.Author(user) + sudoSuffix }

// cutSudoNote removes a SudoNote from the start of a reason that follows other text. Any client can
// write one, so the result may only affect the order in which text is shown.
func cutSudoNote(reason string) (note, rest string) {
	after, hasPrefix := strings.CutPrefix(reason, ": "+sudoPrefix)
	user, rest, hasSuffix := strings.Cut(after, sudoSuffix)
	if !hasPrefix || !hasSuffix {
		return "", reason
	}
	return sudoPrefix + user + sudoSuffix, rest
}
