package endpoint

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// MaxServedWait is the time that a change with wait=all waits for the other nodes.
const MaxServedWait = 2 * time.Second

// ChangeParameters contains the parameters of all changes.
var ChangeParameters = parameters.Change

// DryRunParameter requests a preview.
var DryRunParameter = parameters.DryRun

// WithinParameter is the time to wait for secondaries.
var WithinParameter = parameters.Within

// SubmitOps submits ops on one zone, if its serial matches If-Match.
func (c *Call) SubmitOps(apex record.Name, ops []record.Op) (record.Result, error) {
	return c.SubmitForZone(apex, record.Change{Ops: ops})
}

// SubmitForZone submits a change of one zone, if its serial matches If-Match.
func (c *Call) SubmitForZone(apex record.Name, change record.Change) (record.Result, error) {
	if serial, ok, err := ParseIfMatch(c.R.Header.Get("If-Match")); err != nil {
		return record.Result{}, err
	} else if ok {
		change.Pre = append(change.Pre, record.Precondition{Kind: record.PreSerialIs, Name: apex, Serial: serial})
	}
	return c.Submit(change)
}

// Submit submits a change with the options of the request. It returns an error unless the change
// was applied, or changed nothing. A refused change returns both its result and an error.
//
// In a dry run, Submit sends the preview as the response and returns an error, which the handler
// must return, so that it sends no second response.
func (c *Call) Submit(change record.Change) (record.Result, error) {
	var err error
	if change.ID, err = c.changeID(change.ID); err != nil {
		return record.Result{}, err
	}

	options, err := c.ChangeOptions()
	if err != nil {
		return record.Result{}, err
	}
	options.WithoutForce().AddTo(&change)
	if change.Reason, err = c.Reason(change); err != nil {
		return record.Result{}, err
	}

	if c.changesAudience(change.Ops) {
		c.R = c.R.WithContext(operator.WithWarnings(c.R.Context()))
		defer c.writeAudienceWarnings()
	}
	if IsPreview(c.R) {
		return record.Result{}, c.preview(change)
	}

	res, err := c.propose(change, options, c.commit)
	if err != nil {
		return res, err
	}

	// The responses of the PowerDNS API have no field for a warning, so it goes into a header.
	if res.HasConflict() || (res.Status != record.Refused && res.Reason != "") {
		c.SetWarning(res.Reason)
	}
	if !res.HasConflict() {
		c.warnAboutRecords(change.Ops)
	}

	err = c.CheckResult(change.Pre, res, nil)
	change.ID = record.RequestID{} // with the same ID, a further attempt would only get the stored result
	c.ListOverrides(err, c.attemptChange(change), options)
	return res, err
}

// ChangeOptions returns the options of the request for its change.
func (c *Call) ChangeOptions() (operator.ChangeOptions, error) {
	options, err := operator.ParseChangeOptions(c.R.URL.Query())
	if err != nil {
		err = Invalidf("%v", err)
	}
	return options, err
}

// warnAboutRecords adds the first warning about the records of ops to the header Eider-Warning. It
// checks the records itself: the warnings that the node finds while it proposes the change
// ([Call.Warnings]) usually go only to the body of the response.
func (c *Call) warnAboutRecords(ops []record.Op) {
	view, err := c.Admin.LocalView()
	if err != nil {
		return
	}
	defer view.Close()

	visible := c.Restrict(view)
	for i := range ops {
		op := &ops[i]
		set := record.RRset{Name: op.Name, Type: op.Type, Data: op.Data}
		switch op.Kind {
		case record.OpAdd, record.OpReplaceRRset:
		case record.OpZoneCreate:
			set.Type = record.TypeNS
			set.Data = op.Data[1:] // they follow the SOA
		default:
			continue
		}

		if warnings := diagnose.RRsetWarnings(visible, set, nil); len(warnings) > 0 {
			c.SetWarning(warnings[0])
			return
		}
	}
}

// SetWarning adds a text to the Eider-Warning header of the response, before earlier warnings. It
// escapes control characters and those outside ASCII. Call it before the status is written.
func (c *Call) SetWarning(text string) {
	if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
		text = strings.ReplaceAll(strings.Trim(strconv.QuoteToASCII(text), `"`), `\"`, `"`)
	}

	if previous := c.W.Header().Get("Eider-Warning"); previous == "" {
		c.W.Header().Set("Eider-Warning", text)
	} else if !strings.Contains(previous, text) { // a change may be submitted several times
		c.W.Header().Set("Eider-Warning", text+"; "+previous)
	}
}

