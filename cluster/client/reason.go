package client

import (
	"context"
	"net"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// The reason for the changes of a request is in the header ReasonHeader. On a line connection, it
// follows ReasonLine before the RequestLine and the changes; the response is OK.
const ReasonHeader, ReasonLine = "Eider-Reason", "REASON: "

type reasonKey struct{}

// WithReason returns a context whose changes get a reason in the history. Nodes of releases before
// record.EventLevel may ignore it.
func WithReason(ctx context.Context, reason string) context.Context {
	return context.WithValue(ctx, reasonKey{}, operator.UserReason(reason))
}

// reasonFor returns the reason to send with a request, or "". A sandbox has no history.
func (c *Client) reasonFor(ctx context.Context) string {
	if reason, ok := ctx.Value(reasonKey{}).(string); ok && c.sandbox == "" {
		return reason
	}
	return ""
}

// sendReason sends a ReasonLine, unless the node would take it for an invalid change.
func (c *Client) sendReason(ctx context.Context, conn net.Conn) error {
	reason := c.reasonFor(ctx)
	if reason == "" {
		return nil
	}
	status, err := c.Status(ctx)
	if err != nil || status.Level < record.EventLevel {
		return err
	}
	return sendSetupLine(conn, ReasonLine+reason)
}
