package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Logs reports whether a node logs a text. It waits, because a line may be written after the
// response to the request that caused it.
func Logs(n *eidertest.Node, text string) bool {
	return eidertest.Until(text, func() bool { return strings.Contains(n.Log(), text) }) == nil
}

func Tail(s string, n int) string { return s[max(0, len(s)-n):] }

// WaitLog waits until a node's log contains text.
func WaitLog(t *testing.T, n *eidertest.Node, text string) {
	t.Helper()
	testenv.Until(t, fmt.Sprintf("node %s logs %q", n.ID, text), func() bool { return strings.Contains(n.Log(), text) })
}
