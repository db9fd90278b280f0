package historycmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/usertext"
)

var (
	// compactLayouts are those of backup files, quarantined files and signatures, which are in UTC.
	compactLayouts = []string{"20060102T150405Z", "20060102T1504Z", "20060102T150405", "20060102150405"}
	// layouts can be followed by one of zoneLayouts. Seconds may have a fraction.
	layouts     = []string{"2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02"}
	zoneLayouts = []string{"Z07:00", " Z07:00", " Z0700", " Z07", " MST"}
)

// TimeFlag returns the time of an option, or the zero time if it is empty. The history is printed in
// UTC, so it says how it has read a time without a time zone.
func TimeFlag(c *cli.Context, name string) (time.Time, error) {
	text := c.String(name)
	if text == "" {
		return time.Time{}, nil
	}

	t, isLocal, err := parseTime(text, time.Now())
	if err != nil {
		return t, cmdline.Errorf(c, "--%s: %w", name, err)
	}

	if zone, offset := t.Zone(); isLocal && offset != 0 {
		output.Notice(c, "--%s is read as local time (%s), which is %s; for UTC, end it with Z", name, zone, t.UTC().Format(time.RFC3339))
	}
	return t, nil
}

// parseTime parses an age before now, or a time in any form that Eider prints. isLocal means that the
// text has no time zone, and was read in that of now.
func parseTime(text string, now time.Time) (t time.Time, isLocal bool, err error) {
	for _, layout := range compactLayouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, false, nil
		}
	}
	if age, err := usertext.ParseDuration(text); err == nil && age >= 0 {
		return now.Add(-age), false, nil
	}

	dated := text
	if hour, _, ok := strings.Cut(text, ":"); ok && len(hour) <= 2 { // a time of today
		dated = todayOf(text, now) + " " + text
	}

	for _, layout := range layouts {
		if t, err := time.ParseInLocation(layout, dated, now.Location()); err == nil {
			return t, true, nil
		}
		if t, ok := parseWithZone(layout, dated, now.Location()); ok {
			return t, false, nil
		}
	}
	return time.Time{}, false, fmt.Errorf("invalid time %q; for example 24h, 7d, 2026-12-20 or 2026-12-20T03:00:00Z", text)
}

// todayOf returns the current date in the time zone of a time of day.
func todayOf(timeOfDay string, now time.Time) string {
	for _, layout := range layouts {
		if t, ok := parseWithZone(layout, now.Format(time.DateOnly)+" "+timeOfDay, now.Location()); ok {
			return now.In(t.Location()).Format(time.DateOnly)
		}
	}
	return now.Format(time.DateOnly)
}

func parseWithZone(layout, text string, local *time.Location) (time.Time, bool) {
	for _, zoneLayout := range zoneLayouts {
		t, err := time.ParseInLocation(layout+zoneLayout, text, local)

		// Package time gives the abbreviation of any other time zone the offset 0.
		isUnknown := zoneLayout == " MST" && t.Location() != local && t.Location() != time.UTC
		if err == nil && !isUnknown {
			return t, true
		}
	}
	return time.Time{}, false
}
