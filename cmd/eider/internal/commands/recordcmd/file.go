package recordcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/usertext"
	"github.com/eider-dns/eider/zonefile"
)

const (
	// maxChangeData is the maximum size of the records in one change, in bytes. The rest of
	// record.MaxChange is for the author and for a zone that auto_zone creates.
	maxChangeData = record.MaxChange - 4<<10
	// opOverhead is the size of an operation without its owner and data, in bytes.
	opOverhead = 16
	// maxFileRecords is the maximum number of records to add from a file. Larger files should be
	// loaded as zones.
	maxFileRecords = 1 << 20
	// maxInputSize is the maximum size of standard input in bytes. It stops an endless stream.
	maxInputSize = 512 * maxFileRecords
	// maxSignedRecords is the number of records in a change if a larger one would need too many
	// signatures.
	maxSignedRecords = 1000
)

// addition is the line that adds a record, and its line number in the file.
type addition struct {
	text string
	line int

	op        record.Op  // equals text; see marked_file.go
	ownership *record.Op // for the mark of the record; usually nil
}

// addRecordsFromFile adds all records of --file, or none.
func addRecordsFromFile(c *cli.Context) error {
	if c.NArg() > 0 {
		return cmdline.Errorf(c, "unexpected argument %q: with --file all records come from the file", c.Args().First())
	}
	parts, err := readAdditions(c)
	var misuse *cmdline.Error
	switch {
	case errors.As(err, &misuse):
		return err
	case err != nil:
		return fmt.Errorf("%w; nothing was added", err)
	case len(parts) == 0:
		return fmt.Errorf("%s contains no records to add", fileName(c))
	case len(parts) > 1 && !c.Bool("split"):
		return fmt.Errorf("%s exceeds the limit of one change, %d bytes or %d records; nothing was added. "+
			"To add the records in %d changes, use --split",
			fileName(c), record.MaxChange, console.MaxTransaction, len(parts))
	}

	// Unlike the replies to lines, the result of a change has no notes about its records. A dry run prints them itself.
	withNode := dial.WithNode
	if slices.ContainsFunc(parts, hasMarks) && output.DryRunOf(c) == nil {
		withNode = command.WithNodeAndWarnings
	}
	return withNode(c, func(ctx context.Context, node *client.Client) error { return addParts(ctx, c, node, parts) })
}

// fileName returns the name of --file for messages.
func fileName(c *cli.Context) string {
	if name := c.String("file"); name != "-" {
		return name
	}
	return "standard input"
}

// readAdditions reads the whole file and splits it into parts that fit into one change each.
func readAdditions(c *cli.Context) (parts [][]addition, err error) {
	zone, err := cmdline.NameFlag(c, "zone")
	if err != nil {
		return nil, err
	}
	origin := cmp.Or(zone, record.Root) // relative to the root, names are absolute with or without a trailing dot

	list := additionList{hasDefaultTTL: c.IsSet("ttl"), ignoresMarks: optionsOf(c).Expires != 0, seen: map[string]bool{}}
	if text := c.String("ttl"); text != "" {
		if list.defaultTTL, err = zonefile.ParseTTL(text); err != nil {
			return nil, cmdline.Errorf(c, "--ttl: %w", err)
		}
	}

	var text []byte
	src := zoneload.Source{Path: c.String("file"), Origin: origin, Form: zonefile.RFC1035}
	if src.Path == "-" {
		text, err = io.ReadAll(io.LimitReader(c.App.Reader, maxInputSize+1))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", fileName(c), err)
		}
		if len(text) > maxInputSize {
			return nil, fmt.Errorf("%s has more than %d bytes; pass the name of a file to --file", fileName(c), maxInputSize)
		}
		if err := checkPasted(c, string(text)); err != nil {
			return nil, err
		}
		src = zoneload.UploadSource(fileName(c), origin, bytes.NewReader(text))
	}

	reader := zoneload.Reader{Part: true, Marked: true, SkipsInvalidMarks: list.ignoresMarks, Warn: output.WarningPrinter(c)}
	if err := reader.Read(src, list.add); err != nil {
		return nil, fmt.Errorf("%w%s", err, adviceForScript(src.Path, text))
	}

	if len(list.ended) > 0 {
		output.Warning(c, "%s: skipped records whose lease in the file has expired: %s; to add one permanently, remove its mark",
			fileName(c), lineList(slices.Compact(list.ended)))
	}
	return list.parts, nil
}

