package zones_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

func TestTerminalAsksOnceForConsent(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "acl", "add", "--zone", "*", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	const question = "--force=exposure? [y]es or [n]o?"

	for _, tt := range []struct {
		rule, zone, option, answer string // without an answer, no question is expected
		isChanged                  bool
	}{
		{rule: "no changes nothing", zone: "a.test", option: "--yes=false", answer: "n\n"},
		{rule: "yes repeats the command", zone: "b.test", option: "--yes=false", answer: "y\n", isChanged: true},
		{rule: "--yes accepts nothing", zone: "c.test", option: "--yes"},
		{rule: "a dry run does not ask", zone: "d.test", option: "--dry-run"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			RunLines(t, c, "zone create "+tt.zone, "acl add --zone "+tt.zone+" --prefix 10.0.0.0/8 --allow query")
			typist := NewTypist(t, "dumb", timelimit.Command(c.Bin),
				"zone", "set", SocketOption(c.Nodes[0]), tt.option, tt.zone, "notify=127.0.0.1@9")
			require.NoError(t, typist.Cmd.Start())

			typist.Press("", "the private records of "+tt.zone)
			if tt.answer != "" {
				typist.Press("", question)
				typist.Press(tt.answer)
			}

			if tt.isChanged {
				typist.WantExit(0)
			} else {
				typist.WantExit(1)
			}
			assert.Equal(t, tt.isChanged, strings.Contains(Run(t, c, "zone", "show", tt.zone), "127.0.0.1@9"))
		})
	}
}
