package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// postPropose applies changes that the client has encoded.
func (o *changeOps) postPropose(r *request) (any, error) {
	return o.serveChanges(r, o.proposer.Propose)
}

// postPreview returns the same results as postPropose, but does not apply the changes. It needs a
// leader, too.
func (o *changeOps) postPreview(r *request) (any, error) {
	return o.serveChanges(r, func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
		view, confirmed, err := o.View(ctx)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", operator.ErrNoLeader, err)
		}
		defer view.Close()
		if !confirmed {
			return nil, operator.ErrNoLeader
		}

		preview, err := o.previews.Preview(view, r.caller())
		if err != nil {
			return nil, err
		}
		return preview.ProposeAuthored(ctx, changes)
	})
}

// serveChanges decodes changes, passes them to propose and encodes the results. It streams the
// response itself, and then returns nil, nil.
func (o *changeOps) serveChanges(r *request, propose func(context.Context, []record.Change) ([]record.Result, error)) (any, error) {
	if t := r.Header.Get("Content-Type"); t != client.ChangesType {
		return nil, withStatus(http.StatusUnsupportedMediaType, fmt.Errorf("invalid Content-Type %q; expected %s", t, client.ChangesType))
	}

	timeout, timeoutErr := r.timeout(o.changeTimeout())
	knownCauses, causesErr := r.number("causes", uint32(defaultKnownCauses))
	if err := cmp.Or(timeoutErr, causesErr); err != nil {
		return nil, err
	}

	changes, err := readChanges(r)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	if err := o.prepareClientChanges(r.Context(), changes); err != nil {
		return nil, err
	}

	var results []record.Result
	if len(changes) > 0 {
		results, err = propose(ctx, changes)
	}
	if len(results) == 0 && LostAccessStatus(err) != 0 {
		return nil, err
	}

	// Any other error is sent in the frames, after the results of the changes that precede it.
	results = slices.Clone(noteMalformedRecords(changes, results))
	for i := range results {
		results[i] = console.OmitAutomaticCatalog(results[i], changes[i].Ops, o.reader)
	}
	results, err = translateCauses(results, err, record.Cause(min(knownCauses, uint32(record.KnownCauses))))
	if !parameters.IsTrue(r.query.Get("numbers")) { // a client gets the numbers of changes only on request
		for i := range results {
			results[i].Change = 0
		}
	}

	// Errors mean that the client has disconnected.
	_, _ = r.stream(client.ChangesType).Write(client.AppendResultFrames(nil, len(changes), results, err))
	return nil, nil
}

// readChanges reads and decodes the body of a request, and removes the read deadline.
func readChanges(r *request) ([]record.Change, error) {
	var body bytes.Buffer
	body.Grow(int(max(0, min(r.ContentLength, client.MaxProposeBody))) + bytes.MinRead)
	if _, err := body.ReadFrom(r.Body); err != nil {
		return nil, withStatus(http.StatusRequestEntityTooLarge, fmt.Errorf("reading the changes: %w", err))
	}

	setDeadline(http.NewResponseController(r.w).SetReadDeadline, 0)
	return client.DecodeChanges(body.Bytes())
}

// prepareClientChanges checks changes that a client has encoded, and overwrites in place what
// only the node may decide.
func (o *changeOps) prepareClientChanges(ctx context.Context, changes []record.Change) error {
	for i := range changes {
		change := &changes[i]
		if err := checkReservedSettings(change); err != nil {
			return fmt.Errorf("change %d: %w", i, err)
		}
		if err := o.access.CheckWorkingKeys(change); err != nil {
			return withStatus(http.StatusConflict, err)
		}
		o.access.KeepReencryptedKeys(change)

		// Only this node states that a change is an undo.
		change.Undoes = ""
		change.Partly = false
		change.Details = ""
		operator.SetAuthor(ctx, change)
	}

	o.retainSigningSettings(changes...)
	return nil
}

// postZone changes the settings of a zone. The body is a JSON object of keys and values; "" removes
// a setting.
func (o *changeOps) postZone(r *request) (any, error) {
	timeout, timeoutErr := r.timeout(o.changeTimeout())
	apex, zoneErr := r.apex()
	if err := cmp.Or(timeoutErr, zoneErr); err != nil {
		return nil, err
	}

	var in map[string]string
	if err := r.decode(&in); err != nil {
		return nil, fmt.Errorf(`invalid settings: expected a JSON object of strings, for example {"serial":"unixtime"}: %w`, err)
	}

	ops, err := zoneconfig.SettingOps(apex, in)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	return changeResponse(o.Do(ctx, r.caller(), record.Change{Ops: ops}))
}

