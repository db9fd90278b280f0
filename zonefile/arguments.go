package zonefile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// This file parses records in the arguments of a command:
//
//	NAME [TTL] [CLASS] TYPE DATA...
//
// The *head* extends to the type. It has the syntax of a line, so an argument may contain several
// fields, as in "IN A". But no argument may hide or extend into the next one: `remove "www;" TXT` is
// an error, and not the removal of all types. The *data* gets back the quotes that the shell has removed
// (quote_args.go). It has the fields of one record, or one record in each argument.

// ArgPurpose is the operation for which a command takes records.
type ArgPurpose int

const (
	// ToAdd reads several texts as the strings of one record.
	ToAdd ArgPurpose = iota
	// ToSet reads several quoted texts as several records, and refuses several unquoted ones.
	ToSet
	// ToSelect is like ToAdd, for existing records. Type and data are optional, as for ParseTarget.
	ToSelect
)

// ArgRecords are the records that the arguments of a command describe.
type ArgRecords struct {
	Name    record.Name
	View    string // empty for all clients
	Type    record.Type
	HasType bool
	IsAny   bool   // the type was given as ANY; HasType is then false
	TTL     uint32 // in seconds
	HasTTL  bool
	Data    [][]byte

	Notes       []string      // about converted names and probable mistakes
	Unqualified []record.Name // the owner and the targets that were read as absolute without a final dot
	IfAbsolute  record.Name   // what a relative owner would be as an absolute name, if it looks like one and has no note
}

// NameWord returns the name and the view as a word of a line.
func (r *ArgRecords) NameWord() string {
	name := string(appendNameText(nil, r.Name))
	if r.View != "" {
		name += string(viewSeparator) + r.View
	}
	return name
}

// Lines returns each record in the canonical form for ParseRR. Without data, it returns one line for
// ParseTarget. The lines have no comments and no control characters.
func (r *ArgRecords) Lines() (lines []string) {
	head := r.NameWord()
	if r.HasTTL {
		head += fmt.Sprintf(" %d", r.TTL)
	}

	switch {
	case !r.HasType:
		return []string{head}
	case r.Type == record.Nothing:
		return []string{head + " " + record.NothingText}
	case len(r.Data) == 0:
		return []string{head + " " + TypeString(r.Type)}
	}

	for _, data := range r.Data {
		lines = append(lines, head+" "+TypeString(r.Type)+" "+FormatRData(r.Type, data))
	}
	return lines
}

// ParseArgs parses the records in the arguments of a command. It ignores a carriage return at the end
// of an argument. If zone is empty, all names are absolute. Otherwise they follow the rules of
// TypedParser, except that a target which could be relative or absolute is an error.
func ParseArgs(args []string, zone record.Name, purpose ArgPurpose) (ArgRecords, error) {
	p := argParser{zone: zone, purpose: purpose}
	for _, arg := range args {
		p.args = append(p.args, strings.TrimRight(arg, "\r"))
	}

	if err := p.parse(); err != nil {
		return ArgRecords{}, errors.New(err.What) // a column means nothing in arguments
	}
	return p.out, nil
}

type argParser struct {
	args    []string
	zone    record.Name
	purpose ArgPurpose
	out     ArgRecords
}

func argErrorf(format string, a ...any) *Error { return token{}.errorf(format, a...) }

func (p *argParser) addNote(note string) {
	if !slices.Contains(p.out.Notes, note) {
		p.out.Notes = append(p.out.Notes, note)
	}
}

func (p *argParser) newLine(text string) *lineParser {
	return &lineParser{text: []byte(text), rdata: rdataParser{origin: p.zone, absolute: p.zone == "", dottedIsAbsolute: true}}
}

// locate returns the argument at an offset of the joined arguments, and the offset within it.
func locate(args []string, offset int) (index, within int) {
	for offset > len(args[index]) {
		offset -= len(args[index]) + len(" ")
		index++
	}
	return index, offset
}

