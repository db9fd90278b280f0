package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/batch"
	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/record"
)

const (
	// maxForwardChanges is the maximum number of changes per call. Their results must fit into a
	// response.
	maxForwardChanges = 1024
	// maxForwardBytes is the maximum size of the changes in a call, unless a single change is
	// larger.
	maxForwardBytes = 512 << 10
	// maxForwardResults is the maximum size of their results, which must fit into a response.
	maxForwardResults = 6 << 20
	// maxForwardTime is the maximum time that a leader spends on a call.
	maxForwardTime = time.Minute
)

// Result codes of callPropose.
const (
	forwardDone    byte = iota // all changes have results
	forwardNotDone             // changes without a result were not appended
	forwardUnknown             // changes without a result may have been appended
	forwardTooLate             // batch.ErrRetryTooLate
	forwardCodes               // number of valid codes
)

// forward sends changes to the leader, which proposes them but never forwards them again. If the
// connection is lost after sending, the outcome is uncertain. This also applies if the leader
// changes, since that closes canceled. proposer.attempt explains since.
func (p *proposer) forward(ctx context.Context, target leader, changes [][]byte, since uint64, canceled <-chan struct{}) proposeResult {
	count, size := forwardedPrefix(changes) // proposeAll continues with the rest
	timeout := peerconn.TimeLeft(ctx, maxForwardTime)
	// The capacity includes the length of each change, and the header.
	request := appendForward(make([]byte, 0, size+4*count+8), timeout, since, changes[:count])

	if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > timeout {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	response, err := p.calls.CallUntil(ctx, canceled, target.id, callPropose, request)

	// In both cases, nothing was appended: onPropose returns an error only before it proposes, and
	// puts later failures into its response.
	if errors.Is(err, peerconn.ErrNotSent) || errors.As(err, new(peerconn.RemoteError)) {
		return failedOutcome(fmt.Errorf("forward to leader %s: %w", target.id, err))
	}

	var result proposeResult
	if err == nil {
		p.progress.withForwarding(target.id, func(f *progress.Forwarding) { f.RecordCall(time.Now(), true) })
		result, err = parseForwardResult(response, count)
	}
	if err != nil { // the leader may have processed the request
		p.progress.withForwarding(target.id, (*progress.Forwarding).RecordLostChange)
		result = failedOutcome(fmt.Errorf("forward to leader %s: %w", target.id, err))
		result.Unsure = count
	}
	return result
}

// forwardedPrefix returns the number of changes that fit into one call, which is at least one, and their
// size in bytes.
func forwardedPrefix(changes [][]byte) (count, size int) {
	resultSize := 0
	for _, change := range changes[:min(len(changes), maxForwardChanges)] {
		resultSize += record.MaxResultSize(change)
		if count > 0 && (size+len(change) > maxForwardBytes || resultSize > maxForwardResults) {
			break
		}

		count++
		size += len(change)
	}
	return count, size
}

// screenForwarded returns an error if none of the changes may be proposed.
func (p *proposer) screenForwarded(changes [][]byte) error {
	for i, encoded := range changes {
		change, err := record.DecodeChange(encoded)
		if err != nil {
			return fmt.Errorf("change %d of %d: %w", i+1, len(changes), err)
		}
		if err := p.changes.checkRefusal(); err != nil && isUserChange(change) { // the only voter may have non-voters
			return err
		}
	}
	return nil
}

// onPropose answers callPropose. It returns an error only before it has proposed anything; forward relies on that.
func (p *proposer) onPropose(ctx context.Context, payload []byte) ([]byte, error) {
	timeout, age, changes, err := parseForward(payload)
	if err != nil {
		return nil, err
	}
	if err := p.screenForwarded(changes); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	r := p.state.running.Load()
	if r == nil {
		return appendForwardResult(nil, failedOutcome(p.state.notRunningError())), nil
	}
	if r.raft.State() != raft.Leader {
		result := failedOutcome(fmt.Errorf("node %s is not the leader", p.id))
		result.leader, _ = p.state.knownLeader()
		return appendForwardResult(nil, result), nil
	}
	if err := p.settings.checkAcceptsChanges(); err != nil { // release 1.7.0 forwards changes below MinLevel
		return appendForwardResult(nil, failedOutcome(err)), nil
	}

	return appendForwardResult(nil, p.proposeLocal(ctx, r, changes, age.Since(p.fsm.sm))), nil
}

var errInvalidCall = errors.New("invalid call")

// appendForward encodes a request: age[2] timeout[2] (ms), count[4] changes (blobs). Sizes are in bytes, and
// the age is since in 16 bits.
func appendForward(dst []byte, timeout time.Duration, since uint64, changes [][]byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(batch.AgeOf(since)))
	dst = binary.BigEndian.AppendUint16(dst, uint16(max(timeout.Milliseconds(), 1)))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(changes)))
	for _, c := range changes {
		dst = appendBlob(dst, c)
	}
	return dst
}

