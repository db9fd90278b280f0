// Package phrase builds the parts that many messages have in common. All packages may import it.
package phrase

import (
	"fmt"
	"strconv"
	"strings"
)

// AndMore returns the end of a shortened list: separator followed by "and 3 more". It returns ""
// unless omitted is positive.
func AndMore(separator string, omitted int) string {
	if omitted <= 0 {
		return ""
	}
	return separator + "and " + strconv.Itoa(omitted) + " more"
}

// ListFirst joins at most limit items and counts the others, as in "a, b and 3 more".
func ListFirst(items []string, limit int, separator string) string {
	listed := items[:min(len(items), limit)]
	return strings.Join(listed, separator) + AndMore(" ", len(items)-len(listed))
}

type integer interface {
	~int | ~int64 | ~uint32 | ~uint64
}

// Count formats a number and a noun for a message: "1 zone", "2 zones".
func Count[N integer](n N, noun string) string { return fmt.Sprintf("%d %s", n, Plural(n, noun)) }

// Plural returns noun if n is 1, and otherwise its regular plural: "keys", "queries".
func Plural[N integer](n N, noun string) string {
	if n == 1 {
		return noun
	}
	if stem, ok := strings.CutSuffix(noun, "ry"); ok {
		return stem + "ries"
	}
	return noun + "s"
}

// maxQuotedBytes is the maximum number of input bytes that an error message quotes.
const maxQuotedBytes = 60

// Truncate shortens an input for an error message.
func Truncate(s string) string {
	if len(s) <= maxQuotedBytes {
		return s
	}
	return strings.ToValidUTF8(s[:maxQuotedBytes], "") + "..."
}
