package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFirstKeyNeedsTheCommonSecret(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		rounds []string // the reports at each call; the first is the own one, and an empty one never arrives
		want   string
	}{
		{"a majority", []string{"b,a,a"}, "a"},
		{"a tie", []string{"b,a,none"}, ""},
		{"members without a secret do not count", []string{"b,a,a,none,none"}, "a"},
		{"silent members do not count", []string{"b,a,a,,"}, "a"},
		{"all files were just replaced", []string{"a,a,a", "b,b,b"}, "b"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ids []string
			majority := secretMajority(func(ctx context.Context) []string {
				delay := time.Millisecond
				if slices.Contains(ids, "") {
					delay = time.Minute
				}
				select {
				case <-ctx.Done():
				case <-time.After(delay):
				}
				return slices.Clone(ids)
			}, func() string { return ids[0] })
			got := ""
			for _, round := range tt.rounds {
				ids = strings.Split(round, ",")
				got = majority()
			}
			if got != tt.want {
				t.Errorf("%s: got %q", tt.rule, got)
			}
		})
	}
}
