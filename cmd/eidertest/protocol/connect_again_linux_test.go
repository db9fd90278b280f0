package protocol_test

import (
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestRepeatedExternalDNSAsksInATerminal(t *testing.T) {
	t.Parallel()
	c := startWithExternalDNS(t)

	for answer, isSame := range map[string]bool{"yes": true, "no": false} {
		t.Run(answer, func(t *testing.T) {
			ptmx, terminal := OpenTerminal(t)
			_, err := ptmx.WriteString(answer + "\n")
			require.NoError(t, err)
			var text strings.Builder // users redirect it to a file
			cmd := exec.CommandContext(t.Context(), c.Bin, "connect", "--socket", c.Nodes[0].Socket, "external-dns", "zone.test")
			cmd.Dir = c.Dir
			cmd.Stdin = terminal
			cmd.Stdout = &text
			cmd.Stderr = terminal

			err = cmd.Run()
			terminal.Close()
			shown, _ := io.ReadAll(ptmx) // ends with EIO

			assert.Equal(t, isSame, err == nil, "%s", shown)
			assert.Equal(t, isSame, strings.Contains(text.String(), UpdateSecret))
			WantTexts(t, string(shown), "Is this the same instance?", "--credential "+externalDNSKey+"-2")
		})
	}
}
