package console

import (
	"fmt"
	"log/slog"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// MaxTransaction is the maximum number of lines between BEGIN and COMMIT. Long lines reach the size
// limit of a change (record.MaxChange) earlier.
const MaxTransaction = 10000

// transaction collects the lines between BEGIN and COMMIT.
type transaction struct {
	ops          []record.Op
	size         int                    // size of names and data in bytes; the maximum is record.MaxChange
	badLines     []int                  // numbers of the first invalid lines; if there are any, COMMIT fails
	moreBadLines int                    // number of further invalid lines
	invalidBegin bool                   // the BEGIN line was invalid
	options      operator.ChangeOptions // options of BEGIN
	notes        []string               // warnings that the responses to its lines already contained

	// With auto_zone, each line for a new zone starts with an OpZoneEnsure. Only the first is kept.
	ensured    map[record.Name]bool // apexes for which ops has an OpZoneEnsure
	skippedOps int                  // number of omitted ones, which QUEUED still counts
}

// maxBadLines is the maximum number of lines named by COMMIT.
const maxBadLines = 5

// addBadLine records an invalid line.
func (tx *transaction) addBadLine(line int) {
	if len(tx.badLines) == maxBadLines {
		tx.moreBadLines++
		return
	}
	tx.badLines = append(tx.badLines, line)
}

// badLinesSuffix formats the numbers of the invalid lines, like lineSuffix.
func (tx *transaction) badLinesSuffix() string {
	if len(tx.badLines) == 1 {
		return lineSuffix(tx.badLines[0])
	}
	text := " (lines " + strings.Trim(strings.ReplaceAll(fmt.Sprint(tx.badLines), " ", ", "), "[]")
	return text + phrase.AndMore(" ", tx.moreBadLines) + ")"
}

// add adds the ops of a line to the transaction, and returns the response to the line.
func (tx *transaction) add(ops []record.Op, line int) string {
	ops = tx.skipRepeatedEnsure(ops)
	if len(tx.ops)+len(ops) > MaxTransaction {
		tx.addBadLine(line)
		return fmt.Sprintf("ERROR: the maximum of %d lines per transaction is exceeded", MaxTransaction)
	}

	for i := range ops {
		tx.size += len(ops[i].Name)
		for _, rdata := range ops[i].Data {
			tx.size += len(rdata)
		}
	}
	if tx.size > record.MaxChange { // COMMIT would fail, so discard the ops
		tx.addBadLine(line)
		tx.ops = nil
		return fmt.Sprintf("ERROR: the maximum of %d bytes per transaction is exceeded; nothing of it will be done", record.MaxChange)
	}

	tx.ops = append(tx.ops, ops...)
	return fmt.Sprintf("QUEUED ops=%d", len(tx.ops)+tx.skippedOps)
}

// skipRepeatedEnsure returns the ops of a line without an OpZoneEnsure that an earlier line had, too.
func (tx *transaction) skipRepeatedEnsure(ops []record.Op) []record.Op {
	if ops[0].Kind != record.OpZoneEnsure {
		return ops
	}

	apex := ops[0].Zone
	if tx.ensured[apex] {
		tx.skippedOps++
		return ops[1:]
	}

	if tx.ensured == nil {
		tx.ensured = make(map[record.Name]bool)
	}
	tx.ensured[apex] = true
	return ops
}

// beginTransaction opens a transaction. It replaces one whose BEGIN was invalid, and makes any other fail.
func (s *lineSession) beginTransaction(options operator.ChangeOptions) reply {
	if s.tx != nil && !s.tx.invalidBegin {
		s.tx.addBadLine(s.line)
		return reply{text: "ERROR: a transaction is already open; use COMMIT or ABORT first"}
	}

	s.tx = &transaction{options: options}
	return reply{text: "OK begun"}
}

// endTransaction closes the transaction. It returns the change to propose, or the reason why there
// is none.
func (s *lineSession) endTransaction(commit bool) reply {
	tx := s.tx
	s.tx = nil
	switch {
	case tx == nil:
		return reply{text: "ERROR: no transaction is open; use BEGIN first"}
	case !commit:
		return reply{text: fmt.Sprintf("OK dropped=%d", len(tx.ops))}
	case len(tx.badLines) > 0:
		return reply{
			text: fmt.Sprintf("ERROR: invalid lines in the transaction: %d; nothing of it was done",
				len(tx.badLines)+tx.moreBadLines),
			lineNumbers: tx.badLinesSuffix(),
		}
	case len(tx.ops) == 0:
		return reply{text: "UNCHANGED nothing between BEGIN and COMMIT"}
	}

	change := newPendingChange(s.author, append(tx.ops, tx.options.Ops()...), nil)
	change.queuedNotes = tx.notes
	return reply{change: change}
}

// inputEnded logs an open transaction at the end of the input, where no response is possible.
func (s *lineSession) inputEnded() {
	if s.tx != nil && s.author == StdinAuthor {
		s.console.Log.Warn("transaction dropped: the input ended before COMMIT", slog.Int("line", s.line), slog.Int("ops", len(s.tx.ops)))
	}
}

// setTargetZone makes an op change the zone that a transaction names (ChangeOptions.Zone), even if
// the owner is in a child zone on the same cluster. Delegations need this, since their NS records
// are in the parent zone. The note warns if the record can only be glue.
func setTargetZone(op *record.Op, apex record.Name, view store.Reader) (note string) {
	if apex == "" || view == nil || !op.Name.In(apex) {
		return ""
	}

	closest, ok := view.ZoneOf(op.Name)
	if !ok || closest.Apex.Equal(apex) {
		return ""
	}
	if zone, ok := view.ZoneOf(apex); !ok || !zone.Apex.Equal(apex) {
		return "" // not a zone, only the origin of relative names
	}

	op.Zone = apex
	delegates := op.Name.Equal(closest.Apex) && (op.Type == record.TypeNS || op.Type == record.TypeDS)
	if op.WritesRecords() && !isTTLChange(op) && !delegates {
		note = fmt.Sprintf("in %s this record can only be glue: %s belongs to the child zone %s", apex, op.Name, closest.Apex)
	}
	return note
}
