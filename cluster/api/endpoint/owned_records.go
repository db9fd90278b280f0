package endpoint

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/suggest"
)

// WarnOwnedRecords adds a warning if a key, token or user that was removed still owns records.
// It is for the PowerDNS API, which does not collect the warnings of the write path.
func (c *Call) WarnOwnedRecords(removed access.Client) {
	view := c.Backend.Here()
	if view == nil {
		return
	}
	defer view.Close()
	id := removed.OwnerID()
	if records := operator.CountOwned(view, id); records > 0 {
		c.SetWarning(fmt.Sprintf("%s still owns %s; to release them: %s",
			id, operator.Count(records, "record"), suggest.Command("eider owner release --from=%v", id)))
	}
}
