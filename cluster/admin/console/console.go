// Package console implements the line protocol: it parses lines such as "ADD: www.example.com A
// 192.0.2.1", proposes them as changes and writes one response line for each.
//
// The state machine enforces the rules about data, so every line that can be parsed is proposed.
package console

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/usertext"
)

// A line passes through these steps:
//
//  1. Serve reads a batch: all lines that have already arrived.
//  2. Each line is parsed into a command, and gets a reply. The reply to a line that changes data
//     is only a reference to a pendingChange, since its result is not known yet.
//  3. The pending changes are proposed together (propose_lines.go), which sets their responses.
//  4. The replies are written in the order of the lines.
//
// For example, the batch "ADD: ...", "FOO", "REMOVE: ..." takes one proposal with two changes. The
// error about the second line is known at once, but is written after the response to the first.

const (
	// maxBatch is the maximum number of lines that are read ahead and proposed together. This many
	// changes of one record fill a log entry (record.MaxEntry).
	maxBatch = 896
	// lineBufferSize is the size of the input buffer in bytes. It is larger than MaxLine, so that an
	// overlong line can be distinguished from an incomplete one.
	lineBufferSize = 2 * MaxLine
)

// Console serves the line protocol. Its methods are safe for concurrent use.
type Console struct {
	Proposer operator.Proposer
	Reader   func() store.Reader       // returns the current view, or nil
	Timeout  func() time.Duration      // returns the timeout of a proposal
	Status   func() monitor.NodeStatus // for STATUS
	Log      *slog.Logger
	AutoZone atomic.Bool // create a zone when a record is added outside all zones

	// WaitForData waits until Reader and AutoZone reflect the data of a starting node. Lines that
	// change records fail with its error. It may be nil.
	WaitForData func(context.Context) error
}

// Serve reads lines from r and writes one response line per line to w, in order, except for blank
// lines and comments. A response is written after the change was committed and applied on this
// node, or has failed. Lines that arrive together are proposed together, but succeed or fail
// independently. Serve returns nil at the end of the input or after QUIT, otherwise the error of r,
// w or ctx.
//
// Serve does not notice the end of ctx while r.Read blocks; close r to interrupt it.
func (c *Console) Serve(ctx context.Context, author string, r io.Reader, w io.Writer) error {
	in := bufio.NewReaderSize(usertext.NewReader(r), lineBufferSize)
	out := bufio.NewWriter(w)
	session := &lineSession{console: c, author: author, isTyped: isTerminal(ctx)}
	defer session.inputEnded()

	for {
		batch, err := readBatch(in)
		quit := session.serve(ctx, batch, out)
		if flushErr := out.Flush(); flushErr != nil {
			return fmt.Errorf("writing a response: %w", flushErr)
		}

		switch {
		case quit || errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("reading lines: %w", err)
		case ctx.Err() != nil:
			return ctx.Err()
		}
	}
}

// Line is an input line. It has no text if it is too long, or has a NUL byte.
type Line struct {
	Text    string
	TooLong bool // it is longer than MaxLine
	hasNUL  bool
}

// readBatch waits for a line and returns it with the complete lines that are already buffered, at most
// maxBatch in total. If reading fails, it discards the incomplete line, which could have a wider effect than
// the complete one.
func readBatch(in *bufio.Reader) ([]Line, error) {
	var batch []Line
	for {
		line, err := ReadLine(in)
		isLastWithoutEnd := errors.Is(err, io.EOF) && line != Line{}
		if err == nil || isLastWithoutEnd {
			batch = append(batch, line)
		}
		if err != nil {
			return batch, err
		}

		buffered, _ := in.Peek(in.Buffered())
		hasAnotherLine := bytes.IndexByte(buffered, '\n') >= 0
		if len(batch) == maxBatch || !hasAnotherLine {
			return batch, nil
		}
	}
}

// ReadLine reads a line without its end. The last line may lack the line end.
func ReadLine(in *bufio.Reader) (Line, error) {
	var line Line
	b, err := in.ReadSlice('\n')
	for errors.Is(err, bufio.ErrBufferFull) || errors.Is(err, usertext.ErrNUL) { // skip the rest of the line
		line.TooLong = line.TooLong || errors.Is(err, bufio.ErrBufferFull)
		line.hasNUL = line.hasNUL || errors.Is(err, usertext.ErrNUL)
		_, err = in.ReadSlice('\n')
	}

	if line.TooLong || line.hasNUL {
		return line, err
	}

	b = bytes.TrimSuffix(bytes.TrimSuffix(b, []byte("\n")), []byte("\r"))
	if len(b) > MaxLine {
		return Line{TooLong: true}, err
	}
	line.Text = string(b)
	return line, err
}

