package accounts

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
)

// maxLifetime rejects typing errors; tokens without expiration need an explicit "never".
const maxLifetime = 100 * 365 * 24 * time.Hour

// ParseLifetime parses the lifetime of a token, possibly in days. It returns 0 for "never".
func ParseLifetime(text string) (time.Duration, error) {
	life, ok := parseDuration(text)
	switch {
	case text == "never":
		return 0, nil
	case !ok:
		return 0, fmt.Errorf("invalid duration %q; for example 90d, 12h, or never", operator.Truncate(text))
	case life < time.Second || life > maxLifetime:
		return 0, fmt.Errorf("%q is not between one second and 100 years; for example 90d, or never", operator.Truncate(text))
	}
	return life, nil
}

// ParseKeep parses TokenRotation.Keep.
func ParseKeep(text string) (time.Duration, error) {
	keep, ok := parseDuration(text)
	if !ok || keep < 0 || keep > maxLifetime {
		return 0, fmt.Errorf("invalid duration %q; for example 7d, 1h, or 0 to end the old secret at once", operator.Truncate(text))
	}
	return keep, nil
}

// parseDuration is time.ParseDuration, but also accepts a number of days.
func parseDuration(text string) (time.Duration, bool) {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.ParseInt(days, 10, 17) // more days could overflow
		return time.Duration(n) * 24 * time.Hour, err == nil
	}
	d, err := time.ParseDuration(text)
	return d, err == nil
}
