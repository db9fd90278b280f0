package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	markdownLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	markdownHeading = regexp.MustCompile(`(?m)^#+ +(.+?) *$`)
	htmlAnchor      = regexp.MustCompile(`<a id="([^"]+)">`)
	fencedBlock     = regexp.MustCompile("(?ms)^```.*?^```$")
	nonSlugChars    = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// Every link in the manual points to an existing file and heading.
func TestLintManualLinks(t *testing.T) {
	lintOnly(t)
	pages := []string{"../../CHANGELOG.md"}
	for _, name := range manualPages(t) {
		pages = append(pages, "../../"+name)
	}

	anchors := map[string]map[string]bool{}
	texts := map[string]string{}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		texts[page] = fencedBlock.ReplaceAllString(string(text), "")
		anchors[page] = map[string]bool{}
		for _, h := range markdownHeading.FindAllStringSubmatch(texts[page], -1) {
			anchors[page][strings.ReplaceAll(nonSlugChars.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")] = true
		}
		for _, a := range htmlAnchor.FindAllStringSubmatch(texts[page], -1) {
			anchors[page][a[1]] = true
		}
	}

	linked := map[string]bool{}
	for _, page := range pages {
		for _, l := range markdownLink.FindAllStringSubmatch(texts[page], -1) {
			if strings.Contains(l[1], "://") {
				continue
			}

			file, anchor, _ := strings.Cut(l[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}

			_, err := os.Stat(target)
			assert.NoError(t, err, "%s links to %s", page, l[1])
			if anchor != "" {
				assert.True(t, anchors[target][anchor], "%s links to %s, but that heading does not exist", page, l[1])
			}
			if filepath.Base(page) == "README.md" || page == "../../docs/reference/commands.md" {
				linked[target] = true
			}
		}
	}

	for _, page := range pages {
		if page != "../../README.md" {
			assert.True(t, linked[page], "docs/README.md must link to %s", page)
		}
	}
}

// docs/reference/alerts.md has advice for every alert in examples/alerts.yml.
func TestLintManualHasEveryAlert(t *testing.T) {
	lintOnly(t)
	rules, err := os.ReadFile("../../examples/alerts.yml")
	require.NoError(t, err)
	page, err := os.ReadFile("../../docs/reference/alerts.md")
	require.NoError(t, err)
	alerts := regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(string(rules), -1)
	assert.NotEmpty(t, alerts, "examples/alerts.yml has no alert")
	for _, alert := range alerts {
		assert.Contains(t, string(page), "| `"+alert[1]+"` |", "docs/reference/alerts.md has no advice for %s", alert[1])
	}
}
