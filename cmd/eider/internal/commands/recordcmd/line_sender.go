package recordcmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/usertext"
)

// lineSender sends the lines of an input to a node, and assigns the answers to them.
type lineSender struct {
	conn    net.Conn
	out     *bufio.Writer
	answers chan string // receives the status of each answer if every line waits for the previous one; else nil

	tally    lineTally
	sentQuit atomic.Bool  // the last line is a QUIT added by lineSender
	stopped  atomic.Bool  // after a line failed
	last     atomic.Int64 // number of the last line sent
	ended    chan error   // receives the result of run
}

func newLineSender(conn net.Conn, stop bool) *lineSender {
	s := &lineSender{conn: conn, out: bufio.NewWriter(conn), ended: make(chan error, 1)}
	if stop {
		s.answers = make(chan string, 1)
	}
	return s
}

// answered records the answer to the oldest unanswered line.
func (s *lineSender) answered(a output.Answer) {
	s.tally.answered(a)
	select {
	case s.answers <- a.Status: // never blocks: only one line is unanswered at a time
	default:
	}
}

// run sends all lines of in, then a QUIT. Its answer proves that the node has read everything.
func (s *lineSender) run(in io.Reader) {
	quit, err := s.send(bufio.NewReaderSize(usertext.NewReader(in), console.MaxLine))
	if err == nil && !quit {
		s.sentQuit.Store(true)
		_, err = s.out.WriteString("\nQUIT\n")
	}

	// The result must be known when the node closes the connection.
	s.ended <- errors.Join(err, s.out.Flush())
	if half, ok := s.conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // if the connection is broken, reading the answers fails, too
	}
}

// failure returns the error that has ended run. It is nil while run continues.
func (s *lineSender) failure() error {
	select {
	case err := <-s.ended:
		return err
	default:
		return nil
	}
}

func (s *lineSender) send(in *bufio.Reader) (quit bool, err error) {
	for n := 1; ; n++ {
		part, err := in.ReadSlice('\n')
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, bufio.ErrBufferFull) {
			return quit, fmt.Errorf("line %d: %w", n, err) // the node would take a part of a line for the last one
		}

		verb := console.LineVerb(string(part))
		if verb != "" {
			s.last.Store(int64(n))
			s.tally.sent(n, verb)
		}

		for errors.Is(err, bufio.ErrBufferFull) { // the node rejects the line as too long
			if _, err := s.out.Write(part); err != nil {
				return quit, err
			}
			part, err = in.ReadSlice('\n')
		}
		if _, err := s.out.Write(part); err != nil {
			return quit, err
		}

		quit = quit || verb == "QUIT"
		if errors.Is(err, io.EOF) {
			return quit, nil
		}
		if err != nil {
			return quit, err
		}

		if in.Buffered() == 0 || s.answers != nil {
			if err := s.out.Flush(); err != nil {
				return quit, err
			}
		}

		awaitsAnswer := s.answers != nil && verb != "" && !quit
		if awaitsAnswer && isFailure(<-s.answers) {
			s.stopped.Store(true)
			return quit, nil
		}
	}
}
