package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// KeyUse describes the first rule, view or zone setting that names a key. It returns "" if there is none.
func (e *Editor) KeyUse(name record.Name) (string, error) {
	view, err := settinglist.OrEmpty(e.View())
	defer view.Close()
	if err != nil {
		return "", err
	}

	name = name.Lower()
	for _, r := range RulesIn(view) {
		if r.Key == name || slices.Contains(r.ExceptKeys, name) {
			return fmt.Sprintf("rule %d", r.ID), nil
		}
	}
	if clientView, ok := viewNaming(view, name); ok {
		return "the view " + clientView, nil
	}

	if e.Uses == nil {
		return "", nil
	}
	if uses := e.Uses(name)[name]; len(uses) > 0 {
		zone, setting, _ := strings.Cut(uses[0], " ") // the text of a name has no spaces
		return fmt.Sprintf("the setting %s of %s", setting, zone), nil
	}
	return "", nil
}
