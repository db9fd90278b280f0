package powerdns

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/record"
)

// sqlite is the program that reads the database. Linking SQLite would enlarge Eider by a fifth, for
// a command that is run once.
const sqlite = "sqlite3"

// lockWait makes sqlite wait for write locks of PowerDNS, in milliseconds.
const lockWait = ".timeout 10000"

// magic is the header of a SQLite database.
const magic = "SQLite format 3\x00"

// IsDatabase reports whether path is a SQLite database.
func IsDatabase(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	b := make([]byte, len(magic))
	_, err = io.ReadFull(f, b)
	return err == nil && string(b) == magic
}

// query calls each for every row that statement selects.
func query[T any](ctx context.Context, path, statement string, each func(T) error) error {
	program, err := exec.LookPath(sqlite)
	if err != nil {
		return fmt.Errorf("%s: reading it requires %s, which is not installed (Debian: sqlite3); "+
			"or use the HTTP API: eider import http://127.0.0.1:8081 --api-key-file FILE",
			path, sqlite)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, "-init", os.DevNull, "-cmd", lockWait, "-batch", "-readonly", "-json", path, statement)
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}

	rows := json.NewDecoder(out)
	_, err = rows.Token()
	if errors.Is(err, io.EOF) { // an empty result produces no output
		err = nil
	}
	for err == nil && rows.More() {
		var row T
		if err = rows.Decode(&row); err == nil {
			err = each(row)
		}
	}
	if err != nil {
		cancel()
	}
	if exitErr := cmd.Wait(); exitErr != nil && (err == nil || stderr.Len() > 0) {
		err = fmt.Errorf("%w: %s", exitErr, strings.TrimSpace(stderr.String()))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// Rows of the PowerDNS tables.
type (
	domainRow struct {
		ID     int64
		Name   string
		Type   string
		Master string

		Account, Catalog string // the columns are optional
	}
	metaRow struct {
		Domain  string // an ID, or a name in bind-dnssec-db
		Kind    string
		Content string
	}
	keyRow    struct{ Name, Algorithm, Secret string }
	recordRow struct {
		Domain     int64
		Name, Type string
		Content    hexText
		TTL, Prio  uint32
		Disabled   int
	}
	commentRow struct {
		Domain                       int64
		Name, Type, Account, Comment string
		Time                         uint64
	}
)

// hexText is a column that is selected with hex(), since JSON cannot carry bytes that are not UTF-8.
type hexText string

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *hexText) UnmarshalText(digits []byte) error {
	text, err := hex.AppendDecode(nil, digits)
	*h = hexText(text)
	return err
}

// zoneExtras are the metadata and DNSSEC keys of a zone.
type zoneExtras struct {
	meta metadata
	keys []signingKey
}

// queryOptional is like query, for a table that some versions of PowerDNS lack.
func queryOptional[T any](ctx context.Context, path, table, statement string, each func(T) error) error {
	present := false
	err := query(ctx, path, "SELECT name FROM sqlite_master WHERE type = 'table' AND name = '"+table+"'",
		func(struct{ Name string }) error {
			present = true
			return nil
		})
	if err != nil || !present {
		return err
	}
	return query(ctx, path, statement, each)
}

// readDatabase reads a database. bind means that it is bind-dnssec-db, which has no zones. signs
// means that the server uses its DNSSEC keys.
func (r *reader) readDatabase(ctx context.Context, path string, bind, signs bool) error {
	if _, err := os.Stat(path); err != nil { // the message of sqlite does not name the cause
		return r.Files.Explain(err)
	}

	at := plan.Location{File: path}
	err := query(ctx, path, "SELECT name, algorithm, secret FROM tsigkeys ORDER BY name", func(k keyRow) error {
		r.plan.AddKey(at, k.Name, k.Algorithm, k.Secret)
		return nil
	})
	if err != nil {
		return err
	}

	column := "CAST(domain_id AS TEXT)"
	if bind {
		column = "domain"
	}
	all, err := readZoneExtras(ctx, path, column, signs)
	if err != nil {
		return err
	}

	if bind {
		r.bindExtras = map[record.Name]*zoneExtras{}
		for name, b := range all {
			if apex, err := record.ParseName(name); err == nil {
				r.bindExtras[apex.Lower()] = b
			}
		}
		return nil
	}
	return r.readDomains(ctx, path, all)
}

