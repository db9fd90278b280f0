package access

import (
	"fmt"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// checkNotInViews returns an error if a key selects a view. After its removal, the next key of that
// name would get the view.
func checkNotInViews(state Reader, key record.Name) error {
	for i := range record.Setting(record.MaxViews) {
		view, ok := record.DecodeClientView(state.Setting(record.SettingView + i))
		if ok && view.NamesKey(key) {
			return fmt.Errorf("the key %v selects the view %s; `%s` shows its clients; set them without the key first, or remove the view",
				key, view.Name, suggest.Command("eider view list %v", view.Name))
		}
	}
	return nil
}
