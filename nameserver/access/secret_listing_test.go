package access

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDirectoryOfTheSecretIsListedOnlyIfItMayHaveChanged(t *testing.T) {
	for _, tt := range []struct {
		rule       string
		quiet, age time.Duration // before and after the last listing
		timeShift  time.Duration // of the directory, by the new file
		wantFiles  int
	}{
		{rule: "unchanged time", quiet: timestampStep, wantFiles: 1},
		{rule: "changed time", quiet: timestampStep, timeShift: time.Hour, wantFiles: 2},
		{rule: "two changes within the resolution", quiet: timestampStep / 2, wantFiles: 2},
		{rule: "old listing", quiet: timestampStep, age: 2 * maxListingAge, wantFiles: 2},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				path := filepath.Join(dir, "secret.key")
				require.NoError(t, Init(path))

				var listing secretListing
				listing.secretFiles(path)
				time.Sleep(tt.quiet)
				listing.secretFiles(path)
				time.Sleep(tt.age)

				require.NoError(t, Init(path+".0123456789abcdef"))
				require.NoError(t, os.Chtimes(dir, time.Time{}, listing.dir.ModTime().Add(tt.timeShift)))

				assert.Len(t, listing.secretFiles(path), tt.wantFiles)
			})
		})
	}
}
