package takeover

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/store/dnssec"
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
	dnskeys         [][]byte      // RDATA of the DNSKEY records
	hasSigningState bool          // contains records of record.TypeBINDSigning
	hasLocal        bool          // contains records that no transfer carries
	servers         []record.Name // of the NS records at the apex, in lower case
	serverText      []byte        // these records and their addresses, as a zone file
	keys            []client.ZoneKey
	err             error

	filtered io.ReaderAt // replaces the file if records are skipped; otherwise nil
	skipped  []skippedRecord
}

// source returns the source from which the loader reads the zone.
func (t *task) source(ctx context.Context, lenient bool) (zoneload.Source, error) {
	z := t.zone
	if t.filtered != nil {
		return zoneload.TextSource(z.Source(), z.Apex, t.filtered), nil
	}
	src := zoneload.Source{Path: z.File, Zone: z.Apex, Origin: z.Apex, Form: zonefile.RFC1035, Before: initialTTLs(z), Include: z.Include}
	var content io.ReaderAt
	if t.fromText {
		b, err := z.Text(ctx)
		if err != nil {
			return src, err
		}
		content = bytes.NewReader(b)
		src = zoneload.TextSource(z.Source(), z.Apex, content)
	}
	if z.Unsigned {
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
		if !record.MadeBySigning(rr.Type, rr.Owner.Equal(z.Apex)) && rr.Type != record.TypeBINDSigning {
			b = append(zonefile.AppendRR(b, rr), '\n')
		}
		return nil
	})
	return zoneload.TextSource(z.Source(), z.Apex, bytes.NewReader(b)), err
}

// rrsigExpires is the offset of the expiration field in an RRSIG (RFC 4034 section 3.1).
const rrsigExpires = 8

// readContent summarizes the content of a zone, parsed as the loader parses it.
func readContent(ctx context.Context, z *plan.Zone, lenient bool) (c Content) {
	c.fromText = z.File == ""
	if !c.fromText {
		c.err = c.summarize(z, z.File, nil, lenient)
		if c.err == nil || z.Text == nil {
			return c
		}
		fileErr := c.err // the old server's tools may still be able to read the file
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

// loadKeys reads the keys with which the old server signs the zone. Every DNSKEY record must have
// one.
func (c *Content) loadKeys(z *plan.Zone) error {
	if z.Keys == nil || z.Unsigned {
		return nil
	}
	const instead = "import the keys with `eider dnssec import`, or remove the DS record from the parent zone, " +
		"wait for its TTL, and import with --unsigned"
	keys, err := z.Keys(c.dnskeys)
	if err == nil && len(keys) == 0 {
		err = errors.New("no keys found")
	}
	if err != nil {
		return fmt.Errorf("cannot read the DNSSEC keys of the zone: %w; %s", err, instead)
	}
	for i := range keys {
		private, err := keys[i].MarshalPrivate()
		if err != nil {
			return fmt.Errorf("key %d: %w; %s", keys[i].Tag(), err, instead)
		}
		c.keys = append(c.keys, client.ZoneKey{DNSKEY: keys[i].DNSKEY, Private: private})
	}
	for _, d := range c.dnskeys {
		if !slices.ContainsFunc(keys, func(k dnssec.Key) bool { return bytes.Equal(k.DNSKEY, d) }) {
			return fmt.Errorf("the private key for DNSKEY %d is missing; %s", dnssec.KeyTag(d), instead)
		}
	}
	return nil
}

func (c *Content) summarize(z *plan.Zone, path string, content io.ReaderAt, lenient bool) error {
	found := false
	_, err := zonefile.ReadFile(path, readOptions(z, content, lenient), func(rr zonefile.RR) error {
		c.Records++
		c.hasLocal = c.hasLocal || rr.Type.Local()
		isServer := rr.Type == record.TypeNS && rr.Owner.Equal(z.Apex)
		if isServer {
			c.servers = append(c.servers, record.Name(rr.Data).Lower())
		}
		if isServer || rr.Type.Address() && slices.ContainsFunc(c.servers, rr.Owner.Equal) {
			c.serverText = append(zonefile.AppendRR(c.serverText, rr), '\n')
		}
		switch rr.Type {
		case record.TypeSOA:
			numbers, ok := record.ParseSOA(rr.Data)
			c.Serial, found = numbers.Serial, found || ok && rr.Owner.Equal(z.Apex)
		case record.TypeDNSKEY:
			if rr.Owner.Equal(z.Apex) {
				c.dnskeys = append(c.dnskeys, rr.Data)
			}
		case record.TypeBINDSigning:
			c.hasSigningState = true
		case record.TypeRRSIG:
			if len(rr.Data) >= rrsigExpires+4 {
				until := time.Unix(int64(binary.BigEndian.Uint32(rr.Data[rrsigExpires:])), 0)
				if !c.Signed || until.Before(c.Until) {
					c.Until = until
				}
			}
			c.Signed = true
		}
		return nil
	})
	if err == nil && !found {
		return fmt.Errorf("%s has no SOA record for zone %s", z.Source(), z.Apex)
	}
	return err
}

// dryRunZones is the number of zones that are read and imported into the dry run together.
const dryRunZones = 64

// validateZones reads the content of all zones and imports them into a dry run, concurrently.
func (t *Importer) validateZones(ctx context.Context) error {
	r, err := t.newDryRun(ctx)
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
				if from >= len(t.tasks) {
					return
				}
				tasks := make([]*task, 0, dryRunZones)
				for i := range t.tasks[from:min(from+dryRunZones, len(t.tasks))] {
					if task := &t.tasks[from+i]; !task.exists {
						t.readZone(ctx, task)
						tasks = append(tasks, task)
					}
				}
				if err := t.tryImport(ctx, r, tasks); err != nil {
					failed.Store(&err)
					return
				}
				for _, task := range tasks {
					if task.err == nil && !task.zone.Secondary() {
						task.err = task.loadKeys(task.zone)
					}
				}
			}
		})
	}
	workers.Wait()
	if p := failed.Load(); p != nil {
		err = *p
	}
	return errors.Join(ctx.Err(), err, r.close())
}

// readZone reads the content of a primary zone, or the signing keys and serial of a secondary zone.
func (t *Importer) readZone(ctx context.Context, task *task) {
	if !task.zone.Secondary() {
		task.Content = readContent(ctx, task.zone, t.Lenient)
		return
	}
	task.err = task.loadKeys(task.zone)
	if task.zone.Serial != nil && task.keys != nil {
		task.Serial = task.zone.Serial(ctx)
	}
}
