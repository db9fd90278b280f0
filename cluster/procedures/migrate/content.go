package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Content summarizes the content of a zone.
type Content struct {
	Records         int
	Serial          uint32
	Signed          bool
	Until           time.Time     // earliest signature expiration
	fromText        bool          // read from plan.Zone.Text, not from the file
	keyUse          keyUse        // according to its DNSSEC records
	nsec3Params     [][]byte      // RDATA of the NSEC3PARAM records
	hasSigningState bool          // contains records of record.TypeBINDSigning
	hasLocal        bool          // contains records that no transfer carries
	servers         []record.Name // of the NS records at the apex, in lower case
	serverText      []byte        // these records and their addresses, as a zone file
	err             error

	filtered io.ReaderAt // replaces the file if records are skipped; otherwise nil
	skipped  []skippedRecord
}

// source returns the source from which the loader reads the zone.
func (t *task) source(ctx context.Context, lenient bool) (zoneload.Source, error) {
	z := t.zone
	src := zoneload.Source{Path: z.File, Zone: z.Apex, Origin: z.Apex, Form: zonefile.RFC1035, Before: initialTTLs(z), Include: z.Include}
	var content io.ReaderAt
	if t.filtered != nil {
		content = t.filtered
		src = zoneload.TextSource(z.Source(), z.Apex, content)
	} else if t.fromText {
		b, err := z.Text(ctx)
		if err != nil {
			return src, err
		}
		content = bytes.NewReader(b)
		src = zoneload.TextSource(z.Source(), z.Apex, content)
	}
	if z.Unsigned || t.dropsSignatures {
		return stripDNSSEC(src, z, content, lenient)
	}
	return src, nil
}

func initialTTLs(z *plan.Zone) zonefile.Before {
	return zonefile.Before{TTL: z.FileTTL, Last: z.LastTTL}
}

func readOptions(z *plan.Zone, content io.ReaderAt, lenient bool) zonefile.Options {
	return zonefile.Options{
		Name:       z.Source(),
		Form:       zonefile.RFC1035,
		Origin:     z.Apex,
		DefaultTTL: zoneconfig.DefaultTTL,
		Before:     initialTTLs(z),
		Lenient:    lenient,
		Content:    content,
		Include:    z.Include,
	}
}

// stripDNSSEC returns src without its DNSSEC records.
func stripDNSSEC(src zoneload.Source, z *plan.Zone, content io.ReaderAt, lenient bool) (zoneload.Source, error) {
	var b []byte
	_, err := zonefile.ReadFile(src.Path, readOptions(z, content, lenient), func(rr zonefile.RR) error {
		if !record.MadeBySigning(rr.Type, rr.Name.Equal(z.Apex)) && rr.Type != record.TypeBINDSigning {
			b = append(zonefile.AppendRR(b, rr), '\n')
		}
		return nil
	})
	return zoneload.TextSource(z.Source(), z.Apex, bytes.NewReader(b)), err
}

// triesOldTools reports whether the tools of the old server may read a file after the parser has returned err.
func triesOldTools(z *plan.Zone, err error) bool {
	return err != nil && z.Text != nil && !zonefile.IsContentError(err)
}

// readContent summarizes the content of a zone, parsed as the loader parses it.
func readContent(ctx context.Context, z *plan.Zone, lenient bool) (c Content) {
	c.fromText = z.File == ""
	if !c.fromText {
		c.err = c.summarize(z, z.File, nil, lenient)
		if !triesOldTools(z, c.err) {
			return c
		}
		fileErr := c.err
		defer func() {
			switch {
			case errors.Is(c.err, exec.ErrNotFound):
				c.err = fmt.Errorf("%w; the program that might read the file is not installed: %w", fileErr, c.err)
			case c.err != nil:
				c.err = fileErr
			}
			c.fromText = c.err == nil
		}()
	}
	b, err := z.Text(ctx)
	c = Content{fromText: true, err: err}
	if err == nil {
		c.err = c.summarize(z, z.Source(), bytes.NewReader(b), lenient)
	}
	return c
}

