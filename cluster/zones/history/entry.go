package history

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ChangeEntry describes the effect of one change on one zone, as shown by `eider changes`.
type ChangeEntry struct {
	Zone         string     `json:"zone"`
	Change       uint64     `json:"change,omitempty"` // number of the change, for `eider undo`
	Index        uint64     `json:"index"`            // index of the log entry
	Time         time.Time  `json:"time"`             // when the leader proposed it
	By           string     `json:"by,omitempty"`     // the author, followed by the reason
	Reason       string     `json:"reason,omitempty"`
	From         uint32     `json:"from"` // previous serial
	To           uint32     `json:"to"`
	Start        bool       `json:"start,omitempty"` // the zone was created or loaded
	Deleted      bool       `json:"deleted,omitempty"`
	Again        bool       `json:"again,omitempty"` // this change restored or recreated a deleted zone
	Removed      int        `json:"removed"`         // number of records, without those that change with each serial
	Added        int        `json:"added"`
	RRsets       []string   `json:"rrsets,omitempty"`  // first affected RRsets
	More         int        `json:"more,omitempty"`    // number of further RRsets
	Changes      []DiffLine `json:"changes,omitempty"` // all records, if requested
	Confirmation string     `json:"trial,omitempty"`   // of a change that must be confirmed: pending, confirmed, undone or partly undone
	Undone       string     `json:"undone,omitempty"`  // undone or partly undone, for any change
	Partial      bool       `json:"partial,omitempty"` // there are more differences than counted and listed here

	OwnerID record.OwnerID `json:"owned_by,omitempty"` // owner as which the change was made

	NewTTLs int `json:"new_ttls,omitempty"` // number of records that count as Removed and Added, since their TTL changed

	Annotated  int             `json:"annotated,omitempty"`  // number of RRsets whose attributes changed without their served records
	Attributes []AttributeLine `json:"attributes,omitempty"` // if requested: the attributes that Changes does not show

	Warnings []string `json:"warnings,omitempty"` // for previews: new warnings of `eider zone check`
	Repeated []string `json:"-"`                  // Warnings with the same cause as a finding of the change

	Recreated bool `json:"recreated,omitempty"` // with Again: the zone is a new one, and the deleted one is still retained

	Event *Event `json:"event,omitempty"` // only with all=1: the entry is not about records, and may have no zone

	Automatic bool `json:"automatic,omitempty"` // the cluster made the change; only in the history of the HTTP API, for display

	Archived bool `json:"archived,omitempty"` // the journal has dropped the change, so it is too old for an undo and has no number

	undo *record.Attribution // the source of By and Reason if the change may be an undo, for Visibility
}

func (e *ChangeEntry) setAttribution(a record.Attribution) {
	shown := withDetails(a)
	e.By = shown.String()
	e.Reason = shown.Reason
	e.OwnerID = a.Owner
	if a.Undoes != "" || (a.FromText && record.CutUndoDetails(a.Reason) != a.Reason) {
		undo := a
		e.undo = &undo
	}
}

// maxRRsetsNamed is the maximum number of RRsets in a ChangeEntry.
const maxRRsetsNamed = 3

// ChangesWithSerial reports whether records of a type change with each serial of their zone. They are not
// counted as changes of a user.
func ChangesWithSerial(t string) bool { return t == "SOA" || t == "ZONEMD" }

func newChangeEntry(apex record.Name, d *store.Diff, withRecords bool) ChangeEntry {
	a := &d.Attribution
	e := ChangeEntry{
		Zone: apex.String(), Index: d.Index, Time: time.Unix(0, d.Time).UTC(), From: d.From, To: d.To, Start: d.Start, Deleted: d.Deleted,
		Change: d.Change,
	}
	e.setAttribution(*a)
	if a.UnconfirmedID != "" {
		e.Confirmation = statusPending
	}
	e.Changes = diffLines(d)
	e.Attributes = attributeLines(d)
	e.Summarize()
	if !withRecords {
		e.Changes = nil
		e.Attributes = nil
	}
	return e
}

// Summarize counts the removed and added records in Changes and sets the first affected RRsets.
func (e *ChangeEntry) Summarize() {
	var sets []string
	for _, l := range e.Changes {
		if ChangesWithSerial(l.Type) {
			continue
		}
		if l.Sign == "-" {
			e.Removed++
		} else {
			e.Added++
		}
		if name := l.Name + " " + l.Type; len(sets) == 0 || sets[len(sets)-1] != name {
			sets = append(sets, name)
		}
	}
	e.NewTTLs = countNewTTLs(e.Changes)

	slices.Sort(sets)
	sets = slices.Compact(sets)
	served := len(sets)
	for _, l := range e.Attributes {
		sets = append(sets, l.Name+" "+l.Type)
	}
	slices.Sort(sets)
	sets = slices.Compact(sets)
	e.Annotated = len(sets) - served
	e.RRsets = sets[:min(len(sets), maxRRsetsNamed)]
	e.More = len(sets) - len(e.RRsets)
}

// countNewTTLs returns the number of records that lines remove, and add with another TTL.
func countNewTTLs(lines []DiffLine) (count int) {
	ttls := map[[3]string]uint32{}
	for _, l := range lines {
		key := [3]string{l.Name, l.Type, l.RData}
		if l.Sign == "-" {
			ttls[key] = l.TTL
		} else if previous, wasRemoved := ttls[key]; wasRemoved && previous != l.TTL && !ChangesWithSerial(l.Type) {
			count++
		}
	}
	return count
}

