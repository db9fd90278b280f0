// Package advice finds the warnings about changes of zones, their settings, access rules, keys, tokens
// and users, and reports them with operator.Warn. It refuses nothing.
//
// A node calls it in its write path, for all interfaces and for dry runs.
package advice

import (
	"context"
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

type problem struct {
	topic
	text string
}

// topic is the code of a warning, with its zone if it has one. docs/reference/http.md lists the codes.
type topic operator.Topic

func code(name string) topic { return topic{Code: name} }

func (t topic) in(zone record.Name) topic { return topic{t.Code, zone.String()} }

func (t topic) warnf(ctx context.Context, format string, a ...any) {
	operator.Topic(t).Warn(ctx, fmt.Sprintf(format, a...))
}

func (t topic) hintf(ctx context.Context, format string, a ...any) {
	operator.Topic(t).Hint(ctx, fmt.Sprintf(format, a...))
}

// maxListed is the maximum number of rules, zones or tokens that a warning lists.
const maxListed = 10

func listSome(items []string) string {
	return phrase.ListFirst(items, maxListed, " ")
}
