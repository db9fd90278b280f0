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

	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/zonefile/text"
)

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
	Reader   func() operator.Reader    // returns the current view, or nil
	Timeout  func() time.Duration      // returns the timeout of a proposal
	Status   func() monitor.NodeStatus // for STATUS
	Log      *slog.Logger
	AutoZone atomic.Bool // create a zone when a record is added outside all zones
}

// Serve reads lines from r and writes one response line per line to w, in order, except for blank
// lines and comments. A response is written after the change was committed and applied on this
// node, or has failed. Lines that arrive together are proposed together, but succeed or fail
// independently. Serve returns nil at the end of the input or after QUIT, otherwise the error of r,
// w or ctx.
//
// Serve does not notice the end of ctx while r.Read blocks; close r to interrupt it.
func (c *Console) Serve(ctx context.Context, author string, r io.Reader, w io.Writer) error {
	in := bufio.NewReaderSize(text.NewReader(r), lineBufferSize)
	out := bufio.NewWriter(w)
	session := &lineSession{console: c, author: author, isTyped: isTerminal(ctx)}
	defer session.inputEnded()
	for {
		batch, err := readBatch(in)
		quit := session.serve(ctx, batch, out)
		if errors.Is(err, text.ErrInvalidUTF16) {
			fmt.Fprintf(out, "ERROR: %v; nothing from here on was done%s\n", err, lineSuffix(session.line+1)) // Flush returns the error
		}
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

// Line is an input line, without its text if it is longer than MaxLine.
type Line struct {
	Text    string
	TooLong bool
}

// readBatch waits for a line and returns it with up to maxBatch complete lines that are already
// buffered. If reading fails, it discards the incomplete line, which could have a wider effect than
// the complete one.
func readBatch(in *bufio.Reader) ([]Line, error) {
	var batch []Line
	for {
		line, err := ReadLine(in)
		if err == nil || (errors.Is(err, io.EOF) && (line.TooLong || line.Text != "")) {
			batch = append(batch, line)
		}
		if err != nil {
			return batch, err
		}
		buffered, _ := in.Peek(in.Buffered())
		if len(batch) == maxBatch || bytes.IndexByte(buffered, '\n') < 0 {
			return batch, nil
		}
	}
}

// ReadLine reads a line without its end. The last line may lack the line end.
func ReadLine(in *bufio.Reader) (Line, error) {
	b, err := in.ReadSlice('\n')
	line := Line{TooLong: errors.Is(err, bufio.ErrBufferFull)}
	for errors.Is(err, bufio.ErrBufferFull) { // skip the rest of the line
		_, err = in.ReadSlice('\n')
	}
	if line.TooLong {
		return line, err
	}
	b = bytes.TrimSuffix(bytes.TrimSuffix(b, []byte("\n")), []byte("\r"))
	if len(b) > MaxLine {
		return Line{TooLong: true}, err
	}
	line.Text = string(text.TrimBOM(b))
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
	ttlRRsets map[string]bool  // RRsets of pending TTL lines
}

// reply is the response to a line: text, the response of change, or the result of lateText, which
// is called after the preceding changes.
type reply struct {
	line        int
	text        string
	lineNumbers string // line numbers of an error, if not line
	change      *pendingChange
	lateText    func() string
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
	view := s.console.Reader()
	replies := make([]reply, 0, len(batch))
	for _, line := range batch {
		s.line++
		cmd := command{}
		err := error(nil)
		switch {
		case line.TooLong:
			err = fmt.Errorf("the line is longer than %d bytes; nothing of it was done", MaxLine)
		case s.isTyped:
			cmd, err = parseTyped(line.Text)
		default:
			cmd, err = parseLine(line.Text)
		}
		if err == nil && cmd.verb == verbNone {
			continue
		}
		reply := s.handle(cmd, err, view)
		reply.line = s.line
		if reply.change != nil {
			s.propose(ctx, reply.change)
		}
		replies = append(replies, reply)
		quit = cmd.verb == verbQuit && err == nil
		if quit {
			break
		}
	}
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

// propose adds a change to the pending ones. It first flushes these if the change depends on their
// results.
func (s *lineSession) propose(ctx context.Context, change *pendingChange) {
	separate := change.setsTTL && len(change.ops) > 1
	if len(s.pending) > 0 && (separate || change.setsTTL != s.pending[0].setsTTL || change.setsTTL && s.ttlRRsets[change.rrsetKey()]) {
		s.flush(ctx)
	}
	s.pending = append(s.pending, change)
	switch {
	case separate:
		s.flush(ctx)
	case change.setsTTL:
		if s.ttlRRsets == nil {
			s.ttlRRsets = make(map[string]bool)
		}
		s.ttlRRsets[change.rrsetKey()] = true
	}
}

func (s *lineSession) flush(ctx context.Context) {
	s.console.proposePending(ctx, s.pending)
	s.pending = nil
	s.ttlRRsets = nil
}

// handle executes a command. It returns the response or the change to propose.
func (s *lineSession) handle(cmd command, err error, view operator.Reader) reply {
	if err != nil {
		return s.reject(cmd.verb, err)
	}
	switch cmd.verb {
	case verbAdd, verbRemove, verbSet, verbTTL:
		if s.tx != nil && s.tx.invalidBegin {
			return reply{
				text: fmt.Sprintf("ERROR: not done, since the preceding BEGIN%s is invalid; end its block with COMMIT or ABORT",
					lineSuffix(s.tx.badLines[0])),
			}
		}
		if s.tx != nil {
			note, err := setTargetZone(&cmd.op, s.tx.options.Zone, view)
			if err != nil {
				return s.reject(cmd.verb, err)
			}
			if note != "" {
				cmd.notes = append(cmd.notes, note)
			}
		}
		ops, err := s.console.withAutoZone(cmd.op, view)
		if err != nil {
			return s.reject(cmd.verb, err)
		}
		notes := append(cmd.notes, diagnose.RecordWarnings(&cmd.op, view)...)
		if s.tx != nil {
			if len(s.tx.badLines) == 0 { // otherwise nothing is proposed, and the lines are not limited
				s.tx.notes = append(s.tx.notes, notes...)
			}
			return reply{text: s.tx.add(ops, s.line) + formatNotes(notes)}
		}
		return reply{change: newPendingChange(s.author, ops, notes)}
	case verbBegin:
		if s.tx != nil && !s.tx.invalidBegin {
			s.tx.addBadLine(s.line)
			return reply{text: "ERROR: a transaction is already open; use COMMIT or ABORT first"}
		}
		s.tx = &transaction{options: cmd.options}
		return reply{text: "OK begun"}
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
	if s.isTyped {
		return reply{text: TerminalHelp + nodeHelp}
	}
	return reply{text: helpText}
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
