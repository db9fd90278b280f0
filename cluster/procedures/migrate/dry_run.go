package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// dryRun is a state without zones. Each import first runs in a preview of it, with the same code as in the
// cluster, to determine its results before the cluster changes. It is safe for concurrent use.
type dryRun struct{ empty *store.View }

// newDryRun returns a state with the feature level of the cluster and the views of the plan.
func (im *Importer) newDryRun(ctx context.Context) (r *dryRun, err error) {
	state := apply.NewEmptyPreviewAt(im.level)
	if err := defineViews(ctx, state, im.Plan.Views); err != nil { // records of a view require the view
		return nil, err
	}
	return &dryRun{empty: store.ViewOfPreview(state)}, nil
}

func defineViews(ctx context.Context, state *store.Preview, views []record.ClientView) error {
	if len(views) == 0 {
		return nil
	}

	var change record.Change
	for i, v := range views {
		value, err := json.Marshal(v)
		if err != nil {
			return err
		}
		change.Ops = append(change.Ops, record.SetSettingOp(record.SettingView+record.Setting(i), value))
	}

	_, err := state.Propose(ctx, []record.Change{change})
	return err
}

// preview returns a copy of the state before the import. The copy is not safe for concurrent use.
func (r *dryRun) preview() (*store.Preview, error) { return r.empty.Preview(time.Now().UnixNano()) }

// maxDryRunRecords is the maximum size of a zone in the dry run, which needs about 150 bytes of
// memory per record. Larger zones are only parsed.
const maxDryRunRecords = 2_000_000

// tryImport imports zones into the dry run and stores the result in each task. It skips records
// that the state machine refuses.
func (im *Importer) tryImport(ctx context.Context, r *dryRun, tasks []*task) error {
	cluster, err := r.preview()
	if err != nil {
		return err
	}

	var primaries, secondaries []*task
	for _, task := range tasks {
		switch {
		case task.err != nil && task.zone.Secondary():
		case task.zone.Secondary():
			secondaries = append(secondaries, task)
		case task.err != nil:
			im.skipInvalid(ctx, r, task)
		case task.Records > maxDryRunRecords:
			src, err := task.source(ctx, im.Lenient)
			if err == nil {
				err = zoneload.ReadSource(src, im.Lenient)
			}
			task.err = err
		default:
			primaries = append(primaries, task)
		}
	}

	err = im.load(ctx, cluster, primaries, func(task *task, l zoneload.Loaded) {
		task.Records = l.Records
		task.err = l.Err
		if l.Err != nil {
			task.err = findError(l, im.Lenient)
			im.skipInvalid(ctx, r, task)
		}
	})
	if err != nil {
		return err
	}
	return im.trySecondaries(ctx, cluster, secondaries)
}

// trySecondaries creates secondary zones in the dry run, and stores each refusal in its task. It
// overwrites the slice secondaries.
func (im *Importer) trySecondaries(ctx context.Context, cluster operator.Proposer, secondaries []*task) error {
	changes := make([]record.Change, 0, len(secondaries))
	proposed := secondaries[:0]
	for _, task := range secondaries {
		change, err := im.createSecondary(task)
		task.err = err
		if err == nil {
			changes = append(changes, change)
			proposed = append(proposed, task)
		}
	}

	results, err := cluster.Propose(ctx, changes)
	for i, res := range results {
		if res.Status == record.Refused {
			proposed[i].err = errors.New(res.Reason)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot check secondary zones: %w", err)
	}
	return nil
}

// checkGuards previews the new zones in the cluster, since the dry run lacks its guards. If that fails, Run reports the refusals.
func (im *Importer) checkGuards(ctx context.Context, hasZones bool) {
	var created []*task
	for i := range im.tasks {
		if task := &im.tasks[i]; hasZones && !task.exists && task.err == nil {
			created = append(created, task)
		}
	}
	for tasks := range slices.Chunk(created, batchChanges) {
		changes := make([]record.Change, len(tasks))
		for i, task := range tasks {
			changes[i].Ops = secondary.Create(task.zone.Apex, nil)[:1] // an empty zone
			im.Options.AddTo(&changes[i])
		}
		results, _ := im.Node.PreviewChanges(ctx, changes)
		for i, res := range results {
			if res.Status == record.Refused && res.Cause == record.CauseGuard {
				tasks[i].err = errors.New(res.Reason)
				im.Guarded++
			}
		}
	}
}

// checkNameServers adds a remark for new zones whose name servers are not nodes. The node decides that in a
// dry run of its own import, for one of all zones with the same name servers.
func (im *Importer) checkNameServers(ctx context.Context) {
	groups := make(map[string][]*task)
	for i := range im.tasks {
		if task := &im.tasks[i]; im.Node != nil && task.err == nil && len(task.servers) > 0 {
			key := fmt.Sprint(slices.Sorted(slices.Values(task.servers)))
			groups[key] = append(groups[key], task)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // the node may have to resolve names
	defer cancel()

	count := 0
	example := ""
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		withGlue := slices.MaxFunc(groups[key], func(a, b *task) int { return len(a.serverText) - len(b.serverText) })
		path := "/eider/v1/zones/" + url.PathEscape(withGlue.zone.Apex.String()) + "/import?dry_run=1"
		file := append([]byte("@ 1 SOA . . 1 1 1 1 1\n"), withGlue.serverText...)
		var result struct{ Warnings []struct{ Code, Text string } }
		if resp, err := im.Node.Request(ctx, http.MethodPost, path, file); err == nil {
			_ = json.NewDecoder(resp.Body).Decode(&result) // the remark is only a notice
			resp.Body.Close()
		}

		for _, w := range result.Warnings {
			if w.Code == "name_servers_elsewhere" {
				count += len(groups[key])
				example = w.Text
			}
		}
	}

	if count > 0 {
		im.Plan.Difference(plan.Location{File: "name_servers_elsewhere"}, "",
			"%s; this applies to %s", example, phrase.Count(count, "zone"))
	}
}

// maxSearched is the maximum number of records in a zone that findError reads into memory.
const maxSearched = 100_000

// findError returns the reason why a zone is refused, with file and line if known.
func findError(l zoneload.Loaded, lenient bool) error {
	if l.Records > maxSearched {
		return l.Err
	}
	report, err := zoneload.CheckFile(l.Source, lenient)
	if err != nil {
		return l.Err
	}
	bad := slices.DeleteFunc(report.Findings, func(f zonefile.Finding) bool { return !f.Fatal || f.Loads })
	if len(bad) == 0 {
		return l.Err
	}
	text := strings.Replace(bad[0].String(), "error: ", "", 1)
	if more := len(bad) - 1; more > 0 {
		text += fmt.Sprintf(" (and %s; see `eider zone check`)", phrase.Count(more, "more error"))
	}
	return errors.New(text)
}
