// Package zonetest provides a store with one zone for table tests, and a short notation for its
// records and their attributes:
//
//	www 60 A 192.0.2.1 +owner=git +lease; mail 60 A 192.0.2.2 +disabled +comment=old
//
// Names are relative to Apex, which is written as @.
package zonetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// Apex is the name of the zone.
const Apex record.Name = "\x01z\x04test\x00"

// Header is a zone file with the SOA and NS records of the zone.
const Header = "$ORIGIN z.test.\n@ 60 SOA ns.test. admin.test. 1 3600 600 1209600 60\n@ 60 NS ns.test.\n"

// Lease is the duration of +lease in seconds.
const Lease = 3600

// Store is a store that applies changes like a cluster.
type Store struct {
	*Proposer
	tb testing.TB
}

// New returns a store whose zone has the records in addition to those of Header.
func New(tb testing.TB, records string) *Store {
	tb.Helper()
	s := &Store{NewProposer(tb), tb}
	s.LoadText(Header)
	s.Add(records)
	return s
}

// Op returns an op for one record without attributes.
func Op(tb testing.TB, kind record.OpKind, text string) record.Op {
	tb.Helper()
	return storetest.Op(tb, kind, strings.TrimPrefix(strings.Replace(text, " ", ".z.test. ", 1), "@."))
}

// Change returns a change of one record. Its writer has the owner and lease of the record.
func Change(tb testing.TB, kind record.OpKind, text string) record.Change {
	tb.Helper()
	parts := strings.Split(text, " +")
	op := Op(tb, kind, parts[0])
	change := record.Change{Ops: []record.Op{op}}
	var writer record.Writer
	var comments []record.Comment
	var disabled [][]byte
	for _, attribute := range parts[1:] {
		switch key, value, _ := strings.Cut(attribute, "="); key {
		case "owner":
			writer.ID = record.OwnerID(value)
		case "lease":
			writer.Lease = Lease
		case "comment":
			comments = append(comments, record.Comment{Text: value})
		case "disabled":
			change.Ops = nil
			disabled = op.Data
		default:
			tb.Fatalf("unknown attribute %q", attribute)
		}
	}
	if comments != nil || disabled != nil {
		annotation, err := record.AnnotateOp(Apex, op.Name, op.Type, op.TTL, comments, disabled)
		if err != nil {
			tb.Fatal(err)
		}
		change.Ops = append(change.Ops, annotation)
	}
	if writer != (record.Writer{}) {
		change.SetWriter(writer)
	}
	return change
}

// Add adds records, each in a change of its own.
func (s *Store) Add(records string) {
	s.tb.Helper()
	for text := range strings.SplitSeq(records, "; ") {
		if text != "" {
			s.Commit(Change(s.tb, record.OpAdd, text))
		}
	}
}

// Try applies a change, which may be refused.
func (s *Store) Try(change record.Change) record.Result {
	s.tb.Helper()
	change, _ = change.AtLevel(record.LatestLevel())
	return s.Apply(change)[0]
}

// Commit applies a change, and ends the test if it is refused.
func (s *Store) Commit(change record.Change) {
	s.tb.Helper()
	if res := s.Try(change); res.Status == record.Refused {
		s.tb.Fatalf("refused: %s", res.Reason)
	}
}

// State returns the current view. It is closed when the test ends.
func (s *Store) State() *store.View {
	view := s.View()
	s.tb.Cleanup(view.Close)
	return view
}

// Records returns the served and then the disabled records of the zone in a view, except for those
// at the apex.
func Records(view store.Reader) string {
	var texts []string
	list := func(set record.RRset, suffix string) {
		if set.Name.Equal(Apex) {
			return
		}

		annotations := view.AnnotationOf(Apex, set.Name, set.Type)
		for _, comment := range annotations.UserComments() {
			suffix += " +comment=" + comment.Text
		}

		name := strings.TrimSuffix(set.Name.String(), ".z.test.")
		for _, data := range set.Data {
			text := fmt.Sprintf("%s %d %s %s", name, set.TTL, zonefile.TypeString(set.Type), zonefile.FormatRData(set.Type, data))
			ownership := view.OwnershipsOf(Apex, set.Name, set.Type).Of(set.Type, data)
			if ownership.Owner != "" {
				text += " +owner=" + string(ownership.Owner)
			}
			if ownership.Expires != 0 {
				text += " +lease"
			}
			texts = append(texts, text+suffix)
		}
	}

	zone, ok := view.FindZone(Apex)
	if !ok {
		return "no zone"
	}
	for set := range view.RRsets(zone.ID, "") {
		list(set, "")
	}
	for set := range view.Annotations(Apex, "") {
		list(record.RRset{Name: set.Name, Type: set.Type, TTL: set.Annotation.TTL, Data: set.Annotation.Disabled}, " +disabled")
	}
	return strings.Join(texts, "; ")
}
