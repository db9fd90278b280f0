package powerdns

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/httpclient"
)

// This file reads a server through the PowerDNS HTTP API. The server may also be an Eider node, which
// offers the same API. Such a node differs in its settings, and in where it lists variants: the
// versions of a zone for a view, with names such as example.org..office (see views.go).

const (
	// apiTimeout is the timeout of one API request.
	apiTimeout = time.Minute
	// maxResponse is the maximum size of a response in bytes, enough for ten million records.
	maxResponse = 1 << 30
)

// IsURL reports whether s is an HTTP or HTTPS URL.
func IsURL(s string) bool { return strings.HasPrefix(s, "http://") || strings.HasPrefix(s, "https://") }

// apiClient is a client of the PowerDNS HTTP API.
type apiClient struct {
	base, key string
	http      *http.Client
}

// errBadResponse marks an error status or an invalid body, as opposed to a connection failure.
var errBadResponse = errors.New("invalid API response")

// get requests a path and decodes the JSON response into out.
func (a *apiClient) get(ctx context.Context, path string, out any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, a.base+path, nil)
	if err != nil {
		return err
	}
	req.Header.Set("X-API-Key", a.key)

	resp, err := a.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	switch {
	case resp.StatusCode == http.StatusUnauthorized:
		return fmt.Errorf("%s: the API key was rejected; put the `api-key` of pdns.conf into a file and pass it with --api-key-file",
			a.base)
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%w for %s: %s", errBadResponse, path, resp.Status)
	}

	if err := json.NewDecoder(resp.Body).Decode(out); err != nil {
		return fmt.Errorf("%w for %s: %w", errBadResponse, path, err)
	}
	return nil
}

// The parts of API responses that the reader uses.
type (
	apiSetting struct{ Name, Value string }
	apiKey     struct{ ID, Name, Algorithm, Key string }
	apiMeta    struct {
		Kind     string
		Metadata []string
	}
	apiSigningKey struct {
		ID         int
		Active     bool
		Published  *bool // nil before PowerDNS 4.3
		Flags      uint16
		PrivateKey string
	}
	apiZone struct {
		Name, Kind, URL  string
		Account, Catalog string
		Masters          []string
		DNSSEC           bool
		Presigned        bool
		SOAEditAPI       string `json:"soa_edit_api"`
		RRsets           []struct {
			Name, Type string
			TTL        uint32
			Records    []struct {
				Content  string
				Disabled bool
			}
			Comments []struct {
				Content, Account string
				ModifiedAt       uint64 `json:"modified_at"`
			}
		}
	}
)

// readAPI reads settings, TSIG keys, zones and views from the API at the URL at, whose path is ignored,
// and adds them to the plan. key is the API key.
func (r *reader) readAPI(ctx context.Context, at, key string) error {
	u, err := url.Parse(at)
	if err != nil || u.Host == "" {
		return fmt.Errorf("invalid API URL %q; for example http://127.0.0.1:8081", at)
	}

	client := httpclient.New(httpclient.Options{Timeout: apiTimeout, MaxResponse: maxResponse})
	client.CheckRedirect = func(*http.Request, []*http.Request) error {
		return errors.New("redirect refused: it would disclose the API key")
	}
	a := &apiClient{base: u.Scheme + "://" + u.Host, key: strings.TrimSpace(key), http: client}

	const server = "/api/v1/servers/localhost"
	var settings []apiSetting
	if err := a.get(ctx, server+"/config", &settings); err != nil {
		return err
	}

	// An Eider node is recognized by the dots in the names of its settings; those of PowerDNS have none.
	// Of its settings, only "views" has a meaning in PowerDNS.
	isEider := slices.ContainsFunc(settings, func(s apiSetting) bool { return strings.Contains(s.Name, ".") })
	if isEider {
		r.readQueryRules(ctx, a)
		settings = slices.DeleteFunc(settings, func(s apiSetting) bool { return s.Name != "views" })
		settings = append(settings, apiSetting{Name: "allow-axfr-ips"}) // the default would allow loopback
	}

	// A setting from pdns.conf takes precedence. The API reports a renamed setting under both names, of
	// which the one that renamedSettings maps to wins.
	for _, s := range settings {
		name := cmp.Or(renamedSettings[s.Name], s.Name)
		if existing, ok := r.settings[name]; !ok || (existing.fromAPI && name == s.Name) {
			r.settings[name] = setting{plan.Location{File: a.base}, s.Value, true}
		}
	}
	r.knowsDefaults = !isEider
	r.checkSettings(true)

	if err := r.readAPIKeys(ctx, a, server); err != nil {
		return err
	}

	var zones []apiZone
	if err := a.get(ctx, server+"/zones", &zones); err != nil {
		return err
	}
	if isEider && r.isOn("views") {
		if zones, err = a.withVariants(ctx, server, zones); err != nil {
			return err
		}
	}

	var all []domain
	for _, z := range zones {
		d, err := r.fetchZone(ctx, a, z.URL)
		switch {
		case errors.Is(err, errBadResponse): // continue with the other zones
			r.plan.SkipZone(plan.Location{File: a.base}, z.Name,
				"run `pdnsutil check-zone ZONE` on the old server, then import again", "%v", err)
		case err != nil:
			return err
		default:
			all = append(all, d)
		}
	}
	if err := r.spool.flush(); err != nil {
		return err
	}

	// The name of a variant contains "..". Without variants, all views see the same zones.
	if r.isOn("views") && slices.ContainsFunc(all, func(d domain) bool { return strings.Contains(d.name, "..") }) {
		return r.readViews(ctx, a, server, all)
	}
	for i := range all {
		if err := r.addZone(&all[i], nil); err != nil {
			return err
		}
	}
	return nil
}

