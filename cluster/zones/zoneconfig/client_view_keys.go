package zoneconfig

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// describeView returns the text for the audit log, which names the keys of a view like those of access rules.
func describeView(label string, v record.ClientView) string {
	for _, key := range v.Keys {
		label += " " + record.KeyWord + key
	}
	return label
}

// normalizeKeys validates the keys of a view, and normalizes and sorts them.
func normalizeKeys(v *record.ClientView) error {
	for i, text := range v.Keys {
		key, err := record.ParseViewKey(text)
		if err != nil {
			return err
		}
		v.Keys[i] = key.String()
	}

	slices.Sort(v.Keys)
	v.Keys = slices.Compact(v.Keys)
	return nil
}

// checkKeysExist refuses a view with a missing key, since a later key of that name might be meant for
// another client.
func checkKeysExist(view store.Reader, v *record.ClientView) error {
	if len(v.Keys) == 0 {
		return nil
	}

	existing := access.AlgorithmsIn(view) // access.HasKey would read all keys for each one
	for _, key := range v.ViewKeys() {
		if _, ok := existing[key.Name.Lower().String()]; !ok {
			return fmt.Errorf("the key %v does not exist; add it first: %s", key.Name, suggest.Command("eider key add %v", key.Name))
		}
	}
	return nil
}