// parseForward decodes a request. It returns the timeout, the age of the first attempt and the
// changes.
func parseForward(b []byte) (time.Duration, batch.Age, [][]byte, error) {
	if len(b) < 8 {
		return 0, 0, nil, errTruncatedCall
	}

	age := batch.Age(binary.BigEndian.Uint16(b))
	timeout := min(time.Duration(binary.BigEndian.Uint16(b[2:]))*time.Millisecond, maxForwardTime)
	count := binary.BigEndian.Uint32(b[4:])
	if count == 0 || count > maxForwardChanges {
		return 0, 0, nil, fmt.Errorf("%w: %d changes; the limit is %d", errInvalidCall, count, maxForwardChanges)
	}

	b = b[8:]
	changes := make([][]byte, count)
	for i := range changes {
		var ok bool
		if changes[i], b, ok = cutBlob(b); !ok {
			return 0, 0, nil, errTruncatedCall
		}
	}

	if len(b) > 0 {
		return 0, 0, nil, fmt.Errorf("%w: %d extra bytes", errInvalidCall, len(b))
	}
	return timeout, age, changes, nil
}

// appendForwardResult encodes a response: code[1] index[8] unsure[4] leader id, leader address,
// reason (blobs), count[4] results (blobs).
func appendForwardResult(dst []byte, result proposeResult) []byte {
	code := forwardDone
	reason := ""
	if result.Err != nil {
		code = forwardNotDone
		reason = result.Err.Error()
		if result.Unsure > len(result.Results) {
			code = forwardUnknown
		}
		if errors.Is(result.Err, batch.ErrRetryTooLate) {
			code = forwardTooLate
		}
	}

	dst = append(dst, code)
	dst = binary.BigEndian.AppendUint64(dst, result.Index)
	dst = binary.BigEndian.AppendUint32(dst, uint32(result.Unsure))
	for _, s := range []string{result.leader.id, result.leader.address, reason} {
		dst = appendBlob(dst, []byte(s[:min(len(s), record.MaxReason)]))
	}

	dst = binary.BigEndian.AppendUint32(dst, uint32(len(result.Results)))
	for i := range result.Results {
		b, _ := result.Results[i].AppendBinary(nil) // truncates long texts and never fails
		dst = appendBlob(dst, b)
	}
	return dst
}

// forwardHeaderSize is the size of code, index and unsure in a response.
const forwardHeaderSize = 1 + 8 + 4

var errTruncatedCall = fmt.Errorf("%w: truncated", errInvalidCall)

// parseForwardResult decodes the response to the given number of changes. appendForwardResult shows its layout.
func parseForwardResult(b []byte, sent int) (proposeResult, error) {
	if len(b) < forwardHeaderSize || b[0] >= forwardCodes {
		return proposeResult{}, fmt.Errorf("%w: unknown result code", errInvalidCall)
	}

	var result proposeResult
	code := b[0]
	result.Index = binary.BigEndian.Uint64(b[1:])
	result.Unsure = int(min(binary.BigEndian.Uint32(b[9:]), uint32(sent)))
	b = b[forwardHeaderSize:]

	var reason string
	for _, field := range [...]*string{&result.leader.id, &result.leader.address, &reason} {
		text, rest, ok := cutBlob(b)
		if !ok || len(text) > record.MaxReason {
			return proposeResult{}, errTruncatedCall
		}
		*field = string(text)
		b = rest
	}

	if code != forwardDone {
		result.Err = peerconn.RemoteError(reason)
		if code == forwardTooLate { // ends the retries
			result.Err = batch.ErrRetryTooLate
		}
	}

	if len(b) < 4 {
		return proposeResult{}, errTruncatedCall
	}
	count := int(binary.BigEndian.Uint32(b))
	if count > sent || (code == forwardDone && count != sent) {
		return proposeResult{}, fmt.Errorf("%w: %d results for %d changes", errInvalidCall, count, sent)
	}

	var err error
	if result.Results, err = parseResults(b[4:], count); err != nil {
		return proposeResult{}, err
	}
	return result, nil
}

// parseResults decodes the blobs at the end of a response.
func parseResults(b []byte, count int) ([]record.Result, error) {
	results := make([]record.Result, count)
	for i := range results {
		blob, rest, ok := cutBlob(b)
		if !ok {
			return nil, errTruncatedCall
		}

		var err error
		if results[i], err = record.DecodeResult(blob); err != nil {
			return nil, err
		}
		b = rest
	}

	if len(b) > 0 {
		return nil, fmt.Errorf("%w: extra bytes", errInvalidCall)
	}
	return results, nil
}

// appendBlob appends a *blob*: the length of b in four bytes, followed by b.
func appendBlob(dst, b []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(b))), b...)
}

// cutBlob removes a blob from the beginning of b. ok is false if b is too short.
func cutBlob(b []byte) (blob, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	n := int64(binary.BigEndian.Uint32(b))
	if int64(len(b)-4) < n {
		return nil, nil, false
	}
	return b[4 : 4+n : 4+n], b[4+n:], true
}
