package powerdns

import (
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

func deleteZone(c *endpoint.Call) error {
	if viewName := pathViewName(c); viewName != "" {
		return deleteVariant(c, viewName)
	}

	apex, err := endpoint.ParseZoneID(c.R.PathValue("zone"))
	if err != nil {
		return err
	}

	options, err := c.ChangeOptions()
	if err == nil && endpoint.IsPreview(c.R) { // a dry run returns no result, so a missing zone is detected here
		_, err = c.Zone()
	}
	if err != nil {
		return err
	}

	_, hasSerial, invalid := endpoint.ParseIfMatch(c.R.Header.Get("If-Match")) // SubmitForZone returns the error
	err = c.Retry(hasSerial || invalid != nil, func() error {
		return submitDeletion(c, apex, options)
	})
	if err != nil {
		return err
	}
	return c.NoContent()
}

// submitDeletion deletes a zone with its metadata. It submits a change even if the zone does not exist,
// since a repeated request with an Idempotency-Key must get the first result.
func submitDeletion(c *endpoint.Call, apex record.Name, options operator.ChangeOptions) error {
	state, err := c.OpenView()
	if err != nil {
		return err
	}

	var change record.Change
	if options.Confirm == 0 && settinglist.IsBelowLevel(state, record.DormantGrantsLevel) { // an undo would not bring the rules back
		change, err = removeTransferRules(state, apex)
	}
	removesRules := len(change.Ops) > 0
	state.Close()
	if err != nil {
		return err
	}

	// As in PowerDNS, a DS record does not prevent the deletion. Guards do, and an undelete returns the keys.
	change.Ops = append([]record.Op{endpoint.DeleteZoneOp(apex, true)}, change.Ops...)
	res, err := c.SubmitForZone(apex, change)

	switch {
	case err != nil:
	case res.Status == record.NotFound:
		return endpoint.ZoneNotFound(apex)
	case removesRules:
		c.SetWarning("the zone was removed from its access rules for transfers; `eider zone undelete` does not bring them back")
	}
	return err
}

// removeTransferRules returns the change that removes an existing zone from the rules behind its metadata,
// unless they allow more than transfers. The next zone of that name must not inherit them. A rule with
// a view stays, since it may restrict a client that another rule admits. It is needed only until the
// upgrade is finished: then the state machine ends the grants of every deleted zone.
func removeTransferRules(state store.Reader, apex record.Name) (record.Change, error) {
	if _, exists := record.ZoneAt(state, apex); !exists {
		return record.Change{}, nil
	}

	change, err := access.Replace(state, func(r *access.Rule) bool {
		isPlainTransfer := r.Allow == access.Transfer && r.View == ""
		return isPlainTransfer && (isTransferRule(r, apex, true) || isTransferRule(r, apex, false))
	}, nil)
	if len(change.Ops) == 0 { // no precondition is needed
		return record.Change{}, err
	}
	return change, err
}
