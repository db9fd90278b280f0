package node

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/store/util/sleep"
)

// serveInput executes lines from standard input until its end or the end of ctx.
func (l *localInput) serveInput(ctx context.Context, in io.Reader, out io.Writer) {
	if l.settings.Silent {
		out = &quietWriter{w: out}
	}
	file, isFile := in.(*os.File)
	isTyped := isFile && term.IsTerminal(int(file.Fd()))
	if isTyped {
		ctx = console.WithTerminal(ctx)
	}

	if err := l.admin.ServeLines(ctx, &terminalReader{ctx, in}, out); err != nil && ctx.Err() == nil {
		l.log.Warn("standard input ended", slog.Any("err", err))
		return
	}
	if isTyped && ctx.Err() == nil { // further lines would get no response
		l.log.Warn("standard input ended", slog.String("reason", "the node reads no more lines, but still runs; Ctrl-C stops it"))
		return
	}
	l.log.Debug("standard input ended")
}

// foregroundCheckInterval is the interval at which a background node tries to read its terminal.
const foregroundCheckInterval = time.Second

// terminalReader reads standard input. Reading a terminal in the background fails with EIO, and
// works again after the node returns to the foreground (`fg`).
type terminalReader struct {
	ctx context.Context
	in  io.Reader
}

func (t *terminalReader) Read(p []byte) (int, error) {
	for {
		n, err := t.in.Read(p)
		if n > 0 || !errors.Is(err, syscall.EIO) {
			return n, err
		}
		if !sleep.For(t.ctx, foregroundCheckInterval) {
			return 0, t.ctx.Err()
		}
	}
}

// silencedAnswers are the beginnings of the responses that -s suppresses: those that only confirm a line.
var silencedAnswers = [][]byte{
	[]byte("OK index="), []byte("OK begun"), []byte("OK dropped="), []byte("OK bye"), []byte("UNCHANGED"), []byte("QUEUED"),
}

// quietWriter suppresses the answers to successful lines (-s).
type quietWriter struct {
	w    io.Writer
	rest []byte // incomplete line
}

func (q *quietWriter) Write(p []byte) (int, error) {
	q.rest = append(q.rest, p...)
	for {
		i := bytes.IndexByte(q.rest, '\n')
		if i < 0 {
			return len(p), nil
		}

		line := q.rest[:i+1]
		if !slices.ContainsFunc(silencedAnswers, func(h []byte) bool { return bytes.HasPrefix(line, h) }) {
			if _, err := q.w.Write(line); err != nil {
				return 0, err
			}
		}
		q.rest = q.rest[i+1:]
	}
}