// readZoneExtras reads the metadata of all zones, and their DNSSEC keys if withKeys is set. column is
// the SQL expression that identifies a zone; its value in lower case is the key of the result.
func readZoneExtras(ctx context.Context, path, column string, withKeys bool) (map[string]*zoneExtras, error) {
	all := map[string]*zoneExtras{}
	extrasOf := func(domain string) *zoneExtras {
		id := strings.ToLower(domain)
		if all[id] == nil {
			all[id] = &zoneExtras{meta: metadata{}}
		}
		return all[id]
	}

	err := query(ctx, path,
		"SELECT "+column+" AS domain, upper(kind) AS kind, coalesce(content, '') AS content FROM domainmetadata ORDER BY id",
		func(m metaRow) error {
			extras := extrasOf(m.Domain)
			extras.meta[m.Kind] = append(extras.meta[m.Kind], m.Content)
			return nil
		})
	if err != nil || !withKeys {
		return all, err
	}

	err = query(ctx, path, "SELECT *, "+column+" AS zone FROM cryptokeys", func(k signingKey) error {
		extras := extrasOf(k.Zone)
		extras.keys = append(extras.keys, k)
		return nil
	})
	return all, err
}

// readDomains reads all zones and their records in one pass.
func (r *reader) readDomains(ctx context.Context, path string, known map[string]*zoneExtras) error {
	var all []domain
	index := map[int64]int{}
	err := query(ctx, path, "SELECT * FROM domains ORDER BY id",
		func(row domainRow) error {
			index[row.ID] = len(all)
			d := domain{
				at: plan.Location{File: path}, name: row.Name, kind: cmp.Or(strings.ToUpper(row.Type), "NATIVE"),
				masters: fields(row.Master), account: row.Account, catalog: row.Catalog,
			}
			if b := known[fmt.Sprint(row.ID)]; b != nil {
				d.meta = b.meta
				d.keys = b.keys
			}
			d.soaEdit = r.soaEdit(&d)
			if d.name != strings.ToLower(d.name) {
				r.plan.Difference(d.at, "`eider acl add --zone ZONE --prefix PREFIX --allow query`, to restrict it",
					"zone %s: PowerDNS refuses all queries because the stored name has upper-case letters; Eider serves the zone", d.name)
			}
			all = append(all, d)
			return nil
		})
	if err != nil {
		return err
	}

	if err := r.readRecordRows(ctx, path, all, index); err != nil {
		return err
	}
	if err := readCommentRows(ctx, path, all, index); err != nil {
		return err
	}
	if err := r.reportAutoprimaries(ctx, path); err != nil {
		return err
	}
	if err := r.spool.flush(); err != nil {
		return err
	}

	for i := range all {
		if err := r.addZone(&all[i], nil); err != nil {
			return err
		}
	}
	return nil
}

// readRecordRows writes the records to the spool, zone by zone, except for those that addRecord
// skips, such as all of a secondary zone. index maps the ID of a zone to its position in all.
func (r *reader) readRecordRows(ctx context.Context, path string, all []domain, index map[int64]int) error {
	last := -1 // position of the zone that is being written
	start := r.spool.size
	end := func() {
		if last >= 0 {
			r.endZone(&all[last])
			all[last].text = r.spool.from(start)
		}
	}

	err := query(ctx, path, "SELECT domain_id AS domain, name, type, hex(content) AS content, coalesce(ttl, "+r.defaultTTL()+
		") AS ttl, coalesce(prio, 0) AS prio, coalesce(disabled, "+
		"0) AS disabled FROM records WHERE type IS NOT NULL AND type <> '' ORDER BY domain_id, id",
		func(rr recordRow) error {
			i, ok := index[rr.Domain]
			if !ok {
				return nil // the zone was deleted
			}
			if i != last {
				end()
				last = i
				start = r.spool.size
				r.beginZone()
			}

			content := string(rr.Content)
			if rr.Type == "MX" || rr.Type == "SRV" {
				content = fmt.Sprint(rr.Prio, " ", content)
			}
			r.addRecord(&all[i], row{rr.Name, rr.Type, content, rr.TTL, rr.Disabled != 0})
			return nil
		})
	end()
	return err
}

// readCommentRows adds the comments to their zones. index is as for readRecordRows.
func readCommentRows(ctx context.Context, path string, all []domain, index map[int64]int) error {
	return queryOptional(ctx, path, "comments", "SELECT domain_id AS domain, name, type, "+
		"coalesce(account, '') AS account, comment, modified_at AS time FROM comments ORDER BY domain_id, id",
		func(row commentRow) error {
			if i, ok := index[row.Domain]; ok {
				set := all[i].annotationsFor(row.Name, row.Type)
				set.comments = append(set.comments, record.Comment{Time: row.Time, Account: row.Account, Text: row.Comment})
			}
			return nil
		})
}

// reportAutoprimaries adds a remark for each server whose NOTIFY messages created zones.
func (r *reader) reportAutoprimaries(ctx context.Context, path string) error {
	if !r.isOn("autosecondary") {
		return nil
	}

	return queryOptional(ctx, path, "supermasters", "SELECT ip FROM supermasters", func(row struct{ IP string }) error {
		r.plan.NotImported(plan.Location{File: path}, hintCatalog, "autoprimary %s: its NOTIFY messages no longer create zones", row.IP)
		return nil
	})
}