// CheckResult returns an error if a change was rejected or failed. Otherwise it waits for the other
// nodes and secondaries if requested.
func (c *Call) CheckResult(pre []record.Precondition, res record.Result, err error) error {
	if err != nil {
		return ChangeError(err)
	}
	if res.Status == record.Refused {
		view, err := c.OpenView()
		if err != nil {
			return RefusalWithState(nil, pre, res)
		}
		defer view.Close()
		return c.refusal(view, pre, res)
	}

	if c.Caller.WaitAll || c.R.URL.Query().Get("wait") == "all" {
		ctx, cancel := context.WithTimeout(c.R.Context(), MaxServedWait)
		defer cancel()
		c.servingNodes, c.laggingNodes = c.Admin.Served(ctx, res.Index)
		c.W.Header().Set("Eider-Serving", strings.Join(c.servingNodes, ","))
		if len(c.laggingNodes) > 0 {
			c.W.Header().Set("Eider-Behind", strings.Join(c.laggingNodes, ","))
		}
	}

	if c.R.URL.Query().Get("wait") == "secondaries" {
		if c.secondaries == nil {
			c.secondaries = new(SecondaryStatus)
		}
		if *c.secondaries, err = c.WaitForSecondaries(res.Zones); err != nil {
			*c.secondaries = SecondaryStatus{Error: err.Error()} // the change was applied in any case
		}
		c.W.Header().Set("Eider-Arrived", strconv.FormatBool(c.secondaries.Arrived))
	}
	return nil
}

const (
	// largeChangeOps is the number of ops from which a change can take long: in a signed zone, each
	// op may require three signatures.
	largeChangeOps = 500
	// LargeChangeTimeout is the timeout of such a change.
	LargeChangeTimeout = 30 * time.Second
	// WholeZoneTimeout limits an import and the signing of a whole zone, which need many changes.
	WholeZoneTimeout = 5 * time.Minute
)

// changeContext returns a context with the timeout for a change.
func (c *Call) changeContext(change *record.Change) (context.Context, context.CancelFunc) {
	restoresZone := func(op record.Op) bool { return op.Kind == record.OpZoneReturn } // restores a whole zone
	if len(change.Ops) < largeChangeOps && !slices.ContainsFunc(change.Ops, restoresZone) {
		return c.WriteContext()
	}
	return context.WithTimeout(c.R.Context(), LargeChangeTimeout)
}

// WriteContext returns a context with the timeout for waiting for a leader.
func (c *Call) WriteContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(c.R.Context(), WriteLeaderWait)
}

// RequestID returns the ID of a change that the client may send again, to any node. It depends on
// the caller, the key and the request, but not on the resulting change, which depends on the
// current state.
func (c *Call) RequestID(key string) (id record.RequestID) {
	q := c.R.URL.Query()
	q.Del(parameters.DryRunName)
	q.Del("wait")
	q.Del("within")

	h := sha256.New()
	for _, part := range []string{
		c.Caller.Who, key, c.R.Method, c.R.URL.Path, q.Encode(), string(c.bodyHash.Sum(nil)), strconv.Itoa(c.Attempt),
	} {
		fmt.Fprintf(h, "%d:%s", len(part), part)
	}
	copy(id[:], h.Sum(nil))
	return id
}

// ETag returns the ETag of a zone, which is its serial.
func ETag(serial uint32) string { return fmt.Sprintf(`"%d"`, serial) }

// ParseIfMatch parses If-Match (RFC 9110 section 13.1.1) with the ETag of a zone. ok is false if the
// header is empty or *, and so requires no serial.
func ParseIfMatch(text string) (serial uint32, ok bool, err error) {
	if text == "" || text == "*" {
		return 0, false, nil
	}
	n, err := strconv.ParseUint(strings.Trim(text, `"`), 10, 32)
	if err != nil {
		return 0, false, Errorf(http.StatusPreconditionFailed, `If-Match: invalid zone ETag %.40q; for example "2026122001"`, text)
	}
	return uint32(n), true, nil
}

// EditVersioned submits the change that build returns for settings with a version counter, such as
// templates. If they change at the same time, build is called again. Nothing is submitted if the
// change has no ops.
func (c *Call) EditVersioned(ctx context.Context, kind string, build func(store.Reader) (record.Change, error)) error {
	propose := func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
		if len(changes[0].Ops) == 0 {
			return []record.Result{{Status: record.Unchanged}}, nil
		}
		res, err := c.Admin.Do(ctx, c.Caller, changes[0])
		return []record.Result{res}, err
	}

	_, err := c.edits.Edit(ctx, kind, propose, nil, func() (record.Change, error) {
		view, err := c.OpenView()
		if err != nil {
			return record.Change{}, err
		}
		defer view.Close()
		return build(view)
	})
	return err
}

// ForceParam is the parameter that overrides guards and owners. It also allows deleting a zone
// whose parent zone may have a DS record for it.
const ForceParam = "force"

// DeleteZoneOp returns the op that deletes a zone. force ignores a DS record in the parent zone.
func DeleteZoneOp(apex record.Name, force bool) record.Op {
	op := record.DeleteZoneOp(apex)
	if force {
		op.Flags = record.OpLenient
	}
	return op
}