// readQueryRules reads the restrictions of queries from an Eider node, whose PowerDNS API omits them.
func (r *reader) readQueryRules(ctx context.Context, a *apiClient) {
	const instead = "`eider backup` there, and `eider restore` here"
	at := plan.Location{File: a.base}
	r.plan.NotImported(at, instead, "the settings of Eider that PowerDNS lacks, such as `query_acl`, and its access rules for updates")

	var rules []access.Rule
	if err := a.get(ctx, "/eider/v1/rules", &rules); err != nil {
		r.closed |= r.plan.CloseZones(at, access.Query, instead, "cannot read the access rules: %v", err)
		return
	}

	r.queryRules = make(map[record.Name][]access.Rule)
	for _, rule := range rules {
		if rule.Allow&access.Query == 0 {
			continue
		}

		for _, apex := range rule.Apexes() {
			r.queryRules[apex.Lower()] = append(r.queryRules[apex.Lower()], rule.QueryPart())
		}
	}
}

// readAPIKeys adds the TSIG keys to the plan. Each takes a request, since the list omits secrets.
func (r *reader) readAPIKeys(ctx context.Context, a *apiClient, server string) error {
	var keys []apiKey
	if err := a.get(ctx, server+"/tsigkeys", &keys); err != nil {
		return err
	}

	for _, k := range keys {
		if err := a.get(ctx, server+"/tsigkeys/"+url.PathEscape(k.ID), &k); err != nil {
			return err
		}
		r.plan.AddKey(plan.Location{File: a.base}, k.Name, k.Algorithm, k.Key)
	}
	return nil
}

// fetchZone reads a zone with its records, metadata and keys. path is the "url" of the zone in the
// API. The converted records are appended to r.spool, and remarks about them are added to the plan.
func (r *reader) fetchZone(ctx context.Context, a *apiClient, path string) (d domain, err error) {
	if !strings.HasPrefix(path, "/") {
		path = "/" + path
	}

	var z apiZone
	if err := a.get(ctx, path, &z); err != nil {
		return d, err
	}
	var metas []apiMeta
	if err := a.get(ctx, path+"/metadata", &metas); err != nil {
		return d, err
	}

	d = domain{at: plan.Location{File: a.base + path}, name: z.Name, kind: strings.ToUpper(z.Kind), masters: z.Masters, meta: metadata{}}
	d.account = z.Account
	d.catalog = z.Catalog
	for _, m := range metas {
		d.meta[strings.ToUpper(m.Kind)] = m.Metadata
	}
	if z.SOAEditAPI != "" { // the API omits it from the metadata
		d.meta["SOA-EDIT-API"] = []string{z.SOAEditAPI}
	}
	if z.Presigned {
		d.meta["PRESIGNED"] = []string{"1"}
	}

	if z.DNSSEC {
		if d.keys, err = fetchSigningKeys(ctx, a, path+"/cryptokeys"); err != nil {
			return d, err
		}
	}
	d.soaEdit = r.soaEdit(&d)

	start := r.spool.size
	r.beginZone()
	for _, set := range z.RRsets {
		for _, rr := range set.Records {
			r.addRecord(&d, row{set.Name, set.Type, rr.Content, set.TTL, rr.Disabled})
		}
		for _, c := range set.Comments {
			raw := d.annotationsFor(set.Name, set.Type)
			raw.comments = append(raw.comments, record.Comment{Time: c.ModifiedAt, Account: c.Account, Text: c.Content})
		}
	}

	r.endZone(&d)
	if len(z.RRsets) > 0 {
		d.text = r.spool.from(start)
	}
	return d, nil
}

// fetchSigningKeys returns the keys of a zone. Each private key needs its own request.
func fetchSigningKeys(ctx context.Context, a *apiClient, path string) (keys []signingKey, err error) {
	var list []apiSigningKey
	if err := a.get(ctx, path, &list); err != nil {
		return nil, err
	}
	for _, k := range list {
		if err := a.get(ctx, fmt.Sprintf("%s/%d", path, k.ID), &k); err != nil {
			return nil, err
		}

		// signingKey follows the database, which stores booleans as 0 and 1.
		row := signingKey{Flags: k.Flags, Content: k.PrivateKey}
		if k.Active {
			row.Active = 1
		}
		if k.Published != nil && !*k.Published {
			row.Published = new(int) // points to 0: not published; nil counts as published
		}
		keys = append(keys, row)
	}
	return keys, nil
}