// postEndUnconfirmed confirms or reverts an unconfirmed change.
func (o *undoOps) postEndUnconfirmed(r *request) (any, error) {
	var res record.Result
	var omissions history.Omissions
	var err error
	id := r.query.Get("id")
	if parameters.IsTrue(r.query.Get("undo")) {
		res, omissions, err = o.UndoUnconfirmedWithOmissions(r.Context(), r.caller(), id)
	} else {
		res, err = o.ConfirmChange(r.Context(), r.caller(), id)
	}

	if errors.Is(err, ErrNotUnconfirmed) {
		return nil, withStatus(http.StatusNotFound, err)
	}
	return planResponse(res, &history.Plan{Omissions: omissions}, err)
}

// changeResponse returns the response to a change.
func changeResponse(res record.Result, err error) (client.ChangeResult, error) {
	switch {
	case err != nil:
		return client.ChangeResult{}, changeError(http.StatusBadRequest, err)
	case res.Status == record.Refused:
		return client.ChangeResult{}, &StatusError{http.StatusConflict, "refused: " + res.Reason}
	}

	out := client.ChangeResult{Status: res.Status.String(), Index: res.Index, Change: res.Change, Note: res.Reason}
	for _, z := range res.Zones {
		out.Zones = append(out.Zones, client.ZoneInfo{Zone: z.Zone.String(), Serial: z.Serial})
	}
	return out, nil
}

// postRefresh makes the leader check the primaries of a secondary zone.
func (o *zoneOps) postRefresh(r *request) (any, error) {
	apex, err := zonefile.ParseName(r.query.Get("zone"))
	if err != nil {
		return nil, err
	}

	if o.transfers == nil {
		return nil, withStatus(http.StatusNotFound, errNoTransfers)
	}

	force := parameters.IsTrue(r.query.Get("force"))
	if force && r.caller().Token == "" {
		err = o.transfers.RefreshIgnoringGuard(r.Context(), apex)
	} else {
		err = o.transfers.Refresh(r.Context(), apex, force)
	}

	if errors.Is(err, secondary.ErrNotSecondary) {
		return nil, withStatus(http.StatusNotFound, err)
	}
	return struct{}{}, withStatus(http.StatusServiceUnavailable, err)
}

// checkReservedSettings refuses changes of settings that the nodes manage. No command could repair
// an invalid member list or feature level.
func checkReservedSettings(c *record.Change) error {
	for _, op := range c.Ops {
		if op.Kind == record.OpReencrypt || (op.Kind == record.OpSetting && op.Type == record.SettingSecret) {
			return errors.New("the nodes manage the encryption of keys; use `eider key switch-secret`")
		}
		if op.Kind == record.OpRestoring {
			return fmt.Errorf("%v is reserved for undos and rollbacks; use `eider undo` or `eider zone rollback`", op.Kind)
		}

		isMembers := op.Type >= record.SettingMembers && op.Type < record.SettingMembers+record.MaxMemberParts
		if op.Kind == record.OpSetting && (op.Type == record.SettingLevel || isMembers) {
			return fmt.Errorf("setting %#x is managed by the nodes; to change members, use `eider cluster`", uint16(op.Type))
		}
	}
	return nil
}

// defaultKnownCauses is the number of refusal causes known to clients that do not report one.
const defaultKnownCauses = record.CauseSetting + 1

// translateCauses replaces, in place, the refusal causes that the client does not know. Causes are
// numbered, and the client knows those below knownCauses. An unknown cause becomes CauseRule, except
// for CauseSigning: the results then end before that change, and err is replaced.
func translateCauses(results []record.Result, err error, knownCauses record.Cause) ([]record.Result, error) {
	for i := range results {
		for j := range results[i].Outcomes {
			if o := &results[i].Outcomes[j]; o.Cause >= knownCauses {
				o.Cause = record.CauseRule
			}
		}

		switch {
		case results[i].Cause < knownCauses:
			// The client knows it.
		case results[i].Cause == record.CauseSigning: // not applied yet
			return results[:i], &operator.OutcomeError{Text: results[i].Reason, Kind: operator.ErrNoLeader}
		default:
			results[i].Cause = record.CauseRule
		}
	}
	return results, err
}
