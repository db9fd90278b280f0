// End-to-end tests of managing zones: files, sync, history, undo, backup and restore.
package zones_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestMain(m *testing.M) { Main(m) }
