package endpoint

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/suggest"
)

// WarnOwnedRecords adds a warning if a key, token or user that was removed still owns records.
func (c *Call) WarnOwnedRecords(removed access.Client) {
	view := c.Backend.Here()
	if view == nil {
		return
	}
	defer view.Close()
	id, records := removed.OwnerID(), 0
	for z := range view.Zones() {
		for set := range operator.Claims(view, z.Apex, "") {
			records += len(set.Claims.OwnedBy(id))
		}
	}
	if records > 0 {
		c.SetWarning(fmt.Sprintf("%s still owns %s; to release them: %s",
			id, operator.Count(records, "record"), suggest.Command("eider owner release --from=%v", id)))
	}
}
