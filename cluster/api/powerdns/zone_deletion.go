package powerdns

import (
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store/record"
)

func deleteZone(c *endpoint.Call) error {
	if viewName := pathViewName(c); viewName != "" {
		return deleteVariant(c, viewName)
	}

	apex, err := endpoint.ParseZoneID(c.R.PathValue("zone"))
	if err != nil {
		return err
	}

	_, err = c.ChangeOptions()
	if err == nil && endpoint.IsPreview(c.R) { // a dry run returns no result, so a missing zone is detected here
		_, err = c.Zone()
	}
	if err != nil {
		return err
	}

	_, hasSerial, invalid := endpoint.ParseIfMatch(c.R.Header.Get("If-Match")) // SubmitForZone returns the error
	err = c.Retry(hasSerial || invalid != nil, func() error {
		return submitDeletion(c, apex)
	})
	if err != nil {
		return err
	}
	return c.NoContent()
}

// submitDeletion deletes a zone with its metadata. It submits a change even if the zone does not exist,
// since a repeated request with an Idempotency-Key must get the first result.
func submitDeletion(c *endpoint.Call, apex record.Name) error {
	// As in PowerDNS, a DS record does not prevent the deletion. Guards do, and an undelete returns the keys.
	res, err := c.SubmitForZone(apex, record.Change{Ops: []record.Op{endpoint.DeleteZoneOp(apex, true)}})
	if err == nil && res.Status == record.NotFound {
		return endpoint.ZoneNotFound(apex)
	}
	return err
}
