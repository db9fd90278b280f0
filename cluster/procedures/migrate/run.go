package migrate

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// Result summarizes a completed or interrupted import.
type Result struct {
	Keys         int      `json:"keys"`
	Keytab       int      `json:"keytab_entries,omitempty"`
	Rules        int      `json:"rules"`
	Views        int      `json:"views,omitempty"`
	Zones        int      `json:"zones"`
	Records      int      `json:"records"`
	Signed       int      `json:"signed,omitempty"` // zones signed with their existing keys
	Unchanged    int      `json:"unchanged"`        // zones that existed already
	Failures     []string `json:"failures,omitempty"`
	NotAttempted int      `json:"left,omitempty"` // zones that were not attempted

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
func (im *Importer) Run(ctx context.Context) (Result, error) {
	for i := range im.tasks {
		if im.tasks[i].exists {
			im.result.Unchanged++
		} else {
			im.result.NotAttempted++
		}
	}

	steps := []func(context.Context) error{
		im.addKeys, im.addKeytab, im.addRules, im.addViews, im.addZones, im.completeSigning, im.follow, im.addDefaults,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return im.result, err
		}
	}
	return im.result, nil
}

// addZones creates the secondary and the primary zones. A private one keeps the secondaries that it has at
// the old server: it gets no other NOTIFY targets and catalogs than those of the plan.
func (im *Importer) addZones(ctx context.Context) error {
	ctx = operator.WithConsent(ctx, operator.Exposure)
	if err := im.addSecondaries(ctx); err != nil {
		return err
	}
	return im.addPrimaries(ctx)
}

func (im *Importer) fail(what string, err error) {
	im.result.Failures = append(im.result.Failures, fmt.Sprintf("%s: %v", what, err))
}

// countZone counts a new zone. note is that of its change, and may be empty.
func (im *Importer) countZone(note string) {
	im.result.Zones++
	if note != "" {
		im.result.Notes = append(im.result.Notes, note)
	}
}

// retry calls do until the cluster has a leader, for up to RetryFor.
func (im *Importer) retry(ctx context.Context, do func(context.Context) error) error {
	return sleep.Retry(ctx, retryPause, im.RetryFor, operator.LacksLeader, func() error { return do(ctx) })
}

// newChange returns a change with a random ID, which makes retries safe.
func newChange(ops ...record.Op) record.Change {
	c := record.Change{Ops: ops}
	rand.Read(c.ID[:]) //nolint:errcheck // never returns an error
	return c
}

// propose proposes ops as one change. If the cluster refuses it, refused is the reason.
func (im *Importer) propose(ctx context.Context, ops ...record.Op) (refused, err error) {
	c := newChange(ops...)
	err = im.retry(ctx, func(ctx context.Context) error {
		results, err := im.Node.Propose(ctx, []record.Change{c})
		if err == nil && results[0].Status == record.Refused {
			refused = errors.New(results[0].Reason)
		}
		return err
	})
	return refused, err
}

// proposeAll proposes changes with the Options. After an error, it returns the results so far.
func (im *Importer) proposeAll(ctx context.Context, changes []record.Change) (results []record.Result, err error) {
	err = im.retry(ctx, func(ctx context.Context) error {
		part, err := im.Options.WrapProposer(im.Node).Propose(ctx, changes[len(results):])
		results = append(results, part...)
		return err
	})
	return results, err
}

// createSecondary returns the change that creates a secondary zone.
func (im *Importer) createSecondary(task *task) (c record.Change, err error) {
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
	c.Pre = zoneload.ZoneVersion{}.Precondition(task.zone.Apex) // the zone must not exist
	return c, nil
}

// addSecondaries creates the secondary zones.
func (im *Importer) addSecondaries(ctx context.Context) error {
	var changes []record.Change
	var created []*task
	flush := func() error {
		results, err := im.proposeAll(ctx, changes)
		for i, res := range results {
			im.result.NotAttempted--
			if res.Status == record.Refused {
				im.fail("zone "+changes[i].Pre[0].Name.String(), errors.New(res.Reason))
				continue
			}
			im.countZone(res.Reason)
			if err == nil {
				err = im.sign(ctx, created[i])
			}
		}

		changes = changes[:0]
		created = created[:0]
		im.progress()
		return err
	}

	for i := range im.tasks {
		task := &im.tasks[i]
		if task.exists || !task.zone.Secondary() {
			continue
		}

		c, err := im.createSecondary(task)
		if task.err != nil {
			err = task.err
		}
		if err != nil {
			im.result.NotAttempted--
			im.fail("zone "+task.zone.Apex.String(), err)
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

func (im *Importer) progress() {
	if im.Progress != nil {
		im.Progress(im.result.Zones, im.result.Zones+im.result.NotAttempted)
	}
}

// addPrimaries loads the primary zones in batches.
func (im *Importer) addPrimaries(ctx context.Context) error {
	var batch []*task
	size := 0
	flush := func() error {
		var created []*task
		err := im.loadIntoCluster(ctx, batch, func(task *task, l zoneload.Loaded) {
			im.result.NotAttempted--
			if l.Err != nil {
				im.fail("zone "+task.zone.Apex.String(), l.Err)
				return
			}
			im.countZone(l.Note)
			im.result.Records += l.Records
			task.isLoaded = true
			task.loadedRecords = l.Records
			task.loadedSerial = l.Serial
			created = append(created, task)
		})

		for _, task := range created {
			if err == nil {
				err = im.addAnnotations(ctx, task.zone.Apex, task.zone.Annotations[CountFitting(task.zone.Annotations):])
			}
			if err == nil {
				err = im.sign(ctx, task)
			}
		}

		batch = batch[:0]
		size = 0
		im.progress()
		return err
	}

	for i := range im.tasks {
		task := &im.tasks[i]
		switch {
		case task.exists || task.zone.Secondary():
			continue
		case task.err != nil:
			im.result.NotAttempted--
			im.fail("zone "+task.zone.Apex.String(), task.err)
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

// CountFitting returns the number of leading ops that fit into one change.
func CountFitting(ops []record.Op) int {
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
func (im *Importer) addAnnotations(ctx context.Context, apex record.Name, ops []record.Op) error {
	for len(ops) > 0 {
		n := CountFitting(ops)
		refused, err := im.propose(ctx, ops[:n]...)
		if refused != nil {
			im.fail("comments and disabled records of zone "+apex.String(), refused)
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
