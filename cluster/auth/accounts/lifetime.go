package accounts

import (
	"fmt"
	"time"

	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/usertext"
)

// maxLifetime rejects typing errors; tokens without expiration need an explicit "never".
const maxLifetime = 100 * 365 * 24 * time.Hour

// ParseLifetime parses the lifetime of a token, possibly in days. It returns 0 for "never".
func ParseLifetime(text string) (time.Duration, error) {
	life, err := usertext.ParseDuration(text)
	switch {
	case text == "never":
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("invalid duration %q; for example 90d, 12h, or never", phrase.Truncate(text))
	case life < time.Second || life > maxLifetime:
		return 0, fmt.Errorf("%q is not between one second and 100 years; for example 90d, or never", phrase.Truncate(text))
	}
	return life, nil
}

// ParseKeep parses TokenRotation.Keep.
func ParseKeep(text string) (time.Duration, error) {
	keep, err := usertext.ParseDuration(text)
	if err != nil || keep < 0 || keep > maxLifetime {
		return 0, fmt.Errorf("invalid duration %q; for example 7d, 1h, or 0 to end the old secret at once", phrase.Truncate(text))
	}
	return keep, nil
}
