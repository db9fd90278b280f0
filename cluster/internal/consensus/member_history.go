package consensus

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

type memberAuthorKey struct{}

// WithMemberAuthor returns a context whose changes of members get an author and a reason in the history.
func WithMemberAuthor(ctx context.Context, author, reason string) context.Context {
	by := record.Attribution{Author: record.Author(author), Reason: record.Shorten(reason, record.MaxChangeReason)}
	return context.WithValue(ctx, memberAuthorKey{}, by)
}

func memberAuthor(ctx context.Context) (author, reason string) {
	by, _ := ctx.Value(memberAuthorKey{}).(record.Attribution)
	return by.Author, by.Reason
}

// DescribeMembers formats the table of members in an event of the history.
func DescribeMembers(value []byte) string {
	var t memberTable
	if json.Unmarshal(value, &t) != nil {
		return string(value)
	}
	var nodes []string
	for _, id := range slices.Sorted(maps.Keys(t.Nodes)) {
		member := t.Nodes[id]
		if member.Vote != "" {
			id += " vote=" + member.Vote
		}
		if member.Replaces != "" {
			id += " replaces=" + member.Replaces
		}
		nodes = append(nodes, id)
	}
	text := strings.Join(nodes, ", ")
	if t.Cleanup != 0 {
		text += fmt.Sprintf("; cleanup after %v", t.Cleanup)
	}
	if t.Recovered != nil {
		text += fmt.Sprintf("; recovered at index %d", t.Recovered.Index)
	}
	return text
}
