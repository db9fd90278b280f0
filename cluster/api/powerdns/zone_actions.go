package powerdns

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// result is the response of PowerDNS to an action.
type result struct {
	Result string `json:"result"`
}

func putNotify(c *endpoint.Call) error {
	z, err := c.Zone()
	if err != nil {
		return err
	}
	ctx, cancel := c.WriteContext()
	defer cancel()
	if err := c.Notify(ctx, z.Apex); err != nil {
		return endpoint.ChangeError(err)
	}
	return c.WriteJSON(http.StatusOK, result{"Notification queued"})
}

func putRetrieve(c *endpoint.Call) error {
	state, z, err := c.OpenZone()
	if err != nil {
		return err
	}
	isSecondary := state.ZoneSetting(z.Apex, record.ZoneSecondary) != nil
	state.Close()
	if !isSecondary {
		return endpoint.Invalidf("%s is not a secondary zone, so it has no primaries", z.Apex)
	}
	ctx, cancel := c.WriteContext()
	defer cancel()
	if err := c.Admin.Refresh(ctx, z.Apex); err != nil {
		return endpoint.ChangeError(err)
	}
	return c.WriteJSON(http.StatusOK, result{"Added retrieval request for '" + z.Apex.String() + "'"})
}

func putRectify(c *endpoint.Call) error {
	if _, err := c.Zone(); err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, result{"Rectified"})
}

// zoneExport describes the JSON object that getExport streams.
type zoneExport struct {
	Zone string `json:"zone"`
}

// getExport responds with a zone file, either as text or in a JSON object.
func getExport(c *endpoint.Call, state store.Reader, z record.Zone) error {
	isJSON := wantsJSON(c.R)
	contentType := "text/plain"
	if isJSON {
		contentType = "application/json"
	}
	c.W.Header().Set("Content-Type", contentType)

	if err := writeExport(c, state, z, isJSON); err != nil {
		panic(http.ErrAbortHandler) // the client sees an incomplete body instead of a short zone
	}
	return nil
}

// writeExport writes the body of the response of getExport.
func writeExport(c *endpoint.Call, state store.Reader, z record.Zone, isJSON bool) error {
	out := io.Writer(c)
	suffix := ""
	if isJSON {
		if _, err := io.WriteString(out, `{"zone":"`); err != nil {
			return err
		}
		out = jsonStringWriter{out}
		suffix = `"}`
	}

	sets := state.RRsets(z.ID, "")
	if viewName := pathViewName(c); viewName != "" && !endpoint.IsPartial(state, z.Apex) {
		sets = endpoint.WithoutClosedNames(state, z.Apex, servedRRsets(endpoint.Unrestricted(state), z, viewName))
	}
	if err := zonefile.Format(out, z.Apex, sets); err != nil { // without comments, as PowerDNS does
		return err
	}

	_, err := io.WriteString(c, suffix)
	return err
}

// wantsJSON reports whether the client prefers JSON to text.
func wantsJSON(r *http.Request) bool {
	accept := strings.ToLower(strings.Join(r.Header.Values("Accept"), ","))
	jsonIndex := strings.Index(accept, "application/json")
	textIndex := strings.Index(accept, "text/")
	return jsonIndex >= 0 && (textIndex < 0 || jsonIndex < textIndex)
}

// jsonStringWriter escapes text as part of a JSON string. Zone files only contain ASCII.
type jsonStringWriter struct{ to io.Writer }

func (w jsonStringWriter) Write(b []byte) (int, error) {
	quoted, err := json.Marshal(string(b))
	if err == nil {
		_, err = w.to.Write(quoted[1 : len(quoted)-1])
	}
	return len(b), err
}
