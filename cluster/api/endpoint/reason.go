package endpoint

import (
	"fmt"
	"net/http"
	"unicode/utf8"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/record"
)

// Reason returns the reason to store with a change: its own, followed by the header Eider-Reason,
// on one line. If the history cannot keep the whole text, it adds a warning to the response.
func (c *Call) Reason(change record.Change) (string, error) {
	header := c.R.Header.Get(client.ReasonHeader)
	if !utf8.ValidString(header) {
		return "", Errorf(http.StatusBadRequest, "Eider-Reason: the text is not valid UTF-8; convert it, or send only ASCII")
	}
	c.Caller.Reason = "" // the result includes the header
	reason := record.JoinReasons(change.Reason, header)
	if len(reason) > operator.MaxUserReason {
		c.SetWarning(fmt.Sprintf("the reason has %d bytes; the history keeps only the first %d", len(reason), operator.MaxUserReason))
	}
	change.Reason = operator.UserReason(reason)
	if reason != "" && !c.keepsReason(change) {
		c.SetWarning("until the upgrade is finished, the history shortens long reasons, and escapes keywords and letters outside ASCII")
	}
	return change.Reason, nil
}

// keepsReason reports whether the feature level lets the history store the reason of a change as it
// is.
func (c *Call) keepsReason(change record.Change) bool {
	view := c.Backend.Here()
	if view == nil {
		return true
	}
	defer view.Close()
	if operator.FeatureLevel(view) >= record.AttributionLevel {
		return true
	}
	ctx := operator.WithCaller(c.R.Context(), c.Caller)
	operator.SetAuthor(ctx, &change)
	if c.Caller.Role == tokens.Rules { // an access rule may make the caller the owner, which takes room
		change.SetWriter(record.Writer{ID: c.Caller.OwnerID()})
	}
	return change.ReleasedText() == change.Attribution().String()
}
