package client

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// A propose request contains encoded changes, each preceded by its length in four bytes. The
// response contains one frame per change: its kind, a length in four bytes, and a record.Result or
// an error message. An encoded result has only the start of a long reason, so further frames follow
// with the whole texts. A client that stops reading before them loses nothing else.
const (
	// maxProposeChanges and MaxProposeBody limit a request, which the node decodes before it
	// proposes. Longer lists are sent in several requests.
	maxProposeChanges = 1024
	MaxProposeBody    = 4 << 20
	frameLengthSize   = 4
)

// Kinds of response frames.
const (
	frameResult  byte = iota // a record.Result
	frameNotDone             // the change was not applied, and may succeed later
	frameUnknown             // the change may have been applied
	frameFailed              // any other error
	frameReason              // the number of a change in four bytes, and the reason of its result
)

// maxErrorText is the maximum length in bytes of an error message in a frame.
const maxErrorText = 4096

// appendChange appends the frame of a change.
func appendChange(dst []byte, c *record.Change) ([]byte, error) {
	start := len(dst)
	dst, err := c.AppendBinary(append(dst, 0, 0, 0, 0)) // the length is filled in below
	if err != nil {
		return dst[:start], err
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-frameLengthSize))
	return dst, nil
}

// errFrame is wrapped by errors about invalid request bodies.
var errFrame = errors.New("invalid list of changes")

// DecodeChanges decodes the body of a propose request. The changes refer to the body.
func DecodeChanges(body []byte) ([]record.Change, error) {
	var changes []record.Change
	for len(body) > 0 {
		if len(changes) == maxProposeChanges {
			return nil, fmt.Errorf("%w: more than %d changes", errFrame, maxProposeChanges)
		}
		if len(body) < frameLengthSize || uint64(len(body)-frameLengthSize) < uint64(binary.BigEndian.Uint32(body)) {
			return nil, fmt.Errorf("%w: change %d is truncated", errFrame, len(changes))
		}

		n := frameLengthSize + int(binary.BigEndian.Uint32(body))
		c, err := record.DecodeChange(body[frameLengthSize:n:n])
		if err != nil {
			return nil, fmt.Errorf("%w: change %d: %w", errFrame, len(changes), err)
		}
		changes = append(changes, c)
		body = body[n:]
	}
	return changes, nil
}

// AppendResultFrames appends the frames for n changes. Changes without a result get the error.
func AppendResultFrames(dst []byte, n int, results []record.Result, err error) []byte {
	for i := range n {
		start := len(dst)
		dst = append(dst, frameResult, 0, 0, 0, 0) // the kind, and room for the length

		if i < len(results) && results[i].Status != 0 {
			result := results[i].WithoutCodes()
			dst, _ = result.AppendBinary(dst) // never fails
		} else {
			if err == nil {
				err = operator.ErrNoResult
			}
			switch operator.OutcomeOf(err) {
			case operator.NotDone:
				dst[start] = frameNotDone
			case operator.Unknown:
				dst[start] = frameUnknown
			default:
				dst[start] = frameFailed
			}
			text := err.Error()
			dst = append(dst, text[:min(len(text), maxErrorText)]...)
		}

		// The length follows the byte of the kind, and counts neither that byte nor itself.
		binary.BigEndian.PutUint32(dst[start+1:], uint32(len(dst)-start-1-frameLengthSize))
	}
	return appendLongReasons(dst, results)
}

// changeNumberSize is the size in bytes of the number of a change in a frameReason.
const changeNumberSize = 4

// appendLongReasons appends a frame for each result whose reason exceeds [record.MaxReason].
func appendLongReasons(dst []byte, results []record.Result) []byte {
	for i, res := range results {
		if len(res.Reason) <= record.MaxReason {
			continue
		}

		reason := record.Shorten(res.Reason, MaxProposeBody-changeNumberSize)
		dst = binary.BigEndian.AppendUint32(append(dst, frameReason), uint32(changeNumberSize+len(reason)))
		dst = append(binary.BigEndian.AppendUint32(dst, uint32(i)), reason...)
	}
	return dst
}

// readLongReasons completes the reasons of results from the rest of a response. After an interruption,
// they stay short.
func readLongReasons(r io.Reader, results []record.Result) {
	for {
		kind, body, err := readResultFrame(r)
		if err != nil || kind != frameReason || len(body) < changeNumberSize {
			return
		}
		if i := binary.BigEndian.Uint32(body); uint64(i) < uint64(len(results)) {
			results[i].Reason = string(body[changeNumberSize:])
		}
	}
}

// readResultFrames reads the frames for n changes. It returns the results of the first changes and
// the error of the others.
func readResultFrames(r io.Reader, n int) ([]record.Result, error) {
	results := make([]record.Result, 0, n)
	var failure error
	for range n {
		kind, body, err := readResultFrame(r)
		if err != nil {
			return results, err
		}

		switch {
		case failure != nil: // only the first failure is reported, and no later result
		case kind == frameResult:
			res, err := record.DecodeResult(body)
			if err != nil {
				return results, fmt.Errorf("%w: the node's response: %w", operator.ErrUnknown, err)
			}
			results = append(results, res)
		default:
			failure = frameError(kind, string(body))
		}
	}

	readLongReasons(r, results)
	return results, failure
}

// readResultFrame reads one frame. Its errors wrap operator.ErrUnknown.
func readResultFrame(r io.Reader) (kind byte, body []byte, err error) {
	var head [1 + frameLengthSize]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, fmt.Errorf("%w: the node's response was interrupted: %w", operator.ErrUnknown, err)
	}

	size := binary.BigEndian.Uint32(head[1:])
	if size > MaxProposeBody {
		return 0, nil, fmt.Errorf("%w: the node's response contains a frame of %d bytes", operator.ErrUnknown, size)
	}

	body = make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, nil, fmt.Errorf("%w: the node's response was interrupted: %w", operator.ErrUnknown, err)
	}
	return head[0], body, nil
}

// frameError returns the error in a frame that has no result. An unknown kind counts as frameUnknown.
func frameError(kind byte, text string) error {
	switch kind {
	case frameNotDone:
		return &operator.OutcomeError{Text: text, Kind: operator.ErrNoLeader}
	case frameFailed:
		return &operator.OutcomeError{Text: text}
	}
	return &operator.OutcomeError{Text: text, Kind: operator.ErrUnknown}
}
