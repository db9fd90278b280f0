package zonefile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// argData is the data of one record in arguments.
type argData struct {
	wire      []byte
	isOmitted bool // a selection has only white space or a comment

	notes       []string
	unqualified []record.Name
	commentAt   int // offset of the comment plus one, or 0 if there is none
}

// parseData parses the records after the type, which ends at the offset typeEnd of the argument typeAt.
func (p *argParser) parseData(typeAt, typeEnd int) *Error {
	typed := p.args[typeAt+1:]
	words := quoteData(p.out.Type, typed)

	// After a type that shares its argument, as in "IN TXT", the words of a text or the whole data of
	// another type are pieces of a line, which needs no further quotes.
	attached := strings.TrimLeft(p.args[typeAt][typeEnd:], " \t")
	sharesArgument := strings.ContainsAny(p.args[typeAt], " \t")
	isText := hasStrings(p.out.Type)
	hasPiecesOfLine := len(typed) == 1
	if isText {
		hasPiecesOfLine = len(typed) > 1
	}

	switch {
	case attached != "":
		typed = slices.Concat([]string{attached}, typed)
		words = typed
	case sharesArgument && hasPiecesOfLine:
		words = typed
	}

	joined := strings.Join(words, " ")
	if err := checkOneLine(joined); err != nil {
		return err
	}

	together, errTogether := p.parseRecord(joined)
	if together.commentAt > 0 {
		at, _ := locate(words, together.commentAt-1)
		switch hidesArguments := at < len(words)-1; {
		case hidesArguments && at == 0 && attached != "":
			return hiddenArgumentsError(p.args[typeAt])
		case hidesArguments:
			together.notes = append(together.notes, fmt.Sprintf("%.80q is a comment, which is ignored", joined[together.commentAt-1:]))
		}
	}

	if together.isOmitted {
		// A value from a list, such as "#192.0.2.1" or " ", must not select the whole RRset.
		isRemark := len(words) > 1 && (words[0] == "#" || words[0] == ";")
		mayBeData := typeAt < len(p.args)-1 && !isRemark
		if mayBeData || (isText && len(words) > 0) {
			return argErrorf("expected the data of a record, got %.80q; to select the whole RRset, end with the type", joined)
		}
		p.out.Notes = append(p.out.Notes, together.notes...)
		return nil
	}

	records, err := p.chooseRecords(typed, words, together, errTogether)
	for _, data := range records {
		p.out.Data = append(p.out.Data, data.wire)
		p.out.Unqualified = append(p.out.Unqualified, data.unqualified...)
		for _, note := range data.notes {
			p.addNote(note)
		}
	}
	if err == nil && isText {
		p.noteFieldsInText(typed)
	}
	return err
}

// chooseRecords decides whether arguments are one record or several. words are the typed arguments with
// their quotes restored, and together is the result of parsing them as one record.
func (p *argParser) chooseRecords(typed, words []string, together argData, errTogether *Error) ([]argData, *Error) {
	t := p.out.Type
	one := []argData{together}
	isOneCNAME := t == record.TypeCNAME && p.purpose != ToSet // scripts expect the node's refusal of such an RRset
	isSingleton := t.IsAddressSource() || isOneCNAME || t == record.TypeSOA
	isRepetition := errTogether != nil && len(slices.CompactFunc(slices.Clone(words), strings.EqualFold)) == 1
	if len(words) < 2 || (isSingleton && !isRepetition) {
		return one, errTogether
	}

	var each []argData
	for _, word := range words {
		data, err := p.parseRecord(word)
		isList := t.Address() || len(each) > 0
		if err != nil && errTogether != nil && isList { // this argument is wrong, not their number
			return nil, err
		}

		// A misplaced TTL, type or glue address would be a valid target.
		_, isAddress := parseIPv4([]byte(word))
		isGlue := isAddress && t == record.TypeNS
		isMisplaced := len(Targets(t, data.wire)) > 0 && (isHeadField(word) || isGlue)
		if err != nil || data.isOmitted || isMisplaced {
			return one, errTogether
		}
		each = append(each, data)
	}

	if errTogether != nil || t.Address() {
		return each, nil
	}
	areSeveral, err := p.resolveAmbiguity(typed, words)
	if areSeveral {
		return each, nil
	}
	return one, err
}

