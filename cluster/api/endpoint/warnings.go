package endpoint

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin/timeline"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// callContext returns the context of a Call. Only administrators get warnings, since these name
// access rules and other zones.
func callContext(req *http.Request, caller operator.Caller) context.Context {
	ctx := operator.WithCaller(req.Context(), caller)
	if req.Method == http.MethodGet {
		return ctx
	}

	ctx = withConsentOf(ctx, req)
	if isEiderAPI(req) && caller.Role == callers.Admin {
		return operator.WithWarnings(ctx)
	}
	return ctx
}

// changesAudience reports whether a change through the PowerDNS API may alter who gets or changes a
// zone. That API collects no warnings for other changes.
func (c *Call) changesAudience(ops []record.Op) bool {
	return !isEiderAPI(c.R) && c.Caller.Role == callers.Admin && slices.ContainsFunc(ops, func(op record.Op) bool {
		isAboutSecondaries := op.IsZoneSetting(record.ZoneMember) || op.IsZoneSetting(record.ZoneNotify)
		isRule := op.Kind == record.OpSetting && record.IsRuleSetting(op.Type)
		isAboutZone := op.Kind == record.OpZoneCreate || op.Kind == record.OpZoneDelete
		return isAboutSecondaries || isRule || isAboutZone
	})
}

// audienceCodes are the codes of the warnings that these changes return. Clients of the PowerDNS API
// complete a zone in further requests, so the steps that remain for it would be noise.
var audienceCodes = []string{
	"existing_rules", "rules_dropped", "leaves_secondaries", "not_transferred", "secondary_incomplete", "other",
	string(operator.Exposure), string(operator.Secondary), string(operator.Memory),
}

// writeAudienceWarnings is WriteWarnings for such a change.
func (c *Call) writeAudienceWarnings() {
	selected := operator.WithWarnings(c.R.Context())
	for _, w := range c.Warnings() {
		if slices.Contains(audienceCodes, w.Code) {
			operator.Topic{Code: w.Code, Zone: w.Zone}.Warn(selected, w.Text)
		}
	}

	c.R = c.R.WithContext(selected)
	if len(c.Warnings()) > 0 {
		c.WriteWarnings()
	}
}

// WarnCaller adds a warning about the request itself. Callers of all roles get it.
func (c *Call) WarnCaller(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	isRepeated := slices.Contains(c.ownWarnings, text) // a change may be built several times
	if !isRepeated && len(c.ownWarnings) < zonefile.MaxFindings {
		c.ownWarnings = append(c.ownWarnings, text)
	}
}

// Warnings returns the warnings and hints about the changes so far.
func (c *Call) Warnings() (list []dryrun.Warning) {
	for _, text := range c.ownWarnings {
		list = append(list, dryrun.NewWarning("other", dryrun.Subject{}, text))
	}

	all := operator.WarningsOf(c.R.Context())
	for _, text := range slices.Concat(all.Texts()) {
		topic := all.TopicOf(text)
		list = append(list, dryrun.NewWarning(topic.Code, dryrun.Subject{Zone: topic.Zone}, text))
	}
	return list
}

// maxJoinedWarnings is the number of warnings that WriteWarnings repeats in Eider-Warning.
const maxJoinedWarnings = 3

// WriteWarnings adds the warnings to the header of a response that is not a ChangeResult.
func (c *Call) WriteWarnings() {
	operator.WarningsOf(c.R.Context()).WriteHeader(c.W.Header())
	list := c.Warnings()
	for _, w := range slices.Backward(list[:min(len(list), maxJoinedWarnings)]) {
		c.SetWarning(w.Text)
	}
}

// WithSandbox adds the parameter dry_run to a route whose handler uses a sandbox, as Call.PreviewInSandbox does.
func (r *Route) WithSandbox() *Route {
	r.Query = append(r.Query, DryRunParameter)
	r.Preview = ChangeResult{}
	r.Sandboxed = true
	return r
}

// PreviewInSandbox runs action on a private copy of the state, and responds with its events and warnings.
func (c *Call) PreviewInSandbox(action func(*Call) error) error {
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()

	server, err := c.Admin.InSandbox(view, c.Caller)
	if err != nil {
		return ChangeError(err)
	}
	inside := *c
	inside.Env = NewEnv(&Options{Admin: server, Version: c.Version, External: c.External, PlanHTTPS: c.PlanHTTPS})
	if err := action(&inside); err != nil {
		return err
	}

	after, err := server.LocalView()
	if err != nil {
		return err
	}

	out := c.PreviewResult(view, record.Result{Status: record.OK}, []history.ChangeEntry{})
	out.Warnings = c.Warnings()
	out.Overrides = overridesOf(operator.HarmsOf(c.R.Context()).Accepted())
	out.Events = timeline.Previewed(after, view.Index(), c.Caller.Role)
	return c.WriteJSON(http.StatusOK, out)
}

// WarnOwnedRecords adds a warning if a key, token or user that was removed still owns records.
// It is for the PowerDNS API, which does not collect the warnings of the write path.
func (c *Call) WarnOwnedRecords(removed access.Client) {
	view, err := c.Admin.LocalView()
	if err != nil {
		return
	}
	defer view.Close()
	id := removed.OwnerID()
	if records := operator.CountOwned(view, id); records > 0 {
		c.SetWarning(fmt.Sprintf("%s still owns %s; to release them: %s",
			id, phrase.Count(records, "record"), suggest.Command("eider owner release --from=%v", id)))
	}
}
