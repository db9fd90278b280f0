package takeover

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/sleep"
)

// Result summarizes a completed or interrupted import.
type Result struct {
	Keys     int      `json:"keys"`
	Keytab   int      `json:"keytab_entries,omitempty"`
	Rules    int      `json:"rules"`
	Views    int      `json:"views,omitempty"`
	Zones    int      `json:"zones"`
	Records  int      `json:"records"`
	Signed   int      `json:"signed,omitempty"` // zones signed with their existing keys
	Here     int      `json:"unchanged"`        // zones that existed already
	Failures []string `json:"failures,omitempty"`
	Left     int      `json:"left,omitempty"` // zones that were not attempted

	Following int `json:"following,omitempty"` // zones that became secondaries of the old server

	Notes []string `json:"notes,omitempty"` // of the cluster about new zones, such as that a catalog leaves one out
}

const (
	// batchZones and batchSize limit the number of zones in a batch and the size of their text in
	// bytes.
	batchZones = 1024
	batchSize  = 64 << 20
	// batchChanges is the number of secondary zones per proposal.
	batchChanges = 256
	// retryPause is the interval between attempts while there is no leader.
	retryPause = 200 * time.Millisecond
)

// Run adds keys, the keytab, access rules, views and zones, in this order, so that no zone is ever
// served without its rules. After an error, the result describes the progress, and another run
// continues from there.
func (t *Importer) Run(ctx context.Context) (Result, error) {
	for i := range t.tasks {
		if t.tasks[i].exists {
			t.result.Here++
		} else {
			t.result.Left++
		}
	}

	steps := []func(context.Context) error{
		t.addKeys, t.addKeytab, t.addRules, t.addViews, t.addSecondaries, t.addPrimaries, t.completeSigning, t.follow,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return t.result, err
		}
	}
	return t.result, nil
}

func (t *Importer) fail(what string, err error) {
	t.result.Failures = append(t.result.Failures, fmt.Sprintf("%s: %v", what, err))
}

// countZone counts a new zone. note is that of its change, and may be empty.
func (t *Importer) countZone(note string) {
	t.result.Zones++
	if note != "" {
		t.result.Notes = append(t.result.Notes, note)
	}
}

// retry calls do until the cluster has a leader, for up to Patience.
func (t *Importer) retry(ctx context.Context, do func(context.Context) error) error {
	return sleep.Retry(ctx, retryPause, t.Patience, operator.LacksLeader, func() error { return do(ctx) })
}

func (t *Importer) addKeys(ctx context.Context) error {
	for _, k := range t.keys {
		if k.conflicts {
			text := "the cluster has a key of this name with a different secret, which is unchanged"
			if len(k.skippedRules) > 0 {
				text += fmt.Sprintf("; after replacing it, add its %s: %s",
					operator.Count(len(k.skippedRules), "access rule"),
					strings.Join(k.skippedRules[:min(len(k.skippedRules), maxShown)], "; "))
			}
			t.fail("key "+k.key.Name.String(), errors.New(text))
		}
		if k.exists {
			continue
		}
		err := t.retry(ctx, func(ctx context.Context) error {
			_, err := t.Node.AddKey(ctx, client.Key{Name: k.key.Name.String(), Algorithm: k.key.Algorithm, Secret: k.key.Secret})
			return err
		})
		if err != nil {
			return fmt.Errorf("key %s: %w", k.key.Name, err)
		}
		t.result.Keys++
	}
	return nil
}

func (t *Importer) addRules(ctx context.Context) error {
	for _, r := range t.rules {
		err := t.retry(ctx, func(ctx context.Context) error {
			_, err := t.Node.AddRule(ctx, r)
			return err
		})
		if err != nil {
			return fmt.Errorf("rule %s: %w", audit.RuleText(&r), err)
		}
		t.result.Rules++
	}
	return nil
}

// newChange returns a change with a random ID, which makes retries safe.
func newChange(ops ...record.Op) record.Change {
	c := record.Change{Ops: ops}
	rand.Read(c.ID[:]) //nolint:errcheck // never returns an error
	return c
}

// propose proposes ops as one change. If the cluster refuses it, refused is the reason.
func (t *Importer) propose(ctx context.Context, ops ...record.Op) (refused, err error) {
	c := newChange(ops...)
	err = t.retry(ctx, func(ctx context.Context) error {
		results, err := t.Node.Propose(ctx, []record.Change{c})
		if err == nil && results[0].Status == record.Refused {
			refused = errors.New(results[0].Reason)
		}
		return err
	})
	return refused, err
}

// proposeAll proposes changes with the Options. After an error, it returns the results so far.
func (t *Importer) proposeAll(ctx context.Context, changes []record.Change) (results []record.Result, err error) {
	err = t.retry(ctx, func(ctx context.Context) error {
		part, err := t.Options.WrapProposer(t.Node).Propose(ctx, changes[len(results):])
		results = append(results, part...)
		return err
	})
	return results, err
}

