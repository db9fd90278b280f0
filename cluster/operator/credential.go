package operator

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Credential verifies the token, session or certificate of a caller again, with the current data of this node.
// It returns preconditions that hold until the token, the user or the session changes. Errors wrap
// ErrRevoked or ErrDemoted.
type Credential func() ([]record.Precondition, error)

// Errors about a caller who lost access after the request was authenticated.
var (
	// ErrRevoked: the token, session or certificate is no longer valid.
	ErrRevoked = errors.New("access was revoked")
	// ErrDemoted: the caller no longer has the role or the access rules that authorized the request.
	ErrDemoted = errors.New("the role was changed")
)

// Verify returns an error if this node knows that the caller has lost access.
func (c Caller) Verify() error {
	if c.Credential == nil {
		return nil
	}
	_, err := c.Credential()
	return err
}

// NextRequestID returns the ID under which a refused change is proposed again, since the result of
// an ID is final. A repeated request goes through the same IDs until it finds its result. The zero
// ID stays zero.
func NextRequestID(id record.RequestID) record.RequestID {
	if id != (record.RequestID{}) {
		sum := sha256.Sum256(id[:])
		copy(id[:], sum[:])
	}
	return id
}

// AppliedProposer is a Proposer on a node, as *consensus.Node is.
type AppliedProposer interface {
	Proposer
	Applied() uint64 // index of the last entry that the node has applied
}

// ProposeAsCaller proposes changes on the condition that the Credential of the caller of ctx is
// still valid when they are applied, however far this node lags. If it is not, the error wraps
// ErrRevoked or ErrDemoted, and the changes without a result were not applied.
func ProposeAsCaller(ctx context.Context, p AppliedProposer, changes []record.Change) ([]record.Result, error) {
	credential := CallerOf(ctx).Credential
	if credential == nil {
		return p.Propose(ctx, changes)
	}

	return proposeIfValid(ctx, p, credential, changes)
}

// maxCredentialAttempts is the number of attempts while the settings behind a valid credential keep
// changing. All nodes must agree on it, since a repeated request looks for the result of each attempt.
const maxCredentialAttempts = 16

// proposeIfValid adds the preconditions of a credential to changes and proposes them. If these
// preconditions fail although the credential is still valid, it proposes the refused changes again.
func proposeIfValid(ctx context.Context, p AppliedProposer, credential Credential, changes []record.Change) ([]record.Result, error) {
	pre, err := credential()
	if err != nil {
		return nil, err
	}

	proposal := credentialProposal{credential: credential, pre: pre}
	pending := changes
	for n := 0; len(pending) > 0 && n < maxCredentialAttempts; n++ {
		pending, err = proposal.attempt(ctx, p, pending)
	}
	if len(pending) > 0 {
		err = fmt.Errorf("%w: users or sessions are changed too frequently", ErrNoLeader)
	}
	return proposal.results, err
}

// credentialProposal is the state of proposeIfValid between its attempts.
type credentialProposal struct {
	credential Credential
	pre        []record.Precondition // from the last call of credential
	results    []record.Result       // final results of the first changes
}

// attempt proposes changes once, and appends the final results to c.results. Unless it fails, it
// returns the changes to propose again, with their next IDs: those that were refused because the
// settings behind the credential have changed, although the credential is still valid.
func (c *credentialProposal) attempt(ctx context.Context, p AppliedProposer, changes []record.Change) (lost []record.Change, err error) {
	conditional := slices.Clone(changes)
	for i := range conditional {
		conditional[i].Pre = slices.Concat(c.pre, changes[i].Pre) // first, so that other refusals reveal nothing
	}

	applied := p.Applied()
	results, err := p.Propose(ctx, conditional)
	n := len(results) // once the preconditions fail, they fail for all later changes
	for n > 0 && results[n-1].LostRace(record.BasisSettings) {
		n--
	}
	c.results = append(c.results, results[:n]...)
	if n == len(results) {
		return nil, err
	}

	current, invalid := c.credential() // this node has applied the refusals, and thus their cause
	// The result of an earlier request with this ID may be due to other preconditions.
	isStoredResult := results[n].Index != 0 && results[n].Index <= applied
	if invalid == nil && !isStoredResult && reflect.DeepEqual(current, c.pre) {
		c.results = append(c.results, results[n:]...) // a precondition of the caller failed
		return nil, err
	}
	if err := cmp.Or(err, invalid); err != nil {
		return nil, err
	}

	c.pre = current
	lost = slices.Clone(changes[n:])
	for i := range lost {
		lost[i].ID = NextRequestID(lost[i].ID)
	}
	return lost, nil
}
