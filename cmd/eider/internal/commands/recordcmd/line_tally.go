package recordcmd

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// lineTally counts the results of the lines of a file. Lines of a transaction are counted when
// COMMIT is answered. One goroutine sends lines, another one reads the answers.
type lineTally struct {
	mu       sync.Mutex
	waiting  []sentLine // unanswered, in order
	queued   []int      // lines of the open transaction
	done     int
	failed   []int
	unknown  []int // they may have been applied
	notFound []int // there was nothing to remove or change
}

type sentLine struct {
	number int
	verb   string
}

// sent records a line that will be answered.
func (t *lineTally) sent(number int, verb string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting = append(t.waiting, sentLine{number, verb})
}

// answered records the answer to the oldest unanswered line.
func (t *lineTally) answered(a output.Answer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.waiting) == 0 {
		return // unexpected answer
	}

	line := t.waiting[0]
	t.waiting = t.waiting[1:]

	hasFailed := isFailure(a.Status)
	failed := &t.failed
	if isUnknown(a) {
		failed = &t.unknown
	}

	switch {
	case a.Status == "QUEUED":
		t.queued = append(t.queued, line.number)
	case line.verb == "COMMIT" && len(t.queued) > 0:
		if hasFailed {
			*failed = append(*failed, t.queued...)
		} else {
			t.done += len(t.queued)
		}
		t.queued = nil
	case hasFailed:
		*failed = append(*failed, line.number)
	case a.Status == "NOT-FOUND":
		t.notFound = append(t.notFound, line.number)
	case line.verb == "ABORT":
		t.queued = nil
	case !isControlVerb(line.verb):
		t.done++
	}
}

// isControlVerb reports whether a line controls the connection or a transaction, and is no change itself.
func isControlVerb(verb string) bool {
	switch verb {
	case "BEGIN", "COMMIT", "ABORT", "STATUS", "HELP", "QUIT":
		return true
	}
	return false
}

// String returns the summary: `499 done, 1 not found: line 7, 1 failed: line 250`.
func (t *lineTally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	not := slices.Concat(t.failed, t.queued)
	text := fmt.Sprintf("%d done", t.done)
	if len(t.notFound) > 0 {
		text += fmt.Sprintf(", %d not found: %s", len(t.notFound), lineList(t.notFound))
	}
	if len(not) > 0 {
		text += fmt.Sprintf(", %d failed: %s", len(not), lineList(not))
	}
	if len(t.unknown) > 0 {
		text += fmt.Sprintf(", %d with an unknown outcome: %s", len(t.unknown), lineList(t.unknown))
	}
	if len(t.waiting) > 0 { // the node closed the connection, or a QUIT preceded these lines
		var left []int
		for _, l := range t.waiting {
			left = append(left, l.number)
		}
		text += fmt.Sprintf(", %d unanswered: %s", len(left), lineList(left))
	}
	return text
}

// maxRanges is the maximum number of line ranges in a summary.
const maxRanges = 10

// lineList formats line numbers; consecutive lines form a range.
func lineList(lines []int) string {
	slices.Sort(lines)
	var parts []string
	for i := 0; i < len(lines); {
		first := i
		for i++; i < len(lines) && lines[i] == lines[i-1]+1; i++ {
		}
		if len(parts) == maxRanges {
			parts[maxRanges-1] += fmt.Sprintf(" and %d more", len(lines)-first)
			break
		}
		text := fmt.Sprint(lines[first])
		if i-first > 1 {
			text += fmt.Sprintf("-%d", lines[i-1])
		}
		parts = append(parts, text)
	}
	if len(lines) == 1 {
		return "line " + parts[0]
	}
	return "lines " + strings.Join(parts, ", ")
}
