package powerdns

import (
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// convertFile converts the records that only PowerDNS supports in a zone file of the BIND backend,
// applies SOA-EDIT, and disables ignored DNAME records. Any other file is imported as it is.
func (r *reader) convertFile(d *domain, z *plan.Zone) {
	o := zonefile.Options{
		Form:    zonefile.RFC1035,
		Origin:  z.Apex,
		Include: z.Include,
		Before:  zonefile.Before{TTL: z.FileTTL, Last: z.LastTTL},
	}

	if !r.needsConversion(d, z.File, o) {
		return
	}

	start := r.beginZone()
	o.Unread = func(u zonefile.Unread) error {
		content := strings.Join(u.Words[min(1, len(u.Words)):], " ")
		switch {
		case !isPowerDNSOnly(u):
			r.plan.NotImported(plan.Location{File: u.File, Line: u.Line}, "", "record %s: %s", u.Describe(), u.What)
		case strings.EqualFold(u.Words[0], "LUA"):
			at := d.at
			d.at = plan.Location{File: u.File, Line: u.Line}
			if r.convertLUA(d, row{name: u.Name.String(), kind: "LUA", content: content, ttl: u.TTL}) &&
				!r.mayServe("enable-lua-records") && d.meta.first("ENABLE-LUA-RECORDS") != "1" {
				// Unlike a database, a zone file is written for one server, so the record is
				// intentional.
				r.plan.Difference(d.at, "`eider record remove`, to keep it disabled",
					"the LUA record of %s is enabled by the import; in PowerDNS it is disabled, as `enable-lua-records` is off", u.Name)
			}
			d.at = at
		default:
			d.autoHintRecords = append(d.autoHintRecords,
				autoHintRecord{row{name: u.Name.String(), kind: strings.ToUpper(u.Words[0]), content: content, ttl: u.TTL}, u.Origin})
		}
		return nil
	}

	if _, err := zonefile.ReadFile(z.File, o, func(rr zonefile.RR) error {
		if r.ignoresDNAME(d, rr) {
			r.addRecord(d, row{name: rr.Name.String(), kind: "DNAME", content: zonefile.FormatRData(rr.Type, rr.Data), ttl: rr.TTL})
			return nil
		}

		if rr.Type == record.TypeNS {
			d.addNameServer(record.Name(rr.Data).String())
		}
		if soa, ok := record.ParseSOA(rr.Data); rr.Type == record.TypeSOA && ok {
			rr.Data = record.WithSerial(rr.Data, editedSerial(soa.Serial, d.soaEdit, time.Now()))
		}
		r.spool.add("%s", zonefile.FormatRR(rr))
		return nil
	}); err != nil {
		return
	}

	r.endZone(d)
	z.File = ""
	z.Include = nil
	z.Text = r.spool.from(start)
}

// needsConversion reports whether PowerDNS serves other records than a zone file has for Eider. It
// is false for a file whose errors the import will report.
func (r *reader) needsConversion(d *domain, path string, o zonefile.Options) bool {
	var hasUnread, hasSpecial bool
	o.Unread = func(u zonefile.Unread) error {
		hasUnread = true
		hasSpecial = hasSpecial || isPowerDNSOnly(u)
		return nil
	}

	isEdited := d.soaEdit != ""
	_, err := zonefile.ReadFile(path, o, func(rr zonefile.RR) error {
		isEdited = isEdited || r.ignoresDNAME(d, rr)
		return nil
	})
	if err != nil {
		return false
	}

	return hasSpecial || (isEdited && !hasUnread)
}

// ignoresDNAME reports whether a record is a DNAME that the import disables. A presigned zone would be bogus without it.
func (r *reader) ignoresDNAME(d *domain, rr zonefile.RR) bool {
	return rr.Type == record.TypeDNAME && !r.mayServe("dname-processing") && !d.presigned()
}

// isPowerDNSOnly reports whether only PowerDNS supports a record.
func isPowerDNSOnly(u zonefile.Unread) bool {
	if u.Name == "" || len(u.Words) < 2 {
		return false
	}
	return strings.EqualFold(u.Words[0], "LUA") || hasAutoHint(u.Words[0], strings.Join(u.Words[1:], " "))
}
