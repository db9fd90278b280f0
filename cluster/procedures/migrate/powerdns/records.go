package powerdns

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// beginZone writes the first line of a zone's text and returns its offset in the spool. Names are
// absolute and have no final dot.
func (r *reader) beginZone() (start int64) {
	r.start = r.spool.size
	r.spool.add("$ORIGIN .")
	return r.start
}

// row is a record as PowerDNS stores it.
type row struct {
	name, kind, content string
	ttl                 uint32
	disabled            bool
}

// addRecord converts a record. It skips records that PowerDNS does not serve, so that the rest of
// the zone is imported.
func (r *reader) addRecord(d *domain, row row) {
	row.kind = strings.ToUpper(row.kind)
	if row.kind == "SOA" {
		d.hasSOA = d.hasSOA || !row.disabled
		d.disablesSOA = d.disablesSOA || row.disabled
	}
	if d.isSecondary() {
		return // the zone will be transferred again
	}

	switch row.kind {
	case "LUA":
		if r.mayServe("enable-lua-records") || d.meta.first("ENABLE-LUA-RECORDS") == "1" {
			r.convertLUA(d, row)
		} else {
			r.reportDisabled(d, row, "enable-lua-records")
		}
		return
	case "ALIAS":
		if !r.mayServe("expand-alias", "outgoing-axfr-expand-alias") { // secondaries may serve the expanded records
			r.reportDisabled(d, row, "expand-alias")
			return
		}
		if !row.disabled {
			r.addAlias(d, row)
			return
		}
	case "DNAME":
		if !row.disabled && !r.mayServe("dname-processing") {
			r.plan.NotImported(d.at, "`dname-processing=yes` before the import, if secondaries serve it",
				"the DNAME record of %s in zone %s is disabled, since `dname-processing` is off", row.name, d.name)
			d.noteConversion(row)
			row.disabled = true
		}
	case "SVCB", "HTTPS":
		if hasAutoHint(row.kind, row.content) && !row.disabled {
			d.autoHintRecords = append(d.autoHintRecords, autoHintRecord{row: row})
			return
		}
	case "SOA":
		row.content = d.completeSOA(row.content)
	case "NSEC", "NSEC3":
		d.hasNSEC = true
	case "TXT":
		row.content = quoteTXT(row.content)
	case "NS":
		d.addNameServer(row.content)
	}
	r.writeRecord(d, row)
}

// noteConversion marks a zone whose transfers contain a record that is not imported as it is.
func (d *domain) noteConversion(row row) {
	if !row.disabled {
		d.converted = row.kind + " records"
	}
}

// addAlias adds an ALIAS record. If a name has several, PowerDNS uses the last, and so does the
// import.
func (r *reader) addAlias(d *domain, next row) {
	if d.aliases == nil {
		d.aliases = make(map[string]spooledAlias)
	}
	name := strings.ToLower(strings.TrimSuffix(next.name, "."))
	if previous, ok := d.aliases[name]; ok {
		r.spool.commentOut(previous.offset)
		r.plan.NotImported(d.at, "to answer with both: `eider record remove NAME ALIAS`, then `eider record set NAME POOL ADDRESS...`",
			"the ALIAS record of %s in zone %s to %s: a name can have only one, and PowerDNS uses the last, to %s",
			next.name, d.name, previous.target, next.content)
	}
	d.aliases[name] = spooledAlias{next.content, r.spool.size}
	r.writeRecord(d, next)
}

// writeRecord writes a record to the spool in zone file format.
func (r *reader) writeRecord(d *domain, row row) {
	name := strings.TrimSuffix(row.name, ".") + "."
	if owner, err := zonefile.ParseName(name); err == nil { // a space, ; or @ in it must not become syntax
		name = zonefile.QuoteArgs([]string{owner.String()})[0]
	}

	line := fmt.Sprintf("%s %d IN %s %s", name, row.ttl, row.kind, row.content)
	rr, err := zonefile.ParseRR(line, zonefile.LineOptions{})
	apex, nameErr := record.ParseName(d.name)
	switch {
	case err != nil && !validIfLenient(line):
		r.reportInvalid(d, row.name, err)
		return
	case err == nil && nameErr == nil && !rr.Name.In(apex):
		r.plan.Difference(d.at, "", "record %s is outside zone %s and is skipped; PowerDNS does not serve it either", row.name, d.name)
		return
	case err == nil:
		line = zonefile.FormatRR(rr)
	}
	if row.disabled {
		set := d.annotationsFor(row.name, row.kind)
		set.disabled = append(set.disabled, line)
		return
	}
	r.spool.add("%s", line)
}

// reportInvalid adds a remark about an invalid record, which is not imported.
func (r *reader) reportInvalid(d *domain, name string, err error) {
	r.plan.NotImported(d.at, "`eider record add`, with a valid value",
		"invalid record of %s in zone %s, which PowerDNS does not serve either: %v", name, d.name, err)
}

