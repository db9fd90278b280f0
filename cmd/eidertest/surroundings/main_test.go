// A seeded test that judges a cluster from outside: by a validating resolver and by its secondaries.
package surroundings_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestMain(m *testing.M) { Main(m) }