// updateLine matches a line that only a script for nsupdate has.
var updateLine = lazy.Regexp(`(?im)^\s*(update\s+(add|del|delete)\s|send\s*$)`)

// adviceForScript returns the end of the error for a file, or the text of standard input, that is a
// script for nsupdate. Otherwise it returns "".
func adviceForScript(path string, text []byte) string {
	if cmdline.IsFile(path) {
		const maxScript = 1 << 20
		text, _ = usertext.ReadFile(path, maxScript) // the advice is optional
	}
	return console.NsupdateAdvice(string(updateLine().Find(text)))
}

// additionList collects the records of a file in parts that fit into one change each.
type additionList struct {
	defaultTTL    uint32 // of --ttl
	hasDefaultTTL bool
	ignoresMarks  bool // --expires gives all records its lease

	parts   [][]addition
	room    int // number of bytes that the last part can still take
	freeOps int // the same for operations
	records int
	ended   []int           // lines of the records whose leases have ended
	seen    map[string]bool // RRsets whose TTL is set: the first record determines it, as in a zone file
}

// add checks a record, and appends its input line.
func (l *additionList) add(rr zonefile.RR) error {
	at := fmt.Sprintf("%s:%d", rr.File, rr.Line)
	repeated, hasOriginTwice := diagnose.RepeatedOrigin(rr.Name, rr.Type, rr.Data)
	l.records++
	switch {
	case rr.Type == record.TypeSOA:
		return fmt.Errorf("%s: unexpected SOA record; to load a whole zone, use `eider zone load` or `eider zone replace`", at)
	case hasOriginTwice:
		return fmt.Errorf("%s: %s contains the zone name twice; end absolute names with a dot", at, repeated)
	case l.records > maxFileRecords:
		return fmt.Errorf("%s: more than %d records; load them as a zone with `eider zone load` or `eider zone replace`",
			at, maxFileRecords)
	}

	ownership := ownershipOp(&rr)
	if l.ignoresMarks {
		ownership = nil
	}
	if ownership != nil && hasEnded(rr.Mark) {
		l.ended = append(l.ended, rr.Line)
		return nil
	}

	hasOwnTTL := rr.HasTTL
	if !hasOwnTTL && l.hasDefaultTTL {
		rr.TTL = l.defaultTTL
		rr.HasTTL = true
	}

	set := string(record.AppendTypeKey(rr.Name.Key(), rr.Type))
	if v, ok := record.SplitInView(rr.Data); ok && rr.Type == record.TypeView { // each view and type has its own TTL
		set += v.View + " " + zonefile.TypeString(v.Type)
		if !hasOwnTTL {
			v.TTL = rr.TTL
			rr.Data = v.RDataOf()
		}
	}

	text := zonefile.FormatRR(rr)
	op := record.AddOp("", rr.Name, rr.Type, rr.TTL, rr.Data)
	if !rr.HasTTL || l.seen[set] { // the RRset keeps its TTL
		op = op.WithFlags(record.OpKeepTTL)
		words := strings.SplitN(text, "\t", 3)
		text = words[0] + "\t" + words[2]
	}
	if len(text) > console.MaxLine-len("ADD: ") {
		return fmt.Errorf("%s: the record is longer than %d bytes", at, console.MaxLine)
	}
	l.seen[set] = true

	l.append(addition{text: "ADD: " + text, line: rr.Line, op: op, ownership: ownership})
	return nil
}

