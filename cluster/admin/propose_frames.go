package admin

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/eider-dns/eider/store/record"
)

// A propose request contains encoded changes, each preceded by its length in four bytes. The
// response contains one frame per change: its kind, a length in four bytes, and a record.Result or
// an error message.
const (
	// maxProposeChanges and maxProposeBody limit a request, which the node decodes before it
	// proposes. Longer lists are sent in several requests.
	maxProposeChanges = 1024
	maxProposeBody    = 4 << 20
	frameHeader       = 4
)

// Kinds of response frames.
const (
	frameResult byte = iota
	frameNotDone
	frameUnknown
	frameFailed
)

// maxErrorText is the maximum length in bytes of an error message in a frame.
const maxErrorText = 4096

// appendChange appends the frame of a change.
func appendChange(dst []byte, c *record.Change) ([]byte, error) {
	start := len(dst)
	dst, err := c.AppendBinary(append(dst, 0, 0, 0, 0))
	if err != nil {
		return dst[:start], err
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-frameHeader))
	return dst, nil
}

// errFrame is wrapped by errors about invalid request bodies.
var errFrame = errors.New("invalid list of changes")

// decodeChanges decodes the body of a propose request. The changes refer to the body.
func decodeChanges(body []byte) ([]record.Change, error) {
	var changes []record.Change
	for len(body) > 0 {
		if len(changes) == maxProposeChanges {
			return nil, fmt.Errorf("%w: more than %d changes", errFrame, maxProposeChanges)
		}
		if len(body) < frameHeader || uint64(len(body)-frameHeader) < uint64(binary.BigEndian.Uint32(body)) {
			return nil, fmt.Errorf("%w: change %d is truncated", errFrame, len(changes))
		}
		n := frameHeader + int(binary.BigEndian.Uint32(body))
		c, err := record.DecodeChange(body[frameHeader:n:n])
		if err != nil {
			return nil, fmt.Errorf("%w: change %d: %w", errFrame, len(changes), err)
		}
		changes, body = append(changes, c), body[n:]
	}
	return changes, nil
}

// checkReservedSettings refuses changes of settings that the nodes manage. No command could repair
// an invalid member list or feature level.
func checkReservedSettings(c *record.Change) error {
	for _, op := range c.Ops {
		if op.Kind == record.OpSetting && (op.Type == record.SettingLevel || op.Type >= record.SettingMembers && op.Type < record.SettingMembers+record.MaxMemberParts) {
			return fmt.Errorf("setting %#x is managed by the nodes; to change members, use `eider cluster`", uint16(op.Type))
		}
	}
	return nil
}

// appendAnswerFrames appends the frames for n changes. Changes without a result get the error.
func appendAnswerFrames(dst []byte, n int, results []record.Result, err error) []byte {
	for i := range n {
		start := len(dst)
		dst = append(dst, frameResult, 0, 0, 0, 0)
		if i < len(results) && results[i].Status != 0 {
			dst, _ = results[i].AppendBinary(dst) // never fails
		} else {
			if err == nil {
				err = errNoResult
			}
			switch outcomeOf(err) {
			case notDone:
				dst[start] = frameNotDone
			case unknown:
				dst[start] = frameUnknown
			default:
				dst[start] = frameFailed
			}
			text := err.Error()
			dst = append(dst, text[:min(len(text), maxErrorText)]...)
		}
		binary.BigEndian.PutUint32(dst[start+1:], uint32(len(dst)-start-1-frameHeader))
	}
	return dst
}

// defaultKnownCauses is the number of refusal causes known to clients that do not report one.
const defaultKnownCauses = record.CauseSetting + 1

// translateCauses replaces refusal causes that the client does not know.
func translateCauses(results []record.Result, err error, known record.Cause) ([]record.Result, error) {
	for i := range results {
		for j := range results[i].Each {
			if e := &results[i].Each[j]; e.Cause >= known {
				e.Cause = record.CauseRule
			}
		}
		switch {
		case results[i].Cause < known:
		case results[i].Cause == record.CauseSigning: // not applied yet
			return results[:i], &remoteError{text: results[i].Reason, kind: ErrNoLeader}
		default:
			results[i].Cause = record.CauseRule
		}
	}
	return results, err
}

// remoteError is an error of the node, classified by the node.
type remoteError struct {
	text string
	kind error // ErrNoLeader, ErrUnknown or nil
}

func (e *remoteError) Error() string { return e.text }
func (e *remoteError) Unwrap() error { return e.kind }

// readAnswerFrames reads the frames for n changes. It returns the results of the first changes and
// the error of the others.
func readAnswerFrames(r io.Reader, n int) ([]record.Result, error) {
	results := make([]record.Result, 0, n)
	var failure error
	for range n {
		var head [1 + frameHeader]byte
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return results, fmt.Errorf("%w: the node's response was interrupted: %w", ErrUnknown, err)
		}
		size := binary.BigEndian.Uint32(head[1:])
		if size > maxProposeBody {
			return results, fmt.Errorf("%w: the node's response contains a frame of %d bytes", ErrUnknown, size)
		}
		body := make([]byte, size)
		if _, err := io.ReadFull(r, body); err != nil {
			return results, fmt.Errorf("%w: the node's response was interrupted: %w", ErrUnknown, err)
		}
		if head[0] == frameResult && failure == nil {
			res, err := record.DecodeResult(body)
			if err != nil {
				return results, fmt.Errorf("%w: the node's response: %w", ErrUnknown, err)
			}
			results = append(results, res)
			continue
		}
		if failure == nil {
			failure = frameError(head[0], string(body))
		}
	}
	return results, failure
}

func frameError(kind byte, text string) error {
	switch kind {
	case frameNotDone:
		return &remoteError{text: text, kind: ErrNoLeader}
	case frameFailed:
		return &remoteError{text: text}
	}
	return &remoteError{text: text, kind: ErrUnknown}
}
