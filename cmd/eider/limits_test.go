package main

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// formatNumber formats a number with a thousands separator, as the manual does.
func formatNumber(n int) string {
	text := strconv.Itoa(n)
	if len(text) > 3 {
		text = text[:len(text)-3] + "," + text[len(text)-3:]
	}
	return text
}

// The manual states the current limits.
func TestLimitsInManual(t *testing.T) {
	for _, tt := range []struct {
		page, text string // N is a placeholder for the number
		limit      int
	}{
		{"reference/limits.md", "| tokens | N |", record.MaxCredentials},
		{"reference/limits.md", "| users with a password | N |", record.MaxCredentials},
		{"reference/limits.md", "| access rules | N |", record.MaxCredentials},
		{"reference/limits.md", "| TSIG keys | N |", record.MaxCredentials},
		{"reference/limits.md", "with a role | N |", config.MaxRoles},
		{"reference/limits.md", "in the list | N |", record.MaxSessions},
		{"reference/limits.md", "token or operator | N |", tokens.MaxIdentitySessions - 1}, // one entry replaces the ended sessions
		{"reference/limits.md", "at most N members", config.MaxNodes},
		{"reference/openid.md", "at most N of them", config.MaxRoles},
		{"reference/limits.md", "at most N records", store.MaxSetRecords},
		{"reference/limits.md", "at most N types", store.MaxNameTypes},
		{"reference/limits.md", "at most N templates", record.MaxTemplates},
	} {
		page, err := os.ReadFile("../../docs/" + tt.page)
		if err != nil {
			t.Fatal(err)
		}
		if want := strings.Replace(tt.text, "N", formatNumber(tt.limit), 1); !strings.Contains(string(page), want) {
			t.Errorf("docs/%s does not contain %q", tt.page, want)
		}
	}
}
