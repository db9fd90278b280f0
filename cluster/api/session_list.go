package api

import (
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/tokens"
)

// listSession adds a browser session to the session list of the cluster.
func (c *call) listSession(session admin.SignedIn) {
	if c.s.admin != nil {
		c.s.admin.ListSession(session, c.r.UserAgent())
	}
}

func (s *Server) getSessions(c *call) error {
	view, err := c.openView() // waits until this node is up to date
	if err != nil {
		return err
	}
	view.Close()
	out, err := c.s.admin.Sessions(c.caller)
	if err != nil {
		return accessError(err)
	}
	if cookie, err := c.r.Cookie(s.sessionCookie(c.r).Name); err == nil {
		id := tokens.SessionID(cookie.Value)
		for i := range out {
			out[i].Current = out[i].ID == id
		}
	}
	return c.writeJSON(http.StatusOK, out)
}

func (s *Server) endSession(c *call) error {
	ctx, cancel := c.writeContext()
	defer cancel()
	err := c.s.admin.EndSession(ctx, c.caller, c.r.PathValue("id"))
	var missing *admin.NoSessionError
	switch {
	case errors.As(err, &missing):
		return httpErrorf(http.StatusNotFound, "Not Found: %v", err)
	case err != nil:
		return accessError(err)
	}
	return c.noContent()
}
