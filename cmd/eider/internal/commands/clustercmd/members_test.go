package clustercmd

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
)

func TestAdviceAfterLeavingIsForAnotherNode(t *testing.T) {
	done := client.MemberResult{FormerServers: []monitor.FormerServer{{Node: "ns1", Zone: "example.org.", Server: "ns1.example.org."}}}
	var notices strings.Builder
	app := cli.App{Writer: io.Discard, ErrWriter: &notices, HideHelp: true, Commands: []*cli.Command{{
		Name:     "leave",
		HideHelp: true,
		Flags:    []cli.Flag{&cli.StringFlag{Name: "socket"}},
		Action:   func(c *cli.Context) error { return printMemberChange(c, done, nil) },
	}}}

	err := app.Run([]string{"eider", "leave", "--socket", "ns1.sock"})

	require.NoError(t, err)
	assert.Contains(t, notices.String(), "at a remaining member")
	assert.Regexp(t, ` NS ns1\.example\.org\n$`, notices.String())
}
