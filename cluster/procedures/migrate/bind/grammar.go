package bind

import (
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
)

// topLevelNames are the names of top-level statements.
var topLevelNames = strings.Fields("acl controls dlz dnssec-policy dyndb http include key key-store logging managed-keys options " +
	"parental-agents plugin primaries masters remote-servers server statistics-channels template tls trust-anchors trusted-keys view zone")

// inlineKeywords are statement names that also occur inside other statements.
var inlineKeywords = strings.Fields("port tls http dscp dnsrps-enable")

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
			w := block[i].words[0]
			return fmt.Errorf("%s:%d:%d: duplicate %q, first defined in line %d",
				block[i].at.File, w.line, w.column, name, block[k].at.Line)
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
