package signin

import (
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/tokens"
)

// registerSession adds a browser session to the session list of the cluster.
func registerSession(c *endpoint.Call, session accounts.SignedIn) {
	if c.Admin != nil {
		c.Admin.RegisterSession(session, c.R.UserAgent())
	}
}

func getSessions(c *endpoint.Call) error {
	if err := c.CatchUp(); err != nil {
		return err
	}
	out, err := c.Admin.Sessions(c.Caller)
	if err != nil {
		return endpoint.AccessError(err)
	}
	if cookie, err := c.R.Cookie(sessionCookie(c.Env, c.R).Name); err == nil {
		id := tokens.SessionID(cookie.Value)
		for i := range out {
			out[i].Current = out[i].ID == id
		}
	}
	return c.WriteJSON(http.StatusOK, out)
}

func endSession(c *endpoint.Call) error {
	ctx, cancel := c.WriteContext()
	defer cancel()
	err := c.Admin.EndSession(ctx, c.Caller, c.R.PathValue("id"))
	var missing *accounts.NoSessionError
	switch {
	case errors.As(err, &missing):
		return endpoint.NotFoundf("%v", err)
	case err != nil:
		return endpoint.AccessError(err)
	}
	return c.NoContent()
}
