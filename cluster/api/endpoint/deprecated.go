package endpoint

import (
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// Author returns prefix and the reason of the request as a value for record.Change.By, which is
// limited to ASCII.
//
// Deprecated: use Reason.
func (c *Call) Author(prefix string) (string, error) {
	reason, err := c.Reason(record.Change{By: prefix})
	return record.Author(record.JoinReasons(prefix, reason)), err
}

// TrialCaller is the former name of CallerForUnconfirmed.
//
// Deprecated: Use CallerForUnconfirmed.
func (c *Call) TrialCaller(view operator.Reader, id string, isUndo bool) (operator.Caller, error) {
	return c.CallerForUnconfirmed(view, id, isUndo)
}
