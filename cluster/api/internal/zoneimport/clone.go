package zoneimport

import (
	"net/url"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// parseOriginal returns the zone in the parameter clone_of of an import, or "" without that parameter.
func parseOriginal(q url.Values) (record.Name, error) {
	if !q.Has("clone_of") {
		return "", nil
	}
	if q.Get("mode") != "create" {
		return "", endpoint.InvalidField("clone_of", "a clone is a new zone; add mode=create")
	}

	original, err := record.ParseName(q.Get("clone_of"))
	if err != nil {
		return "", endpoint.InvalidField("clone_of", "%v", err)
	}
	return original, nil
}

// restrictClone returns the preconditions and ops that make the clone of a private zone private.
func restrictClone(c *endpoint.Call, view store.Reader, original, clone record.Name) (record.Change, error) {
	if _, exists := record.ZoneAt(view, original); !exists { // a misspelled name would have no rules
		return record.Change{}, endpoint.ZoneNotFound(original)
	}

	isCatalog := view.ZoneSetting(original, record.ZoneCatalog) != nil
	change, err := c.Rules(view).RestrictClone(view, original, clone, isCatalog)
	if err != nil {
		return change, endpoint.InvalidInput(err)
	}
	return change, nil
}
