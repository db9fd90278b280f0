package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// ManualRow returns the last cell of the row that starts with symptom in a page of the manual.
func ManualRow(t *testing.T, page, symptom string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/" + page + ".md")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "| "+symptom) {
			cells := strings.Split(strings.TrimSuffix(strings.TrimSpace(line), " |"), " | ")
			return cells[len(cells)-1]
		}
	}
	t.Fatalf("docs/%s.md has no row %q", page, symptom)
	return ""
}

var (
	backquotedPattern           = regexp.MustCompile("`([^`]+)`")
	parenthesizedCommandPattern = regexp.MustCompile(`\((eider [^);]+)`)
)

// CommandsIn returns the eider commands in backquotes or parentheses in text.
func CommandsIn(text string) (list []string) {
	for _, m := range backquotedPattern.FindAllStringSubmatch(text, -1) {
		if strings.HasPrefix(m[1], "eider ") {
			list = append(list, m[1])
		}
	}
	for _, m := range parenthesizedCommandPattern.FindAllStringSubmatch(text, -1) {
		list = append(list, m[1])
	}
	return list
}

// ManualBlock returns the only code block that follows a comment starting with marker.
func ManualBlock(t *testing.T, marker string) string {
	t.Helper()
	blocks := ManualBlocks(t, marker)
	require.Len(t, blocks, 1, "README.md and docs/*.md have %d blocks marked %q, want 1", len(blocks), marker)
	return blocks[0]
}

// ManualBlocks returns the code blocks in docs/*.md and README.md that follow a comment starting
// with marker.
func ManualBlocks(t *testing.T, marker string) (blocks []string) {
	t.Helper()
	for _, block := range MarkedBlocks(t, marker) {
		blocks = append(blocks, block.text)
	}
	return blocks
}

// markedBlock is a code block of the manual with the comment above it.
type markedBlock struct{ Page, Comment, text string }

// MarkedBlocks is like ManualBlocks, but also returns the page and the comment of each block.
func MarkedBlocks(t *testing.T, marker string) (blocks []markedBlock) {
	t.Helper()
	pages := ManualPages(t)
	for _, page := range append(pages, "../../../README.md") {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, rest := range strings.Split(string(text), "\n<!-- "+marker)[1:] {
			comment, rest, ok := strings.Cut(rest, " -->\n```")
			_, rest, ok2 := strings.Cut(rest, "\n") // skip the language tag
			block, _, ok3 := strings.Cut(rest, "```\n")
			if !ok || !ok2 || !ok3 {
				t.Fatalf("%s: no block follows the comment %q", page, marker)
			}
			blocks = append(blocks, markedBlock{filepath.Base(page), "<!-- " + marker + comment + " -->", block})
		}
	}
	return blocks
}

// ManualPages returns the paths of all pages below docs.
func ManualPages(t *testing.T) []string {
	t.Helper()
	pages, err := filepath.Glob("../../../docs/*.md")
	require.NoError(t, err)
	nested, err := filepath.Glob("../../../docs/*/*.md")
	require.NoError(t, err)
	return append(pages, nested...)
}
