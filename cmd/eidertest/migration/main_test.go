// End-to-end tests of moving zones from other servers.
package migration_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

func TestMain(m *testing.M) { Main(m) }