// createSecondary returns the change that creates a secondary zone.
func (t *Importer) createSecondary(task *task) (c record.Change, err error) {
	settings, err := task.settingOps()
	if err != nil {
		return c, err
	}
	ops := zoneconfig.CreateZone(record.CreateZoneOp(task.zone.Apex, 0, nil), settings)
	if task.Serial != 0 { // downstream secondaries have this serial
		ops[0].Data[0] = record.WithSerial(ops[0].Data[0], task.Serial)
		// Otherwise a transfer before signing is enabled would bring the primary's lower serial.
		ops = append(ops, secondary.OwnSerials(task.zone.Apex))
	}
	c = newChange(ops...)
	c.By = record.EscapeAuthor("file " + task.zone.At.File)
	c.Pre = zoneload.ZoneVersion{}.Still(task.zone.Apex) // the zone must not exist
	return c, nil
}

// addSecondaries creates the secondary zones.
func (t *Importer) addSecondaries(ctx context.Context) error {
	var changes []record.Change
	var created []*task
	flush := func() error {
		results, err := t.proposeAll(ctx, changes)
		for i, res := range results {
			t.result.Left--
			if res.Status == record.Refused {
				t.fail("zone "+changes[i].Pre[0].Owner.String(), errors.New(res.Reason))
				continue
			}
			t.countZone(res.Reason)
			if err == nil {
				err = t.sign(ctx, created[i])
			}
		}

		changes = changes[:0]
		created = created[:0]
		t.progress()
		return err
	}

	for i := range t.tasks {
		task := &t.tasks[i]
		if task.exists || !task.zone.Secondary() {
			continue
		}

		c, err := t.createSecondary(task)
		if task.err != nil {
			err = task.err
		}
		if err != nil {
			t.result.Left--
			t.fail("zone "+task.zone.Apex.String(), err)
			continue
		}

		created = append(created, task)
		changes = append(changes, c)
		if len(changes) == batchChanges {
			if err := flush(); err != nil {
				return err
			}
		}
	}

	if len(changes) == 0 {
		return nil
	}
	return flush()
}

func (t *Importer) progress() {
	if t.Progress != nil {
		t.Progress(t.result.Zones, t.result.Zones+t.result.Left)
	}
}

// addPrimaries loads the primary zones in batches.
func (t *Importer) addPrimaries(ctx context.Context) error {
	var batch []*task
	size := 0
	flush := func() error {
		var created []*task
		err := t.loadIntoCluster(ctx, batch, func(task *task, l zoneload.Loaded) {
			t.result.Left--
			if l.Err != nil {
				t.fail("zone "+task.zone.Apex.String(), l.Err)
				return
			}
			t.countZone(l.Note)
			t.result.Records += l.Records
			task.isLoaded = true
			task.loadedRecords = l.Records
			task.loadedSerial = l.Serial
			created = append(created, task)
		})

		for _, task := range created {
			if err == nil {
				err = t.addAnnotations(ctx, task.zone.Apex, task.zone.Notes[countFitting(task.zone.Notes):])
			}
			if err == nil {
				err = t.sign(ctx, task)
			}
		}

		batch = batch[:0]
		size = 0
		t.progress()
		return err
	}

	for i := range t.tasks {
		task := &t.tasks[i]
		switch {
		case task.exists || task.zone.Secondary():
			continue
		case task.err != nil:
			t.result.Left--
			t.fail("zone "+task.zone.Apex.String(), task.err)
			continue
		}

		batch = append(batch, task)
		if task.fromText || task.zone.Unsigned || task.dropsSignatures {
			size += task.Records * recordSize
		}
		if len(batch) == batchZones || size > batchSize {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return flush()
}

// maxAnnotationsSize is the maximum size in bytes of comments and disabled records in one change.
// It leaves room for other operations within record.MaxChange.
const maxAnnotationsSize = record.MaxChange / 2

// countFitting returns the number of leading ops that fit into one change.
func countFitting(ops []record.Op) int {
	size := 0
	for i := range ops {
		size += 32 + 2*record.MaxName
		for _, d := range ops[i].Data {
			size += 2 + len(d)
		}
		if size > maxAnnotationsSize {
			return i
		}
	}
	return len(ops)
}

// addAnnotations adds the comments and disabled records that did not fit into the zone's first
// change.
func (t *Importer) addAnnotations(ctx context.Context, apex record.Name, ops []record.Op) error {
	for len(ops) > 0 {
		n := countFitting(ops)
		refused, err := t.propose(ctx, ops[:n]...)
		if refused != nil {
			t.fail("comments and disabled records of zone "+apex.String(), refused)
		}
		if err != nil {
			return fmt.Errorf("comments and disabled records of zone %s: %w", apex, err)
		}
		ops = ops[n:]
	}
	return nil
}

// recordSize is the estimated size of a record as text, in bytes.
const recordSize = 64