// lineSession is the state of a line connection or input.
type lineSession struct {
	console   *Console
	author    string           // author of the changes
	isTyped   bool             // see WithTerminal
	line      int              // current line number, from 1
	tx        *transaction     // open transaction, or nil
	pending   []*pendingChange // changes to propose, in order
	ttlRRsets map[string]bool  // the rrsetKey of each pending TTL line
	hasData   bool             // waitForData has succeeded
	dataErr   error            // why the node had no data when the pending changes were built, or nil
}

// reply is the response to a line, which may not be known yet. One of text, change and lateText is set.
type reply struct {
	text     string
	change   *pendingChange // has the response once it was proposed
	lateText func() string  // is called after the changes of the batch, so that STATUS includes them

	line        int    // number of the input line
	lineNumbers string // replaces line in an error that concerns other lines
}

// String returns the response line without its end. Errors include the line number, since input and
// output may be in separate files.
func (r reply) String() string {
	text := r.text
	switch {
	case r.lateText != nil:
		text = r.lateText()
	case r.change != nil:
		text = r.change.response
	}
	if strings.HasPrefix(text, "ERROR: ") {
		return text + cmp.Or(r.lineNumbers, lineSuffix(r.line))
	}
	return text
}

// lineSuffix formats the line number of an ERROR response.
func lineSuffix(n int) string { return fmt.Sprintf(" (line %d)", n) }

// serve processes a batch of lines and reports whether it contained QUIT.
func (s *lineSession) serve(ctx context.Context, batch []Line, out io.Writer) (quit bool) {
	if len(batch) == 0 {
		return false
	}

	s.dataErr = s.waitForData(ctx, batch)
	view := s.console.Reader()
	replies, quit := s.handleLines(ctx, batch, view)
	if view != nil {
		view.Close()
	}
	s.flush(ctx)

	for _, reply := range replies {
		if _, err := io.WriteString(out, reply.String()+"\n"); err != nil {
			return quit // Flush returns the error to Serve
		}
	}
	return quit
}

// handleLines returns the replies to the lines up to the first QUIT. Their changes may still be pending.
func (s *lineSession) handleLines(ctx context.Context, batch []Line, view store.Reader) (replies []reply, quit bool) {
	replies = make([]reply, 0, len(batch))
	for _, line := range batch {
		s.line++
		cmd, err := s.parse(line)
		if err == nil && cmd.verb == verbNone {
			continue
		}

		reply := s.handle(cmd, err, view)
		reply.line = s.line
		if reply.change != nil {
			s.enqueue(ctx, reply.change)
		}
		replies = append(replies, reply)

		if err == nil && cmd.verb == verbQuit {
			return replies, true
		}
	}
	return replies, false
}

func (s *lineSession) parse(line Line) (command, error) {
	switch {
	case line.hasNUL:
		return command{}, usertext.ErrNUL
	case line.TooLong:
		return command{}, fmt.Errorf("the line is longer than %d bytes; nothing of it was done", MaxLine)
	case s.isTyped:
		return parseTyped(line.Text)
	}
	return parseLine(line.Text)
}

// enqueue adds a change to the pending ones.
//
// A change of a TTL is built from the stored records (set_ttl.go), so earlier changes to these must
// have been applied. Only single TTL lines for different RRsets are therefore pending together.
func (s *lineSession) enqueue(ctx context.Context, change *pendingChange) {
	isTTLTransaction := change.setsTTL && len(change.ops) > 1
	if len(s.pending) > 0 && (isTTLTransaction || !s.canJoinPending(change)) {
		s.flush(ctx)
	}

	s.pending = append(s.pending, change)
	switch {
	case isTTLTransaction:
		s.flush(ctx)
	case change.setsTTL:
		if s.ttlRRsets == nil {
			s.ttlRRsets = make(map[string]bool)
		}
		s.ttlRRsets[change.rrsetKey()] = true
	}
}

