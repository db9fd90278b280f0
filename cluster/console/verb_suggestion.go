package console

import (
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/zonefile"
)

// maxVerbDistance is the maximum edit distance at which a misspelled verb is recognized.
const maxVerbDistance = 2

// suggestVerb returns the verb that an unknown first word probably means, and the end of the error
// message. Recognizing BEGIN matters most, since the following lines must be applied together or
// not at all.
func suggestVerb(line, word string) (v verb, suggestion string) {
	letters := strings.ToUpper(strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
			return r
		}
		return -1
	}, word))
	if _, err := zonefile.ParseRR(line, zonefile.LineOptions{}); err == nil {
		return verbNone, `; did you mean "ADD: ` + operator.Truncate(line) + `"?`
	}
	switch {
	case strings.ContainsRune(word, '.'):
		return verbNone, ""
	case strings.HasPrefix(letters, "BEGIN"), letters == "START", letters == "TRANSACTION", letters == "STARTTRANSACTION":
		return verbBegin, "; did you mean BEGIN?"
	}
	best, distance := "", maxVerbDistance+1
	for _, name := range [...]string{"BEGIN", "COMMIT", "ABORT", "REMOVE", "STATUS"} { // other verbs are too short
		if d := editDistance(letters, name); d < distance {
			best, distance = name, d
		}
	}
	switch best {
	case "":
		return verbNone, ""
	case "BEGIN":
		return verbBegin, "; did you mean BEGIN?"
	}
	return verbNone, "; did you mean " + best + "?"
}

// editDistance returns the number of insertions, deletions, substitutions and transpositions of
// adjacent letters between two short words (optimal string alignment).
func editDistance(a, b string) int {
	if len(a) > len(b)+maxVerbDistance {
		return len(a)
	}
	beforeLast, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], beforeLast[j-2]+1)
			}
		}
		beforeLast, last, row = last, row, beforeLast
	}
	return last[len(b)]
}
