package powerdns

import (
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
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
	if options.Confirm == 0 && slots.IsBelowLevel(state, record.DormantGrantsLevel) { // an undo would not bring the rules back
		change, err = removeTransferRules(state, apex)
	}
	removesRules := len(change.Ops) > 0
	wasSigned := isSigned(state, apex)
	isForced := options.Overrides() == record.OverrideAll
	if !isForced && endsSigningWithoutDS(c, state, apex) {
		isForced = true
		change.Pre = append(change.Pre, settingUnchanged(state, apex, record.ZoneDNSSEC))
	}
	state.Close()
	if err != nil {
		return err
	}

	change.Ops = append([]record.Op{endpoint.DeleteZoneOp(apex, isForced)}, change.Ops...)
	res, err := c.SubmitForZone(apex, change)

	refusal, ok := errors.AsType[*endpoint.Error](err)
	breaksRule := ok && refusal.Status == http.StatusUnprocessableEntity && (res.Status == record.Refused || endpoint.IsPreview(c.R))
	switch {
	case breaksRule && wasSigned:
		refusal.Text += `; in this API, first send "dnssec": false`
	case err != nil:
	case res.Status == record.NotFound:
		return endpoint.ZoneNotFound(apex)
	case removesRules:
		c.SetWarning("the zone was removed from its access rules for transfers; `eider zone undelete` does not bring them back")
	}
	return err
}

// endsSigningWithoutDS reports whether signing is disabled, and no DS record is known to exist. Clients of
// this API can neither confirm that there is none, nor force the deletion.
func endsSigningWithoutDS(c *endpoint.Call, state operator.Reader, apex record.Name) bool {
	if policy, ok := zoneconfig.PolicyOf(state, apex); !ok || !policy.Off || c.Admin == nil {
		return false
	}
	status, err := c.Admin.SigningStatus(apex)
	return err == nil && len(status.Keys) > 0 && !status.HasDS // without keys, the state may be unreadable
}

// removeTransferRules returns the change that removes an existing zone from the rules behind its metadata,
// unless they allow more than transfers. The next zone of that name must not inherit them. A rule with
// a view stays, since it may restrict a client that another rule admits. It is needed only until the
// upgrade is finished: then the state machine ends the grants of every deleted zone.
func removeTransferRules(state operator.Reader, apex record.Name) (record.Change, error) {
	if _, exists := record.ZoneAt(state, apex); !exists {
		return record.Change{}, nil
	}

	change, err := access.Replace(state, func(r *access.Rule) bool {
		return r.Allow == access.Transfer && r.View == "" && (isTransferRule(r, apex, true) || isTransferRule(r, apex, false))
	}, nil)
	if len(change.Ops) == 0 { // no precondition is needed
		return record.Change{}, err
	}
	return change, err
}
