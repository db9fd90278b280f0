// End-to-end tests of installation, containers, monitoring, and the examples of the manual.
package deployment_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestMain(m *testing.M) { Main(m) }
