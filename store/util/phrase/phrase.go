// Package phrase builds the parts that many messages have in common. All packages may import it.
package phrase

import (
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