// append adds a record to the last part, or to a new one if that is full.
func (l *additionList) append(a addition) {
	ops := 1
	size := opOverhead + len(a.op.Name) + len(a.op.Data[0])
	if a.ownership != nil {
		ops++
		size += (&record.Change{Ops: []record.Op{*a.ownership}}).Size()
	}

	if len(l.parts) == 0 || l.room < size || l.freeOps < ops {
		l.parts = append(l.parts, nil)
		l.room = maxChangeData
		l.freeOps = console.MaxTransaction - 1 // one is reserved for a zone that auto_zone creates
	}

	last := len(l.parts) - 1
	l.parts[last] = append(l.parts[last], a)
	l.room -= size
	l.freeOps -= ops
}

// addParts adds the parts in order and stops at the first error. With --split it splits parts
// that would need too many signatures.
func addParts(ctx context.Context, c *cli.Context, node *client.Client, parts [][]addition) error {
	done := 0
	changed := false
	var serials []output.ZoneSerial // the latest of each changed zone
	for i := 0; i < len(parts); i++ {
		part := parts[i]
		reply, lineReplies, err := submitPart(ctx, node, optionsOf(c), part)
		if err != nil {
			return withPartialCount(err, done)
		}

		if len(part) > maxSignedRecords && c.Bool("split") && strings.Contains(reply, signer.TooManySignatures) {
			parts = slices.Replace(parts, i, i+1, slices.Collect(slices.Chunk(part, maxSignedRecords))...)
			i--
			continue
		}

		printNotes(c, part, lineReplies)
		answer := output.ParseAnswer(reply)
		if isFailure(answer.Status) {
			fmt.Fprintln(c.App.ErrWriter, formatFailure(done, changed, answer, parts[i:]))
			return withPartialCount(printAnswer(c, reply), done)
		}
		if err := printAnswer(c, reply); err != nil {
			return err
		}

		done += len(part)
		changed = changed || answer.Status == "OK"
		isOutdated := func(z output.ZoneSerial) bool {
			return slices.ContainsFunc(answer.Zones, func(newer output.ZoneSerial) bool { return newer.Zone == z.Zone })
		}
		serials = slices.Concat(answer.Zones, slices.DeleteFunc(serials, isOutdated))
	}

	fmt.Fprintln(c.App.ErrWriter, formatAdded(done, changed))

	// A response line names a limited number of zones.
	if c.IsSet("wait") && len(serials) >= record.MaxResultZones {
		var err error
		if serials, err = zonesOfAdditions(ctx, node, slices.Concat(parts...)); err != nil {
			return fmt.Errorf("the change succeeded, but its zones cannot be listed for --wait: %w", err)
		}
	}
	return command.WaitForSecondaries(c, node, serials...)
}

// submitPart adds the records of a part in one change. It returns the outcome, and any replies to its lines.
func submitPart(ctx context.Context, node *client.Client, options operator.ChangeOptions, part []addition,
) (outcome string, lineReplies []string, err error) {
	if hasMarks(part) {
		outcome, err = proposeMarked(ctx, node, options, part)
		return outcome, nil, err
	}

	lines := make([]string, len(part))
	for i := range part {
		lines[i] = part[i].text
	}
	replies, err := sendLines(ctx, node, inTransaction(options, lines))
	if err != nil {
		return "", nil, err
	}
	return outcomeOf(replies), replies[1 : len(replies)-1], nil
}

