package zonefile

import (
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// In zone files written by Eider, the generated addresses of a POOL or an ALIAS are ordinary
// records. The POOL or ALIAS itself is in a comment that only Eider parses.

// localPrefix starts such a comment. Syntax errors after it are reported as in any other line.
var localPrefix = []byte(";$ ")

// parsePool parses the rdata of a POOL.
func (r *rdataParser) parsePool(head token, tokens []token) *Error {
	if len(tokens) == 0 {
		return endOf(head, tokens).errorf("expected addresses, got the end of the record; for example: %s", example(record.TypePool))
	}
	words := make([]string, len(tokens))
	for i, t := range tokens {
		words[i] = string(t.text)
	}
	p, err := record.ParsePool(strings.Join(words, " "))
	if err != nil {
		return tokens[0].errorf("%v", err)
	}
	r.wire = append(r.wire, p.String()...)
	return nil
}
