package access

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// staleListing returns a listing of a new directory that was made some time after its last change.
func staleListing(t *testing.T, quiet time.Duration) (listing *secretListing, path string) {
	dir := t.TempDir()
	info, err := os.Stat(dir)
	require.NoError(t, err)

	now := time.Now()
	listing = &secretListing{dir: info, changedAt: now.Add(-quiet), listedAt: now, files: []string{"remembered"}}
	return listing, filepath.Join(dir, "secret.key")
}

func TestUnchangedDirectoryOfTheSecretIsNotListed(t *testing.T) {
	listing, path := staleListing(t, timestampStep)

	assert.Equal(t, []string{"remembered"}, listing.secretFiles(path))
}

func TestListingRightAfterAChangeIsRepeated(t *testing.T) {
	listing, path := staleListing(t, timestampStep/2)

	assert.Equal(t, []string{path}, listing.secretFiles(path))
}

func TestDirectoryWithARestoredTimeIsListed(t *testing.T) {
	listing, path := staleListing(t, timestampStep)
	modified := listing.dir.ModTime()

	assert.EventuallyWithT(t, func(t *assert.CollectT) { // until the clock of the file system has advanced
		assert.NoError(t, os.Chtimes(filepath.Dir(path), time.Time{}, modified))
		assert.Equal(t, []string{path}, listing.secretFiles(path))
	}, time.Minute, time.Millisecond)
}
