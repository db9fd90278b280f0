package tokens

import (
	"time"

	"github.com/eider-dns/eider/store/settinglist"
)

// Holders returns the time of creation of each token and user, by texts such as "token deploy" and "user ada".
// It tells apart those that have had one name, and survives a rotation.
func Holders(view settinglist.Reader) map[string]time.Time {
	holders := map[string]time.Time{}
	for _, t := range tokenList.Sorted(view) {
		holders["token "+t.Name] = t.Made
	}
	for _, u := range userList.Sorted(view) {
		holders["user "+u.Name] = u.Made
	}
	return holders
}
