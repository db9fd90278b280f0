package nodecmd

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// apiTimeout is the default time limit for a response; some requests wait for secondaries.
const apiTimeout = 30 * time.Second

func API() *cli.Command {
	return command.Local(command.Changes, "api", "send an HTTP request to a node, or list the API routes", "[METHOD] PATH [BODY] | [WORD]",
		command.Help("It prints the body of the response. Use - as BODY to read it from standard input. "+
			"The default METHOD is GET, or POST with a BODY.\n"+
			"The default of --timeout grows by the time that the parameters seconds, timeout or within request.\n"+
			"Without a PATH it lists all routes; with a WORD the matching routes, their parameters and the required role.",
			"eider api",
			"eider api rollback",
			"eider api '/eider/v1/zones/example.com/rrsets?type=MX'",
			"eider api PATCH /eider/v1/zones/example.com/settings '{\"serial\":\"unixtime\"}'",
			"eider api POST '/eider/v1/zones/example.com/import?dry_run=1' - < example.com.zone"),
		option.ConnectionFlags(option.TimeoutFlag(apiTimeout),
			option.BoolFlag("json", "list the routes as JSON; responses are always printed as they are")),
		callAPI)
}

// apiRequest is the HTTP request that the command line describes.
type apiRequest struct {
	method, path string
	body         []byte
}

func callAPI(c *cli.Context) error {
	words := c.Args().Slice()
	if len(words) < 2 && (len(words) == 0 || !strings.HasPrefix(words[0], "/")) {
		return listRoutes(c, strings.Join(words, ""))
	}

	req, err := parseAPIRequest(c, words)
	if err != nil {
		return err
	}
	if !c.IsSet("timeout") {
		if err := c.Set("timeout", (apiTimeout + requestedDuration(req.path)).String()); err != nil {
			return err
		}
	}

	return dial.WithNode(c, func(ctx context.Context, node *client.Client) error {
		resp, err := node.Request(ctx, req.method, req.path, req.body)
		if err != nil {
			return err
		}
		defer resp.Body.Close()

		out := &lastByteWriter{w: output.Unescaped(c.App.Writer)}
		if _, err := io.Copy(out, resp.Body); err != nil {
			return fmt.Errorf("connection lost while reading the response: %w", err)
		}
		if out.last != '\n' && resp.Header.Get("Content-Type") == "application/json" {
			output.Line(c, "")
		}
		return nil
	})
}

// defaultProfileTime is the duration of a CPU profile without the parameter seconds.
const defaultProfileTime = 30 * time.Second

// requestedDuration returns the time for which the parameters of a path make the node record or wait.
func requestedDuration(path string) (longest time.Duration) {
	u, err := url.Parse(path)
	if err != nil {
		return 0
	}
	query := u.Query()
	if u.Path == admin.ProfilePath+"profile" {
		longest = defaultProfileTime
	}
	for _, text := range []string{query.Get("seconds") + "s", query.Get("timeout"), query.Get("within")} {
		if d, err := time.ParseDuration(text); err == nil {
			longest = max(longest, d)
		}
	}
	return longest
}

// lastByteWriter remembers the last byte written.
type lastByteWriter struct {
	w    io.Writer
	last byte
}

func (l *lastByteWriter) Write(p []byte) (int, error) {
	if len(p) > 0 {
		l.last = p[len(p)-1]
	}
	return l.w.Write(p)
}

func parseAPIRequest(c *cli.Context, words []string) (req apiRequest, err error) {
	if !strings.HasPrefix(words[0], "/") {
		req.method = strings.ToUpper(words[0])
		words = words[1:]
	}
	req.path = words[0]
	if !strings.HasPrefix(req.path, "/") {
		return req, cmdline.Errorf(c, "invalid path %q; `eider api` lists the routes", req.path)
	}
	if len(words) > 2 {
		return req, cmdline.Errorf(c, "unexpected argument %q after METHOD PATH BODY", words[2])
	}
	if len(words) == 2 {
		req.body = []byte(words[1])
		if words[1] == "-" {
			if req.body, err = io.ReadAll(c.App.Reader); err != nil {
				return req, err
			}
		}
	}
	switch {
	case req.method != "":
	case len(words) == 2:
		req.method = http.MethodPost
	default:
		req.method = http.MethodGet
	}
	return req, nil
}

// listRoutes lists the routes whose path or summary contains word.
func listRoutes(c *cli.Context, word string) error {
	rows := api.Routes()
	if word != "" {
		word = strings.ToLower(word)
		rows = slices.DeleteFunc(
			rows,
			func(r *route.Route) bool { return !strings.Contains(strings.ToLower(r.Pattern()+" "+r.Summary), word) },
		)
		if len(rows) == 0 {
			return fmt.Errorf("no API route matches %q; `eider api` lists all routes", word)
		}
	}

	slices.SortStableFunc(rows, func(a, b *route.Route) int { return strings.Compare(a.Path, b.Path) })
	if c.Bool("json") {
		return output.JSON(c, describeRoutes(rows))
	}

	w := output.Columns(c.App.Writer)
	for _, r := range rows {
		fmt.Fprintf(w, "%s\t%s\t%s\n", r.Method, r.Path, r.Summary)
		if word == "" {
			continue
		}

		for _, p := range r.Query {
			fmt.Fprintf(w, "\t  ?%s=\t%s\n", p[0], p[1])
		}
		if most := r.BodyLimit(0); most > 0 {
			fmt.Fprintf(w, "\t  BODY\tat most %d bytes\n", most)
		}
		if r.Role != route.NoAuth && r.Role != callers.Read {
			fmt.Fprintf(w, "\t  role\t%s\n", r.Role)
		}
	}
	return w.Flush()
}

// routeSummary is an item of `eider api --json`.
type routeSummary struct {
	Method     string            `json:"method"`
	Path       string            `json:"path"`
	Summary    string            `json:"summary"`
	Role       string            `json:"role,omitempty"`
	Parameters map[string]string `json:"parameters"`         // descriptions by name
	MaxBody    int64             `json:"max_body,omitempty"` // bytes
}

func describeRoutes(routes []*route.Route) (list []routeSummary) {
	for _, r := range routes {
		s := routeSummary{Method: r.Method, Path: r.Path, Summary: r.Summary, Parameters: map[string]string{}, MaxBody: r.BodyLimit(0)}
		if r.Role != route.NoAuth {
			s.Role = string(r.Role)
		}
		for _, p := range r.Query {
			s.Parameters[p[0]] = p[1]
		}
		list = append(list, s)
	}
	return list
}
