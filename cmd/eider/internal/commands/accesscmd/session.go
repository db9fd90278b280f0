package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

func openSessions(node *client.Client, ctx context.Context) ([]accounts.BrowserSession, error) { //nolint:revive // as a method of Client
	return client.RouteSessions.Call(ctx, node, nil, client.NoBody{})
}

func sessionLine(s *accounts.BrowserSession) string {
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s",
		s.ID, s.Who, s.SignedInAt.Format(time.RFC3339), s.Until.Format(time.RFC3339), s.From, s.Browser)
}

// sessionSelection selects the sessions to end: by ID, or all sessions of a user.
type sessionSelection struct {
	ids  []string
	user string
}

func parseSessionSelection(c *cli.Context) (e sessionSelection, err error) {
	e.ids = c.Args().Slice()
	e.user = c.String("user")
	if (len(e.ids) == 0) == (e.user == "") {
		return e, cmdline.Errorf(c, "name the sessions to end by their IDs, or a user with --user; `eider session list` shows both")
	}
	return e, nil
}

// belongsTo reports whether a session belongs to a user: "alice" is short for "person alice".
func belongsTo(s *accounts.BrowserSession, user string) bool {
	kind, name := operator.ParseAuthor(s.Who)
	return s.Who == user || (kind == operator.UserCaller && name == user)
}

func endSessions(ctx context.Context, c *cli.Context, node *client.Client, selection sessionSelection) error {
	if selection.user != "" {
		open, err := openSessions(node, ctx)
		if err != nil {
			return err
		}

		open = slices.DeleteFunc(open, func(s accounts.BrowserSession) bool { return !belongsTo(&s, selection.user) })
		for i := range open {
			selection.ids = append(selection.ids, open[i].ID)
		}
		if len(selection.ids) == 0 {
			return fmt.Errorf("%s has no open session; `eider session list` shows all open sessions", selection.user)
		}
	}

	var failed []error
	for _, id := range selection.ids {
		if _, err := client.RouteEndSession.Call(ctx, node, url.Values{"id": {id}}, client.NoBody{}); err != nil {
			failed = append(failed, err)
			continue
		}
		if !c.Bool("json") {
			output.Line(c, "OK session=%s", id)
		}
	}
	if err := errors.Join(failed...); err != nil {
		return err
	}

	if c.Bool("json") {
		return output.JSON(c, map[string][]string{"ended": selection.ids})
	}
	return nil
}
