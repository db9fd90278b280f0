package zones_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestRecordCommandsSayMoreOnATerminal(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	typeCommand := func(t *testing.T, line string) string {
		return onTerminal(t, c.Dir, "", append(strings.Fields(line), "--socket="+c.Nodes[0].Socket)...)
	}
	require.Contains(t, typeCommand(t, "zone create a.test"), "OK")
	require.Contains(t, typeCommand(t, "record add www.a.test 60 A 192.0.2.1 192.0.2.2"), "OK")

	t.Run("set shows what it has removed", func(t *testing.T) {
		screen := typeCommand(t, "record set www.a.test 30 A 192.0.2.2")

		assert.Contains(t, screen, "removed: www.a.test. 60 IN A 192.0.2.1")
		assert.NotContains(t, screen, "192.0.2.2")
	})

	t.Run("list of an apex mentions --zone", func(t *testing.T) {
		screen := onTerminal(t, c.Dir, "", "record", "list", "a.test", "--socket="+c.Nodes[0].Socket)

		assert.Contains(t, screen, "--zone a.test.")
	})
}
