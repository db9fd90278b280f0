package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
)

// RequestLine, followed by an operator.Request, may precede the lines of one change. The response is
// OK, or AppliedLine followed by the response line of an earlier attempt.
const RequestLine, AppliedLine = "REQUEST: ", "APPLIED: "

// unavailablePrefix starts the response to a line whose change has no result.
const unavailablePrefix = "UNAVAILABLE: "

// errLinesUnavailable ends an attempt whose responses contain unavailablePrefix.
var errLinesUnavailable = errors.New("the cluster is unavailable")

// SubmitLines sends the lines of one change, a single line or a transaction, and returns the response
// to each. If an earlier attempt turns out to be applied, all lines get the response to the change.
// Refusals and UNAVAILABLE are among the replies, so check these even if there is no error.
func (c *Client) SubmitLines(ctx context.Context, lines []string) (replies []string, err error) {
	for i, line := range lines {
		if strings.ContainsAny(strings.TrimRight(line, "\r\n"), "\r\n") { // the node would run the rest as a further line
			return nil, fmt.Errorf(`line %d contains a line break; in record data, write it as \010 or \013`, i+1)
		}
	}

	err = c.run(ctx, byRequest, toChange, func(ctx context.Context, a *attempt) (err error) {
		replies, err = a.exchangeLines(ctx, lines)
		return err
	})
	if errors.Is(err, errLinesUnavailable) {
		return replies, nil
	}
	return replies, err
}

// exchangeLines sends lines to the node of the attempt, and returns a reply for each.
func (a *attempt) exchangeLines(ctx context.Context, lines []string) ([]string, error) {
	conn, err := a.node.DialLines(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })() // a past deadline interrupts reads and writes
	in := bufio.NewReader(conn)

	// The request ID goes first. If an earlier attempt was applied, the node replies with its result,
	// and the lines are not sent again.
	if a.request != "" {
		replies, err := exchange(conn, in, []string{RequestLine + a.request})
		if err != nil {
			return nil, err
		}

		if result, ok := strings.CutPrefix(replies[0], AppliedLine); ok {
			a.responded = true
			return slices.Repeat([]string{result}, len(lines)), nil
		}
		if replies[0] != "OK" {
			a.responded = true
			a.unavailable = true
			return nil, errors.New(operator.Sanitize(replies[0]))
		}
		a.settled = true
	}

	a.sent.Store(true)
	replies, err := exchange(conn, in, lines)
	a.responded = err == nil
	if slices.ContainsFunc(replies, func(reply string) bool { return strings.HasPrefix(reply, unavailablePrefix) }) {
		a.unavailable = true
		return replies, errLinesUnavailable
	}
	return replies, err
}

// exchange sends lines and reads the response to each.
func exchange(conn net.Conn, in *bufio.Reader, lines []string) ([]string, error) {
	sent := make(chan error, 1)
	go func() { // concurrently, because the node responds before it has read everything
		_, err := io.WriteString(conn, strings.Join(lines, "\n")+"\n")
		sent <- err
	}()

	replies := make([]string, 0, len(lines))
	for len(replies) < len(lines) {
		reply, err := in.ReadString('\n')
		var timeout net.Error
		switch {
		case errors.As(err, &timeout) && timeout.Timeout():
			return nil, errors.New("timeout")
		case err != nil:
			return nil, fmt.Errorf("the node closed the connection: %w", err)
		}
		replies = append(replies, strings.TrimSuffix(reply, "\n"))
	}

	if err := <-sent; err != nil {
		return nil, err
	}
	return replies, nil
}
