package clustercmd

import (
	"io"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
)

func TestAdviceAfterLeavingIsForAnotherNode(t *testing.T) {
	done := client.MemberResult{FormerServers: []monitor.FormerServer{{Node: "ns1", Zone: "example.org.", Server: "ns1.example.org."}}}
	var notices strings.Builder
	app := cli.App{Writer: io.Discard, ErrWriter: &notices, HideHelp: true, Commands: []*cli.Command{{
		Name: "leave", HideHelp: true, Flags: []cli.Flag{&cli.StringFlag{Name: "socket"}},
		Action: func(c *cli.Context) error { return printMemberChange(c, done, nil) },
	}}}
	err := app.Run([]string{"eider", "leave", "--socket", "ns1.sock"})
	got := notices.String()
	if err != nil || !strings.Contains(got, "at a remaining member") || !strings.HasSuffix(got, " NS ns1.example.org\n") {
		t.Errorf("got %q, %v", got, err)
	}
}
