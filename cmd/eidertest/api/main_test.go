// End-to-end tests of the HTTP APIs and their clients: credentials, permissions, owners and leases.
package api_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestMain(m *testing.M) { Main(m, CheckOperationsOfAPI) }