// canJoinPending reports whether a change can be proposed with the pending ones, which must exist.
func (s *lineSession) canJoinPending(change *pendingChange) bool {
	if change.setsTTL != s.pending[0].setsTTL {
		return false
	}
	return !change.setsTTL || !s.ttlRRsets[change.rrsetKey()]
}

// flush proposes the pending changes, and returns when each has its response.
func (s *lineSession) flush(ctx context.Context) {
	if s.dataErr != nil {
		changeGroup(s.pending).respond(formatError(s.dataErr))
	} else {
		s.console.proposePending(ctx, s.pending)
	}

	s.pending = nil
	s.ttlRRsets = nil
}

// handle executes a command, or rejects it with parseErr. It returns the response or the change to
// propose. view may be nil.
func (s *lineSession) handle(cmd command, parseErr error, view store.Reader) reply {
	if parseErr != nil {
		return s.reject(cmd.verb, parseErr)
	}

	switch cmd.verb {
	case verbAdd, verbRemove, verbSet, verbTTL:
		return s.handleRecordLine(cmd, view)
	case verbBegin:
		return s.beginTransaction(cmd.options)
	case verbCommit, verbAbort:
		return s.endTransaction(cmd.verb == verbCommit)
	case verbStatus:
		return reply{lateText: s.console.statusLine}
	case verbQuit:
		if s.tx != nil {
			return reply{text: fmt.Sprintf("OK bye, dropped=%d", len(s.tx.ops))}
		}
		return reply{text: "OK bye"}
	}

	// Only HELP is left.
	if s.isTyped {
		return reply{text: TerminalHelp + nodeHelp}
	}
	return reply{text: helpText}
}

// handleRecordLine turns ADD, REMOVE, SET or TTL into a change, or adds it to the open transaction.
func (s *lineSession) handleRecordLine(cmd command, view store.Reader) reply {
	if s.tx != nil && s.tx.invalidBegin {
		return reply{
			text: fmt.Sprintf("ERROR: not done, since the preceding BEGIN%s is invalid; end its block with COMMIT or ABORT",
				lineSuffix(s.tx.badLines[0])),
		}
	}

	if s.tx != nil {
		if note := setTargetZone(&cmd.op, s.tx.options.Zone, view); note != "" {
			cmd.notes = append(cmd.notes, note)
		}
	}

	ops, err := s.console.withAutoZone(cmd.op, view)
	if err != nil {
		return s.reject(cmd.verb, err)
	}

	notes := append(cmd.notes, diagnose.RecordWarnings(&cmd.op, view)...)
	if note := hostNumberNote(&cmd.op, view); note != "" {
		notes = append(notes, note)
	}
	if s.tx == nil {
		return reply{change: newPendingChange(s.author, ops, notes)}
	}

	// A transaction with an invalid line is never proposed, and its notes could grow without limit.
	if len(s.tx.badLines) == 0 {
		s.tx.notes = append(s.tx.notes, notes...)
	}
	return reply{text: s.tx.add(ops, s.line) + formatNotes(notes)}
}

// reject responds to an invalid line. The line makes an open transaction fail. After an invalid
// BEGIN, the lines up to the end of the transaction are ignored. An invalid COMMIT or ABORT
// discards the transaction.
func (s *lineSession) reject(verb verb, err error) reply {
	text := "ERROR: " + operator.Sanitize(err.Error())
	switch {
	case s.tx == nil && verb == verbBegin:
		s.tx = &transaction{invalidBegin: true}
		text += "; the following lines are ignored up to the next COMMIT, ABORT or BEGIN"
	case s.tx != nil && (verb == verbCommit || verb == verbAbort):
		s.tx = nil
		return reply{text: text + "; nothing of the transaction was done"}
	}
	if s.tx != nil {
		s.tx.addBadLine(s.line)
	}
	return reply{text: text}
}

// statusLine returns the response to STATUS.
func (c *Console) statusLine() string {
	st := c.Status()
	line := fmt.Sprintf("OK node=%s role=%s leader=%s term=%d applied=%d checkpointed=%d lag=%d staleness=%.1fs zones=%d qps=%.0f",
		cmp.Or(st.ID, "none"), cmp.Or(st.Role, "none"), cmp.Or(st.Leader, "none"), st.Term, st.Applied,
		st.Checkpointed, st.Lag, st.Staleness, st.Zones, st.QueriesPerSecond)
	return operator.Sanitize(line)
}

// StdinAuthor is the author of changes from a node's standard input.
const StdinAuthor = "console"