// Record is a record in presentation format, as shown by `record list`.
type Record struct {
	Name  string `json:"owner"`
	TTL   uint32 `json:"ttl"` // seconds
	Type  string `json:"type"`
	RData string `json:"rdata"`

	OwnerID record.OwnerID `json:"owned_by,omitempty"` // owner of the record; not in the difference between two serials
	Expires time.Time      `json:"expires,omitzero"`   // end of its lease; not there either
	Shared  bool           `json:"shared,omitempty"`   // see record.Ownership; only in lists of records

	Generated bool `json:"generated,omitempty"` // the cluster maintains it (record.ClassGenerated); only in lists of records
}

// Ownership returns the owner and the lease of a listed record, whose rdata in wire format is given.
func (r *Record) Ownership(rdata []byte) record.Ownership {
	ownership := record.Ownership{RData: rdata, Owner: r.OwnerID, Shared: r.Shared}
	if !r.Expires.IsZero() {
		ownership.Expires = r.Expires.Unix()
	}
	return ownership
}

// RecordsOf returns the records of an RRset and its RRSIG records, limited to the types that wants
// accepts.
func RecordsOf(set record.RRset, wants func(record.Type) bool) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for _, part := range [2]struct {
			t    record.Type
			data [][]byte
		}{{set.Type, set.Data}, {record.TypeRRSIG, set.Sigs}} {
			for _, data := range part.data {
				if wants(part.t) && !yield(recordOf(record.RRset{Name: set.Name, Type: part.t, TTL: set.TTL}, data)) {
					return
				}
			}
		}
	}
}

// DiffLine is a removed or added record in presentation format.
type DiffLine struct {
	Sign string `json:"sign"` // "-" or "+"
	Record
	Enabled bool `json:"enabled,omitempty"` // the added record existed, but was disabled; only in the difference between two serials
}

func (l DiffLine) String() string {
	return fmt.Sprintf("%s %s %d IN %s %s", l.Sign, l.Name, l.TTL, l.Type, l.RData)
}

func diffLines(d *store.Diff) (out []DiffLine) {
	ownerships := ownershipByRecord(d)
	for _, side := range [2]struct {
		sign string
		sets []record.RRset
	}{{"-", d.Removed}, {"+", d.Added}} {
		for i := range side.sets {
			for r := range RecordsOf(side.sets[i], func(record.Type) bool { return true }) {
				if c, ok := ownerships[side.sign+ownershipKey(r)]; ok {
					r.setOwnership(c)
				}
				out = append(out, DiffLine{Sign: side.sign, Record: r})
			}
		}
	}
	return out
}

// recordOf returns a record in the notation of users: for a record of a view, the owner is followed
// by the view.
func recordOf(set record.RRset, data []byte) Record {
	owner := set.Name.String()
	if v, ok := record.SplitInView(data); ok && set.Type == record.TypeView {
		owner = owner + "@" + v.View
		set.TTL = v.TTL
		set.Type = v.Type
		data = v.RData
	}
	out := Record{Name: owner, TTL: set.TTL, Type: zonefile.TypeString(set.Type), RData: zonefile.FormatRData(set.Type, data)}
	if set.Type == record.Nothing {
		out.Type = record.NothingText
		out.RData = ""
	}
	return out
}

// Event describes a change of something other than records. It cannot be undone.
type Event struct {
	// setting, dnssec, rule, key, secret, keytab, alert, token, user, revocation, view, template, config, geoip, members or invitation
	Kind   string `json:"kind"`
	Name   string `json:"name,omitempty"`   // for example the key of a setting, or the number of a rule
	Action string `json:"action"`           // added, changed or removed
	Before string `json:"before,omitempty"` // text for display, without secrets
	After  string `json:"after,omitempty"`

	Text string `json:"text,omitempty"` // a sentence without its subject, such as "allowed bob to change shop.example"
}

const sudoPrefix, sudoSuffix = "sudo by ", " (unverified)"

// SudoNote returns the start of the reason of a client that a user ran with sudo.
func SudoNote(user string) string { return sudoPrefix + record.Author(user) + sudoSuffix }

// cutSudoNote removes a SudoNote from the start of a reason that follows other text. Any client can
// write one, so the result may only affect the order in which text is shown.
func cutSudoNote(reason string) (note, rest string) {
	after, hasPrefix := strings.CutPrefix(reason, ": "+sudoPrefix)
	user, rest, hasSuffix := strings.Cut(after, sudoSuffix)
	if !hasPrefix || !hasSuffix {
		return "", reason
	}
	return sudoPrefix + user + sudoSuffix, rest
}

// automaticAuthors contains the first words of the authors that the cluster uses for its own changes.
// The journal has no field for that. The authors of clients start with their kind, such as "token".
var automaticAuthors = []string{
	"", record.SignerAuthor, record.SignedBy, "DS", "check", "alias", "lease", "reverse=auto", "primary", "catalog",
	string(record.OwnerNodes), string(record.OwnerHTTPS),
}

// IsAutomaticAuthor reports whether an author, which a reason may follow, is the cluster itself.
func IsAutomaticAuthor(author string) bool {
	word, _, _ := strings.Cut(author, " ")
	return slices.Contains(automaticAuthors, strings.TrimSuffix(word, ":"))
}
