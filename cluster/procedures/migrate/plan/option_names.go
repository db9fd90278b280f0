package plan

import (
	"fmt"

	"github.com/eider-dns/eider/store/util/lazy"
)

// optionName matches what any of the servers could have as the name of an option, also in a later release.
var optionName = lazy.Regexp(`^[[:alnum:]][\w.-]*$`)

// CheckName returns an error if name has characters that no option has. Such a name must not count as unknown
// and be ignored: it is usually that of a known option, with a character from a web page, a patch or a prompt.
func CheckName(at Location, name string) error {
	if optionName().MatchString(name) {
		return nil
	}
	return InvalidName(at, name)
}

// InvalidName returns the error for a word that has the place of an option, but cannot be one. It shows
// invisible characters as escapes.
func InvalidName(at Location, name string) error {
	return fmt.Errorf("%s: invalid option name %+q; correct it, or delete the stray text", at, Truncate(name))
}
