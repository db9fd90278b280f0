package admin

import (
	"context"
	"fmt"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/console"
	"github.com/eider-dns/eider/cluster/operator"
)

// withReason adds the text of a client to the caller of ctx.
func withReason(ctx context.Context, text string) context.Context {
	if text == "" {
		return ctx
	}
	caller := operator.CallerOf(ctx)
	caller.Reason = operator.UserReason(text)
	return operator.WithCaller(ctx, caller)
}

// readReasonLine reads a client.ReasonLine if it is the next line, and returns the context for the
// changes of the connection.
func readReasonLine(ctx context.Context, c *adminConn) (context.Context, error) {
	if found, err := startsWith(c.in, client.ReasonLine); err != nil || !found {
		return ctx, err
	}
	line, err := console.ReadLine(c.in)
	if err != nil {
		return ctx, err
	}
	_, err = fmt.Fprintln(&idleWriter{c}, "OK")
	_, text, _ := strings.Cut(line.Text, " ")
	return withReason(ctx, text), err
}
