package access

import (
	"fmt"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// checkNotInViews returns an error if a view names a key. Such a key must not be removed, since the next
// key of that name would get the view. Nor must it be added, after a restore has brought back only the view.
func checkNotInViews(state Reader, key record.Name) error {
	view, ok := viewNaming(state, key)
	if !ok {
		return nil
	}
	return fmt.Errorf("the view %s names the key %v; `%s` shows its clients; set them without the key first, or remove the view",
		view, key, suggest.Command("eider view list %v", view))
}

// viewNaming returns the name of the first view that names a key.
func viewNaming(state Reader, key record.Name) (name string, ok bool) {
	for i := range record.Setting(record.MaxViews) {
		value := state.Setting(record.SettingView + i)
		if value == nil { // the error of a decoder would take most of the time of adding a key
			continue
		}

		if view, ok := record.DecodeClientView(value); ok && view.NamesKey(key) {
			return view.Name, true
		}
	}
	return "", false
}
