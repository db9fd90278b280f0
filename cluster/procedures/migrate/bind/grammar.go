package bind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/util/suggest"
)

// The parser accepts any sequence of words as a statement. A stray word or a missing semicolon would
// therefore turn the next statement into arguments, and the import would ignore it, although it
// might restrict access. The checks in this file reject such a configuration.

// topLevelNames are the names of top-level statements.
var topLevelNames = strings.Fields("acl controls dlz dnssec-policy dyndb http include key key-store logging managed-keys options " +
	"parental-agents plugin primaries masters remote-servers server statistics-channels template tls trust-anchors trusted-keys view zone")

// inlineKeywords are statement names that also occur inside other statements.
var inlineKeywords = strings.Fields("port tls http dscp dnsrps-enable")

// checkTopLevelName returns an error for a top-level statement that named does not know, or that
// starts with a stray word, such as a pasted prompt.
func (p *parser) checkTopLevelName(s *statement, depth int) error {
	isKnown := func(name string) bool { return slices.Contains(topLevelNames, name) }
	isTopLevel := depth == 0 && !p.isInBlock
	if !isTopLevel {
		return nil
	}
	if isKnown(s.name()) {
		return checkStrayName(s, isKnown)
	}

	if err := checkStrayWords(s, isKnown); err != nil {
		return err
	}
	if slices.Contains(p.ignored, s.name()) {
		return plan.CheckName(s.at, s.words[0].label())
	}

	name := plan.Truncate(s.words[0].label())
	return s.errorf("unknown top-level statement %q; correct it, or delete it if it is stray text; "+
		"if it belongs there and restricts no access, use `--ignore %s`", name, suggest.Word(strings.ToLower(name)))
}

// checkOptionNames returns an error if stray text hides a statement of an options, view or zone block.
// Other unknown options are accepted here, and get a remark from [reader.checkOptions].
func checkOptionNames(block []statement) error {
	isKnown := func(name string) bool {
		_, ok := blockOptions[name]
		return ok
	}
	startsOption := func(name string) bool { return isKnown(name) && !slices.Contains(inlineKeywords, name) }

	for i := range block {
		s := &block[i]
		err := checkStrayName(s, startsOption)
		if !isKnown(s.name()) {
			err = cmp.Or(checkStrayWords(s, startsOption), plan.CheckName(s.at, s.words[0].label()))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkStrayWords returns an error if a known name follows the unknown name of s outside braces.
func checkStrayWords(s *statement, isKnown func(name string) bool) error {
	for _, w := range s.words[1:] {
		if !w.quoted && isKnown(strings.ToLower(w.text)) {
			return strayWordError(s, &w)
		}
	}
	return nil
}

// namingStatements are followed by a name that the user chooses, and by further words.
var namingStatements = strings.Fields("acl disable-algorithms disable-ds-digests dlz dnssec-lookaside dnssec-must-be-secure " +
	"dnssec-policy dyndb http key key-store masters parental-agents primaries remote-servers template tkey-dhkey tls view zone")

// checkStrayName returns an error if the first word of s is stray although it is a known name: the
// second word is a known name, too, and starts the real statement. That word can also be a name
// that the user has chosen, as in `key zone { ... };`. It counts as one if it follows one of the
// [namingStatements] in the same line, and no quoted name follows it.
func checkStrayName(s *statement, isKnown func(name string) bool) error {
	if len(s.words) < 3 { // no statement consists of one word
		return nil
	}

	next := &s.words[1]
	isArgument := next.quoted || !isKnown(strings.ToLower(next.text))
	if isArgument || (s.name() == "dnstap-output" && next.is("file")) {
		return nil
	}

	hasOwnName := s.words[2].quoted && s.name() != "dyndb" // in dyndb, the quoted word after the name is a path
	isName := slices.Contains(namingStatements, s.name()) && next.line == s.words[0].line && !hasOwnName
	if isName {
		return nil
	}
	return strayWordError(s, next)
}

// strayWordError returns the error for stray words at the start of s. hidden is the first word of
// the statement that they hide.
func strayWordError(s *statement, hidden *word) error {
	return s.errorf("stray word %q before the %q statement in line %d; delete the text up to that statement",
		plan.Truncate(s.words[0].label()), hidden.text, hidden.line)
}

// checkSemicolon returns an error if s is two statements with a missing semicolon. The second would
// be ignored, and it might restrict access. named also rejects such a file.
func (p *parser) checkSemicolon(s *statement, depth int) error {
	names := topLevelNames
	if depth > 0 {
		if _, known := blockOptions[s.name()]; !known {
			return nil
		}
		names = nil
	}

	afterBlock := false // the previous word is a block, which ends most statements
	for i := range s.words {
		w := &s.words[i]
		isBare := !w.quoted && !w.braces
		startsStatement := i > 1 && isBare && !slices.Contains(inlineKeywords, strings.ToLower(w.text))
		if startsStatement && names == nil {
			_, startsStatement = blockOptions[strings.ToLower(w.text)]
		} else if startsStatement {
			startsStatement = slices.Contains(names, strings.ToLower(w.text))
		}

		followsTopLevelBlock := afterBlock && depth == 0
		followsIncludedFile := s.name() == "include" && i > 1
		if startsStatement || followsTopLevelBlock || followsIncludedFile {
			return p.errorAt(int(w.line), int(w.column), "missing \";\" before %q", plan.Truncate(w.label()))
		}
		afterBlock = w.braces
	}
	return nil
}

// mustBeUnique reports whether a statement may occur only once in a block. These statements affect
// access, so the reader must not guess which one applies.
func mustBeUnique(name string) bool {
	return strings.HasPrefix(name, "allow-") || strings.HasPrefix(name, "match-") ||
		slices.Contains([]string{"blackhole", "update-policy", "type", "file", "primaries", "masters"}, name)
}

// checkDuplicates returns an error if block repeats a statement that must be unique, as named does.
func (p *parser) checkDuplicates(block []statement) error {
	for i := range block {
		name := block[i].name()
		if !mustBeUnique(name) || block[i].words[0].quoted {
			continue
		}
		if k := slices.IndexFunc(block[:i], func(s statement) bool { return s.name() == name }); k >= 0 {
			return block[i].errorf("duplicate %q, first defined in line %d", name, block[k].at.Line)
		}
	}
	return nil
}

// label returns the text of w for messages.
func (w *word) label() string {
	if w.braces {
		return "{"
	}
	return w.text
}