func (p *argParser) parse() *Error {
	// Scripts pass optional words as "$OPTION". But with a zone, the TTL after an empty name would become the name.
	skipsEmpty := p.zone == "" && p.purpose != ToSelect
	for skipsEmpty && len(p.args) > 3 && p.args[0] == "" {
		p.args = p.args[1:]
	}
	if len(p.args) == 0 || strings.TrimSpace(p.args[0]) == "" {
		return argErrorf("argument 1 is empty; expected a name")
	}
	if strings.HasPrefix(p.args[0], "#") { // names are printed without this escape
		p.args[0] = `\` + p.args[0]
	}

	// Only pasted data may have several lines. The head is checked once its end is known.
	joined := strings.Join(p.args, " ")
	head := p.newLine(strings.ReplaceAll(joined, "\n", " "))
	err := p.parseHead(head)
	if last, _ := locate(p.args, head.commentAt); head.commentAt > 0 && last < len(p.args)-1 {
		return hiddenArgumentsError(p.args[last])
	}
	if err = cmp.Or(checkOneLine(joined[:head.pos]), err); err != nil {
		return err
	}

	typeAt, typeEnd := locate(p.args, head.pos)
	if err := p.checkNoneEmpty(typeAt); err != nil {
		return err
	}
	if !p.out.HasType {
		return nil
	}
	return p.parseData(typeAt, typeEnd)
}

func hiddenArgumentsError(arg string) *Error {
	return argErrorf("the ; or # in %.80q would make a comment of the next arguments; remove it, or escape it with a backslash", arg)
}

func checkOneLine(text string) *Error {
	if strings.ContainsAny(text, "\r\n") {
		return argErrorf(`expected one line of text, got a line break; if it is intended, write \010 or \013 within double quotes`)
	}
	return nil
}

// checkNoneEmpty refuses an empty argument in a selection, unless it is a field such as the expression
// of a NAPTR record. It is probably an unset shell variable, without which more would be selected.
func (p *argParser) checkNoneEmpty(typeAt int) *Error {
	if p.purpose != ToSelect {
		return nil
	}

	for i, arg := range p.args {
		isField := i > typeAt && isInnerTextField(p.out.Type, p.args[typeAt+1:], i-typeAt-1)
		if arg == "" && !isField {
			return argErrorf(`argument %d is empty; write an empty string as '""'`, i+1)
		}
	}
	return nil
}

// parseHead parses the fields up to the type.
func (p *argParser) parseHead(line *lineParser) *Error {
	parseOwner := p.parseAbsoluteOwner
	if p.zone != "" {
		parseOwner = p.parseRelativeOwner
	}
	if err := parseOwner(line); err != nil {
		return err
	}
	if line.pos > len(p.args[0]) {
		return argErrorf("expected a character after the backslash at the end of %.80q", p.args[0])
	}
	p.out.View = line.view
	LineOptions{Warn: p.addNote}.warn(&line.rdata)

	if p.purpose == ToSelect {
		line.skipSpace()
		p.out.IsAny = line.consumeAny()
		if p.out.IsAny || line.pos == len(line.text) {
			return line.expectEndAfterAny()
		}
	}

	h, err := line.parseHeader(exampleRecord)
	if err != nil {
		return err
	}
	p.out.Type = h.typ
	p.out.HasType = true
	p.out.TTL = h.ttl
	p.out.HasTTL = h.hasTTL

	if p.out.View != "" && p.purpose != ToSelect {
		_, _, err = wrapInView(p.out.View, &h, h.ttl, nil)
	}
	return err
}

const msgApexNeedsZone = "@ stands for the apex only with --zone ZONE; add that option, or write the name in full"

func (p *argParser) parseAbsoluteOwner(line *lineParser) (err *Error) {
	if p.args[0] == "@" {
		return argErrorf(msgApexNeedsZone)
	}
	if p.out.Name, err = line.parseOwner(exampleRecord); err != nil {
		return err
	}

	name, _ := splitView(token{text: line.text[:line.pos]})
	if endsWithOrigin(name) {
		return argErrorf(msgApexNeedsZone)
	}
	if !hasFinalDot(name) {
		p.out.Unqualified = append(p.out.Unqualified, p.out.Name)
	}
	if line.ownerHasAt && p.purpose != ToSelect {
		p.addNote(misplacedViewNote(p.out.Name))
	}
	return nil
}

func (p *argParser) parseRelativeOwner(line *lineParser) *Error {
	name, _, err := line.next()
	if err != nil || len(name.text) == 0 { // a form would take an empty name for the apex
		return cmp.Or(err, name.expected("a name"))
	}
	if _, isAddress := parseIPv4(name.text); p.zone.In(ipv4ReverseTree) && isAddress {
		return argErrorf("%s is an address; write its name relative to the zone %s, such as its last number", name.text, p.zone)
	}

	var rr Typed
	form := TypedParser{Zone: p.zone}
	if err := form.parseOwner(&rr, name); err != nil {
		return err
	}
	p.out.Name = rr.Name
	line.view = rr.View

	for _, warning := range form.Warnings {
		p.addNote(warning.Text)
	}
	typed, _ := splitView(name)
	absolute, _ := ParseName(string(typed.text))
	if len(form.Warnings) == 0 && absolute != rr.Name && DomainSuffix(absolute.String()) {
		p.out.IfAbsolute = absolute
	}

	if !isASCII(name.text) {
		line.rdata.converted.add(name, []byte(rr.Name))
	}
	return nil
}

var ipv4ReverseTree = record.MustName("in-addr.arpa.")

func hasFinalDot(name token) bool {
	_, err := appendName(nil, name, "", false, "a name")
	return err == nil
}