// reportDisabled adds a remark about a record that PowerDNS does not serve because a setting is
// off.
func (r *reader) reportDisabled(d *domain, row row, setting string) {
	d.noteConversion(row)
	r.plan.NotImported(d.at, "`eider record set` with a POOL or an ALIAS, to serve it",
		"%s record of %s in zone %s: PowerDNS does not serve it because `%s` is off", row.kind, row.name, d.name, setting)
}

// validIfLenient reports whether line is a valid record with --lenient. The import decides later
// whether to accept it.
func validIfLenient(line string) bool {
	if strings.ContainsAny(line, "\r\n") {
		return false
	}
	_, err := zonefile.Read(strings.NewReader("$ORIGIN .\n"+line+"\n"),
		zonefile.Options{Name: "record", Form: zonefile.RFC1035, Origin: record.Root, Part: true, Lenient: true},
		func(zonefile.RR) error { return nil })
	return err == nil
}

// quoteTXT converts TXT content to zone file format. PowerDNS treats content that does not start
// with a quote as one string.
func quoteTXT(content string) string {
	bare := !strings.HasPrefix(content, `"`)
	var b strings.Builder
	if bare {
		b.WriteByte('"')
	}
	for i := 0; i < len(content); i++ {
		switch c := content[i]; {
		case c == '\\' && i+1 < len(content):
			i++
			b.WriteByte(c)
			b.WriteByte(content[i])
		case c == '"' && bare, c == '\\':
			b.WriteByte('\\')
			b.WriteByte(c)
		case c < ' ', c > '~':
			fmt.Fprintf(&b, "\\%03d", c)
		default:
			b.WriteByte(c)
		}
	}
	if bare {
		b.WriteByte('"')
	}
	return b.String()
}

// completeSOA adds the missing fields of an SOA record and sets the serial that PowerDNS serves.
func (d *domain) completeSOA(content string) string {
	parts := strings.Fields(content)
	if len(parts) == 0 || len(parts) > 7 {
		return content
	}
	parts = append(parts, []string{"", "hostmaster." + d.name, "0", "10800", "3600", "604800", "3600"}[len(parts):]...)
	if serial, err := strconv.ParseUint(parts[2], 10, 32); err == nil {
		parts[2] = fmt.Sprint(editedSerial(uint32(serial), d.soaEdit, time.Now()))
	}
	return strings.Join(parts, " ")
}

// week is the interval at which PowerDNS renews signatures, in seconds.
const week = 7 * 24 * 60 * 60

// editedSerial applies a SOA-EDIT rule to the stored serial. Secondaries have seen the result.
func editedSerial(serial uint32, rule string, now time.Time) uint32 {
	weeks := uint32(now.Unix() / week)
	weekStart := time.Unix(int64(weeks)*week, 0)
	day := func(t time.Time) uint32 {
		y, m, d := t.Date()
		return uint32(y*1000000 + int(m)*10000 + d*100)
	}
	switch strings.ToUpper(rule) {
	case "INCREMENT-WEEKS":
		return serial + weeks
	case "EPOCH":
		return uint32(now.Unix())
	case "INCEPTION-EPOCH":
		return max(serial, uint32(weekStart.Unix()))
	case "INCEPTION-INCREMENT": // the first two serials of a day are reserved for re-signing
		switch first := day(weekStart) + 1; {
		case serial < first-1:
			return first
		case serial < first+1:
			return first + 1
		case serial <= day(weekStart.Add(48*time.Hour))+99:
			return serial + 1
		}
	}
	return serial
}

// spool stores the text of all zones in an unlinked temporary file, since the records of a database
// may not fit into memory. Once writing is finished, it is safe for concurrent reads.
type spool struct {
	file *os.File
	w    *bufio.Writer
	size int64
}

func newSpool() (*spool, error) {
	f, err := os.CreateTemp("", "eider-import-")
	if err != nil {
		return nil, err
	}
	os.Remove(f.Name()) //nolint:errcheck // at worst, a temporary file remains
	return &spool{file: f, w: bufio.NewWriterSize(f, 1<<20)}, nil
}

// add writes a line of the current zone.
func (s *spool) add(format string, a ...any) {
	n, _ := fmt.Fprintf(s.w, format+"\n", a...) //nolint:errcheck // flush returns the error
	s.size += int64(n)
}

// commentOut turns the line at an offset into a comment.
func (s *spool) commentOut(at int64) {
	if s.w.Flush() == nil { // flush returns the error
		s.file.WriteAt([]byte{';'}, at) //nolint:errcheck // the record then remains, and the import reports the conflict
	}
}

// flush writes buffered lines and returns the first write error.
func (s *spool) flush() error { return s.w.Flush() }

// from returns a function that reads the text between offset at and the current end.
func (s *spool) from(at int64) func(context.Context) ([]byte, error) {
	end := s.size
	return func(context.Context) ([]byte, error) {
		b := make([]byte, end-at)
		_, err := io.ReadFull(io.NewSectionReader(s.file, at, end-at), b)
		return b, err
	}
}
