// Package advice finds the warnings about changes of zones, their settings, access rules, keys, tokens
// and users, and reports them with operator.Warn. It refuses nothing.
//
// A node calls it in its write path, for all interfaces and for dry runs. The CLI calls it only in
// place of a node of an older release.
package advice

import (
	"context"
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/store/phrase"
	"github.com/eider-dns/eider/store/record"
)

// State is the state of a cluster after a change. A method that cannot read it returns the result
// that causes no warning.
type State interface {
	Rules() []*access.Rule
	Tokens() []tokens.Token
	OwnedRecords(id record.OwnerID) int
	HasKey(name record.Name) bool
	HasRealm(realm string) bool // of a keytab
	Level() uint16              // feature level; 0 if it is unknown

	HasZone(apex record.Name) bool
	HasRecords(name record.Name) bool // at or below the name
	NotifyTargets(apex record.Name) []notify.Target
	DelegationProblems(apex record.Name) []problem
}

type problem struct {
	topic
	text string
}

// topic is the code of a warning, with its zone if it has one. docs/reference/rules.md lists the codes.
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
