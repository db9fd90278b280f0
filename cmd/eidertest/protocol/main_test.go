// End-to-end tests of DNS: queries, views, pools, UPDATE, transfers and NOTIFY.
package protocol_test

import (
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestMain(m *testing.M) { Main(m, CheckOperationsOfProtocol) }
