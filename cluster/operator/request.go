package operator

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// MaxAttempts is the maximum number of times that a client sends a Request.
const MaxAttempts = 8

// maxRefusals limits the refused changes of an attempt that Request.Settle skips.
const maxRefusals = 512

// Request identifies a request from which a node builds one change. If the outcome is unknown, the
// client sends it again, to any node, with the same ID and the next Attempt.
type Request struct {
	ID      record.RequestID
	Attempt int // from 0
}

func (r Request) String() string { return hex.EncodeToString(r.ID[:]) + "/" + strconv.Itoa(r.Attempt) }

// ParseRequest parses the result of Request.String.
func ParseRequest(text string) (Request, error) {
	idText, attemptText, _ := strings.Cut(text, "/")
	id, err := hex.DecodeString(idText)
	isValidID := err == nil && len(id) == len(record.RequestID{})
	attempt, err := strconv.ParseUint(attemptText, 10, 8)
	isValidAttempt := err == nil && attempt < MaxAttempts
	if !isValidID || !isValidAttempt {
		return Request{}, fmt.Errorf("invalid request ID %q; expected 32 hexadecimal digits, a slash, and an attempt from 0 to %d",
			phrase.Truncate(text), MaxAttempts-1)
	}
	return Request{record.RequestID(id), int(attempt)}, nil
}

// Settle decides the outcome of the earlier attempts. It returns the result of the one that was
// applied. If none was, it returns nil, and none will be, even if its node only hangs.
//
// For that, it proposes an empty change under the ID of each attempt. It gets the stored result if
// the attempt came first. Otherwise the attempt gets the result of the empty change.
func (r Request) Settle(ctx context.Context, p Proposer) (*record.Result, error) {
	for attempt := range r.Attempt {
		res, err := finalResult(WithRequest(ctx, Request{r.ID, attempt}), p)
		if err != nil {
			return nil, fmt.Errorf("%w: cannot determine whether an earlier attempt was applied: %s", ErrUnknown, err.Error())
		}
		if res.Status == record.OK {
			return &res, nil
		}
	}
	return nil, nil
}

// finalResult returns the first result of the attempt of ctx that is not a refusal.
func finalResult(ctx context.Context, p Proposer) (record.Result, error) {
	for range maxRefusals {
		results, err := p.Propose(ctx, []record.Change{{By: record.Author(CallerOf(ctx).Who)}})
		if err != nil {
			return record.Result{}, err
		}
		if len(results) == 1 && results[0].Status != record.Refused {
			return results[0], nil
		}
	}
	return record.Result{}, ErrNoResult
}

// attemptIDs is the sequence of IDs under which the change of an attempt is proposed. A node may
// build the change again after a refusal, whose result is final for its ID.
type attemptIDs struct {
	mu      sync.Mutex
	next    record.RequestID     // zero after a change that was not refused
	applied func(*record.Change) // may be nil
}

type attemptKey struct{}

// WithRequest returns a context whose change belongs to a request. See WithRequestIDs.
func WithRequest(ctx context.Context, r Request) context.Context {
	sum := sha256.Sum256([]byte(r.String()))
	return WithChangeID(ctx, record.RequestID(sum[:len(r.ID)]), nil)
}

// WithChangeID returns a context whose change gets an ID, and after each refusal the NextRequestID.
// Unless applied is nil, it is called when the change gets another result, which may be a stored one.
func WithChangeID(ctx context.Context, id record.RequestID, applied func(*record.Change)) context.Context {
	return context.WithValue(ctx, attemptKey{}, &attemptIDs{next: id, applied: applied})
}

// WithoutRequest returns a context for work in several changes, none of which shows that the request
// is complete. The work must be safe to repeat.
func WithoutRequest(ctx context.Context) context.Context {
	return context.WithValue(ctx, attemptKey{}, nil)
}

// WithRequestIDs returns a proposer that gives the change of a Request its ID. Batches, the steps of
// a load, and changes without an author, which the node adds itself, keep their own IDs.
func WithRequestIDs(p AppliedProposer) AppliedProposer { return requestProposer{p} }

type requestProposer struct{ AppliedProposer }

func (p requestProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	ids, ok := ctx.Value(attemptKey{}).(*attemptIDs)
	isLoad := func(op record.Op) bool { return op.Kind.IsLoad() }
	isSingleAuthoredChange := len(changes) == 1 && changes[0].By != ""
	if !ok || !isSingleAuthoredChange || slices.ContainsFunc(changes[0].Ops, isLoad) {
		return p.AppliedProposer.Propose(ctx, changes)
	}

	ids.mu.Lock()
	defer ids.mu.Unlock()
	change := changes[0]
	if ids.next != (record.RequestID{}) {
		change.ID = ids.next
	}

	results, err := p.AppliedProposer.Propose(ctx, []record.Change{change})
	switch {
	case len(results) == 0:
	case results[0].Status != record.Refused:
		if ids.applied != nil {
			ids.applied(&change)
		}
		ids.next = record.RequestID{}
		ids.applied = nil
	case results[0].Index != 0 && results[0].Cause != record.CauseSigning: // the refusal is stored
		ids.next = NextRequestID(ids.next)
	}
	return results, err
}
