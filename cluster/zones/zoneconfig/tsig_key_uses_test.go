package zoneconfig_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestKeyUsesListsEachSettingOnceForEachWantedKey(t *testing.T) {
	st := storetest.New(t)
	targetsByZone := map[string]string{"a.test.": "192.0.2.1%one,192.0.2.2%one,192.0.2.3%other", "b.test.": "192.0.2.1%one,192.0.2.2%two"}
	for apex, targets := range targetsByZone {
		st.LoadText("$ORIGIN " + apex + "\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
		ops, err := zoneconfig.SettingOps(record.MustName(apex), map[string]string{"notify": targets})
		require.NoError(t, err)
		st.Must(ops...)
	}
	view := st.View()
	defer view.Close()
	one := record.MustName("one.")
	two := record.MustName("two.")
	unused := record.MustName("unused.")

	uses := zoneconfig.KeyUses(view, one, two, unused)

	assert.Equal(t, map[record.Name][]string{one: {"a.test. notify", "b.test. notify"}, two: {"b.test. notify"}, unused: nil}, uses)
}
