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
		if len(letters) > len(name)+maxVerbDistance {
			continue
		}
		if d := operator.EditDistance(letters, name); d < distance {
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