// resolveAmbiguity decides about arguments that are valid both as one record and as several.
func (p *argParser) resolveAmbiguity(typed, words []string) (areSeveral bool, _ *Error) {
	// As it was typed, an argument shows by its quotes or spaces that it is a whole record.
	areWhole := true
	for i, word := range words {
		hasSeveralFields := strings.ContainsAny(word, " \t") && word == typed[i]
		areWhole = areWhole && (hasSeveralFields || strings.HasPrefix(strings.TrimLeft(typed[i], "( "), `"`))
	}

	typeName := TypeString(p.out.Type)
	parts := partsOf(p.out.Type)
	switch {
	case !areWhole && p.purpose == ToSet:
		return false, argErrorf(`%d arguments could be one %s record or %[1]d; `+
			`for one record use one argument, such as '"a" "b"', for several quote each, such as '"a"' '"b"'`, len(words), typeName)
	case areWhole && len(parts) > 1 && !parts[1].Optional: // a second SSHFP record is not the rest of a fingerprint
		return true, nil
	case p.purpose == ToSet:
		p.addNote(fmt.Sprintf("the %d arguments are %[1]d %s records; for one record with several strings, use one argument",
			len(words), typeName))
		return true, nil
	case strings.HasPrefix(words[0], `"`) && !slices.ContainsFunc(typed, isHeadField):
		p.addNote(fmt.Sprintf("the %d arguments are the strings of one %s record; for several records, repeat the command for each",
			len(words), typeName))
	}
	return false, nil
}

// isHeadField reports whether a word looks like a TTL, a class or a type, and not like data.
func isHeadField(word string) bool {
	_, isTTL := ParseSeconds(strings.TrimPrefix(word, "ttl="))
	_, isType := ParseType(word)
	isUpperCaseType := isType && word == strings.ToUpper(word)
	return isTTL || word == "IN" || isUpperCaseType
}

// noteFieldsInText adds notes about a TTL or a type among the arguments of a text. The parser of the
// data cannot, since it takes the restored quotes for those of the user.
func (p *argParser) noteFieldsInText(typed []string) {
	texts := make([]token, len(typed))
	for i, arg := range typed {
		words := strings.Fields(arg)
		isProse := len(words) > 1 && !slices.ContainsFunc(words, isUsualTTL)
		texts[i] = token{text: []byte(arg), quoted: isProse || hasTextSyntax([]byte(arg))}
	}
	if note := misplacedTTLNote(texts); note != "" && typed[0] != `\#` {
		p.addNote(note)
	}

	if t, _ := ParseType(typed[0]); len(typed) > 1 && hasStrings(t) {
		p.addNote(fmt.Sprintf("%s is part of the text, and the name is %s; write the name and its zone as one word", typed[0], p.out.Name))
	}
}

// parseRecord parses the data of one record.
func (p *argParser) parseRecord(text string) (data argData, _ *Error) {
	t := p.out.Type
	line := p.newLine(" " + text) // lineParser.commentAt cannot be 0
	tokens, err := line.rdataTokens(t)
	data.commentAt = line.commentAt
	if err != nil {
		return data, err
	}
	if rest := strings.TrimLeft(text, " \t"); p.purpose == ToSelect && (rest == "" || startsComment(rest)) {
		data.isOmitted = true
		return data, nil
	}

	var names []token
	line.rdata.onName = func(name token) { names = append(names, name) }
	wire, err := line.rdata.parse(t, token{}, tokens)
	if err == nil && p.purpose != ToSelect {
		err = line.rdata.checkInterop(p.out.Name, t, token{})
	}
	if err != nil {
		return data, err
	}

	data.wire = wire
	LineOptions{Warn: func(note string) { data.notes = append(data.notes, note) }}.warn(&line.rdata)
	data.unqualified, err = p.checkTargets(slices.DeleteFunc(names, hasFinalDot), wire)
	return data, err
}

// checkTargets takes the names without a final dot in the data of a record. With a zone, it refuses the
// ambiguous ones. Without one, it returns those that are targets.
func (p *argParser) checkTargets(names []token, wire []byte) (unqualified []record.Name, _ *Error) {
	for _, typed := range names {
		encoded, err := appendName(nil, typed, "", true, "a name")
		name := record.Name(encoded)
		switch {
		case endsWithOrigin(typed) && p.zone == "" && p.purpose != ToSelect:
			return nil, argErrorf(msgApexNeedsZone)
		case err != nil, endsWithOrigin(typed): // it is @, or relative to that
		case p.zone == "":
			if slices.Contains(Targets(p.out.Type, wire), name) {
				unqualified = append(unqualified, name)
			}
		case p.isAmbiguous(name):
			return nil, argErrorf("the target %s could be absolute or relative to the zone; write %s or %s%s", typed, name, name, p.zone)
		}
	}
	return unqualified, nil
}

// isAmbiguous reports whether a target without a final dot may be meant as absolute or as relative.
func (p *argParser) isAmbiguous(name record.Name) bool {
	if name.Labels() == 1 {
		return name.Equal(p.zone)
	}

	isHostOfReverseZone := p.zone.IsReverse() && p.out.Type != record.TypeCNAME && DomainSuffix(name.String())
	return !name.In(p.zone) && !isHostOfReverseZone
}