// zonesOfAdditions returns the zones that contain records, with their current serials.
func zonesOfAdditions(ctx context.Context, node *client.Client, records []addition) ([]output.ZoneSerial, error) {
	all := zonesByKey{}
	_, err := node.Zones(ctx, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		if err == nil {
			all[string(apex.Key())] = record.Zone{Apex: apex, Serial: z.Serial}
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	var serials []output.ZoneSerial
	isListed := map[record.Name]bool{}
	for _, a := range records {
		if zone, ok := record.ZoneFor(all, a.op.Name, a.op.Type); ok && !isListed[zone.Apex] {
			isListed[zone.Apex] = true
			serials = append(serials, output.ZoneSerial{Zone: zone.Apex.String(), Serial: zone.Serial})
		}
	}
	return serials, nil
}

// zonesByKey has zones by the key of their apex.
type zonesByKey map[string]record.Zone

// ZoneOf implements record.Zones.
func (zones zonesByKey) ZoneOf(name record.Name) (record.Zone, bool) {
	for key := name.Key(); ; key = record.ParentKey(key) {
		if zone, ok := zones[string(key)]; ok || len(key) == 0 {
			return zone, ok
		}
	}
}

// outcomeOf takes the replies to a transaction: those to BEGIN, to the lines of a part, and to COMMIT.
// It returns the last failure of a line, or else the reply to COMMIT.
func outcomeOf(replies []string) string {
	for _, reply := range slices.Backward(replies[1 : len(replies)-1]) {
		if isFailure(output.ParseAnswer(reply).Status) {
			return reply
		}
	}
	return replies[len(replies)-1]
}

// printNotes prints the notes in the replies to the lines of a part, unless the reader of the file has.
func printNotes(c *cli.Context, part []addition, replies []string) {
	for i, reply := range replies {
		answer := output.ParseAnswer(reply)
		if !isFailure(answer.Status) && answer.Reason != "" && !output.IsFileWarning(c, answer.Reason) {
			output.Notice(c, "%s:%d: %s", fileName(c), part[i].line, answer.Reason)
		}
	}
}

// formatFailure returns the summary after a failure of the first of the remaining parts.
func formatFailure(accepted int, changed bool, failure output.Answer, remaining [][]addition) string {
	var counts []string
	count := func(what string, records []addition) {
		lines := make([]int, len(records))
		for i, a := range records {
			lines[i] = a.line
		}
		counts = append(counts, fmt.Sprintf("%d %s: %s", len(records), what, lineList(slices.Compact(lines))))
	}
	switch {
	case !isUnknown(failure) || changed:
		counts = append(counts, formatAdded(accepted, changed))
	case accepted > 0:
		counts = append(counts, fmt.Sprintf("%d already present", accepted))
	}
	if isUnknown(failure) {
		count("with an unknown outcome", remaining[0])
		remaining = remaining[1:]
	}
	if len(remaining) > 0 {
		count("not added", slices.Concat(remaining...))
	}
	return strings.Join(counts, ", ")
}

// formatAdded formats the number of accepted records. The answer to a change does not say which of
// its records existed before, unless all did.
func formatAdded(accepted int, changed bool) string {
	switch {
	case accepted > 0 && !changed:
		return fmt.Sprintf("0 added, %d already present", accepted)
	case accepted > 1:
		return fmt.Sprintf("%d added or already present", accepted)
	}
	return fmt.Sprintf("%d added", accepted)
}

// withPartialCount adds the number of records added before an error.
func withPartialCount(err error, done int) error {
	var quiet exit.QuietError
	if done == 0 || errors.As(err, &quiet) {
		return err
	}
	return fmt.Errorf("%w; %s already added, and you can repeat the command",
		cmp.Or(err, errors.New("failed")), phrase.Count(done, "record"))
}

// checkPasted returns an error if standard input is a terminal, which has cut a line of text.
func checkPasted(c *cli.Context, text string) error {
	if !output.IsTerminal(c.App.Reader) {
		return nil
	}

	for i, line := range strings.Split(text, "\n") {
		if err := console.CheckUncut(line); err != nil {
			return fmt.Errorf("%s:%d: %w; pass the name of a file to --file", fileName(c), i+1, err)
		}
	}
	return nil
}
