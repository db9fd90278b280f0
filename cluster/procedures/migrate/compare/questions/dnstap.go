package questions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	dnstap "github.com/dnstap/golang-dnstap"
	framestream "github.com/farsightsec/golang-framestream"
	"google.golang.org/protobuf/proto"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
)

// maxFrame is the maximum size of a frame: two messages and metadata.
const maxFrame = 1 << 18

// readDnstap reads a file with dnstap frames.
func readDnstap(r io.Reader, skipped *Skipped, put Put) error {
	in, err := framestream.NewReader(r, &framestream.ReaderOptions{ContentTypes: [][]byte{dnstap.FSContentType}})
	if err != nil {
		return fmt.Errorf("dnstap: %w", err)
	}
	return readFrames(in, skipped, put)
}

// readFrames passes on the question of each message that a client sent to the server. If query and
// reply are in separate frames, the question is passed twice.
func readFrames(in *framestream.Reader, skipped *Skipped, put Put) error {
	buf := make([]byte, maxFrame)
	for {
		n, err := in.ReadFrame(buf)
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, io.ErrUnexpectedEOF):
			skipped.add(skipIncomplete)
			return nil
		case err != nil:
			return fmt.Errorf("dnstap: %w", err)
		}
		var tap dnstap.Dnstap
		if err := proto.Unmarshal(buf[:n], &tap); err != nil {
			skipped.add(skipIncomplete)
			continue
		}
		m := tap.GetMessage()
		switch m.GetType() {
		case dnstap.Message_AUTH_QUERY, dnstap.Message_AUTH_RESPONSE, dnstap.Message_CLIENT_QUERY, dnstap.Message_CLIENT_RESPONSE:
		default:
			continue // queries from the server to others
		}
		p := m.GetQueryMessage()
		if p == nil { // some servers omit the query in a response frame
			p = m.GetResponseMessage()
		}
		q, reason := parse(p)
		if reason != "" {
			skipped.add(reason)
			continue
		}
		if err := put(q); err != nil {
			return err
		}
	}
}

// Listen returns a source that receives dnstap messages on a unix socket until ctx ends. The
// sending nameserver may reconnect.
func Listen(path string, skipped *Skipped) compare.Source {
	return func(ctx context.Context, put func(compare.Question) error) error {
		l, err := (&net.ListenConfig{}).Listen(ctx, "unix", path)
		if err != nil {
			return err
		}
		defer l.Close()
		defer context.AfterFunc(ctx, func() { _ = l.Close() })()
		for {
			conn, err := l.Accept()
			if err != nil {
				if ctx.Err() != nil {
					return nil
				}
				return err
			}
			if err := readConnection(ctx, conn, skipped, put); err != nil {
				return err
			}
		}
	}
}

// readConnection reads a connection until it ends.
func readConnection(ctx context.Context, conn net.Conn, skipped *Skipped, put Put) error {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	in, err := framestream.NewReader(conn, &framestream.ReaderOptions{ContentTypes: [][]byte{dnstap.FSContentType}, Bidirectional: true})
	if err != nil {
		return nil // the nameserver will reconnect
	}
	var ended error
	_ = readFrames(in, skipped, func(q compare.Question) error { // errors of the connection only end this connection
		ended = put(q)
		return ended
	})
	if ctx.Err() != nil {
		return nil
	}
	return ended
}