func (c *Content) summarize(z *plan.Zone, path string, content io.ReaderAt, lenient bool) error {
	hasSOA := false
	_, err := zonefile.ReadFile(path, readOptions(z, content, lenient), func(rr zonefile.RR) error {
		c.Records++
		c.hasLocal = c.hasLocal || rr.Type.Local()

		isServer := rr.Type == record.TypeNS && rr.Name.Equal(z.Apex)
		if isServer {
			c.servers = append(c.servers, record.Name(rr.Data).Lower())
		}
		if isServer || (rr.Type.Address() && slices.ContainsFunc(c.servers, rr.Name.Equal)) {
			c.serverText = append(zonefile.AppendRR(c.serverText, rr), '\n')
		}

		if rr.Name.Equal(z.Apex) {
			c.keyUse.add(rr.Type, rr.Data)
		}
		switch rr.Type {
		case record.TypeSOA:
			numbers, ok := record.ParseSOA(rr.Data)
			c.Serial = numbers.Serial
			hasSOA = hasSOA || (ok && rr.Name.Equal(z.Apex))
		case record.TypeNSEC3PARAM:
			if rr.Name.Equal(z.Apex) {
				c.nsec3Params = append(c.nsec3Params, rr.Data)
			}
		case record.TypeBINDSigning:
			c.hasSigningState = true
		case record.TypeRRSIG:
			if sig, ok := record.ParseRRSIG(rr.Data); ok {
				until := time.Unix(int64(sig.Expiration), 0)
				if !c.Signed || until.Before(c.Until) {
					c.Until = until
				}
			}
			c.Signed = true
		}
		return nil
	})
	if err == nil && !hasSOA {
		return fmt.Errorf("%s has no SOA record for zone %s", z.Source(), z.Apex)
	}
	return err
}

// dryRunZones is the number of zones that are read and imported into the dry run together.
const dryRunZones = 64

// validateZones reads the content of all zones and imports them into a dry run, concurrently.
func (im *Importer) validateZones(ctx context.Context) error {
	r, err := im.newDryRun(ctx)
	if err != nil {
		return fmt.Errorf("cannot prepare the dry run: %w", err)
	}

	var next atomic.Int64
	var failed atomic.Pointer[error]
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for ctx.Err() == nil && failed.Load() == nil {
				from := int(next.Add(dryRunZones)) - dryRunZones
				if from >= len(im.tasks) {
					return
				}

				tasks := make([]*task, 0, dryRunZones)
				for i := range im.tasks[from:min(from+dryRunZones, len(im.tasks))] {
					if task := &im.tasks[from+i]; !task.exists {
						im.readZone(ctx, task)
						tasks = append(tasks, task)
					}
				}
				if err := im.validateBatch(ctx, r, tasks); err != nil {
					failed.Store(&err)
					return
				}
			}
		})
	}
	workers.Wait()

	if p := failed.Load(); p != nil {
		err = *p
	}
	return errors.Join(ctx.Err(), err)
}

// validateBatch imports zones into the dry run, and chooses the keys of the primary ones. That comes
// second, since the dry run may first have to skip invalid records.
func (im *Importer) validateBatch(ctx context.Context, r *dryRun, tasks []*task) error {
	if err := im.tryImport(ctx, r, tasks); err != nil {
		return err
	}

	var changed []*task
	for _, task := range tasks {
		if task.err != nil || task.zone.Secondary() {
			continue
		}

		task.compareSerial()
		task.err = im.chooseKeys(task)
		if task.err == nil && task.dropsSignatures {
			changed = append(changed, task)
		}
	}

	if len(changed) == 0 {
		return nil
	}
	return im.tryImport(ctx, r, changed)
}

// readZone reads the content of a primary zone, or the signing keys and serial of a secondary zone.
func (im *Importer) readZone(ctx context.Context, task *task) {
	if !task.zone.Secondary() {
		im.chooseContent(ctx, task)
		return
	}
	task.err = im.chooseKeys(task)
	if task.zone.Serial != nil && task.keys != nil {
		task.Serial = task.zone.Serial(ctx)
	}
}

// chooseContent reads the local version of a primary zone that the old server serves. If
// there is none, it reads the one that the configuration suggests.
func (im *Importer) chooseContent(ctx context.Context, task *task) {
	task.Content = readContent(ctx, task.zone, im.Lenient)
	task.err = im.Plan.Files.Explain(task.err)

	if task.served == nil || task.matches(task.served) {
		return
	}

	for _, version := range task.zone.Alternatives {
		zone := *task.zone
		zone.File = version.File
		zone.Text = version.Text

		if content := readContent(ctx, &zone, im.Lenient); content.matches(task.served) {
			task.zone = &zone
			task.Content = content
			return
		}
	}
}

// matches reports whether the content has the served serial and, unless it is unsigned, the served keys.
func (c *Content) matches(served *servedZone) bool {
	hasOtherKeys := len(c.keyUse.published) > 0 && !c.keyUse.publishesSameKeys(&served.keyUse)
	return c.err == nil && c.Serial == served.serial && !hasOtherKeys
}

// compareSerial notes if no local version of a primary zone has the serial of the old server.
func (t *task) compareSerial() {
	// A merged zone has the serial of any view.
	hasOwnSerial := t.err == nil && t.merged == nil
	if !hasOwnSerial || t.served == nil || t.served.serial == t.Serial {
		return
	}

	t.addDifference("the old server has serial %d, but the files have %d; if it is the right server and view, "+
		"let it reload the zone or write its changes to disk before the import", t.served.serial, t.Serial)
}
