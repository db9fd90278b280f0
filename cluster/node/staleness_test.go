package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// The shortest EXPIRE of all zones is found with one scan per state. The scan is not repeated
// before notBefore.
func TestLeastExpire(t *testing.T) {
	s := storetest.New(t)
	create := func(apex string, expire byte) {
		name, err := record.ParseName(apex)
		require.NoError(t, err)
		s.Must(record.Op{Kind: record.OpZoneCreate, Name: name, TTL: 60, Data: [][]byte{
			storetest.RData(record.TypeSOA, "%[1]v %[1]v 1 3600 900 %[2]d 60", name, expire),
			[]byte(name),
		}})
	}

	var cache minExpireCache
	want := func(d time.Duration) {
		t.Helper()
		v := s.View()
		defer v.Close()
		assert.Equal(t, d, cache.get(v))
	}

	create("a.test.", 200)
	create("b.test.", 100)
	create("c.test.", 150)
	want(100 * time.Second)

	create("d.test.", 50)
	cache.notBefore = time.Now().Add(time.Hour)
	want(100 * time.Second)

	cache.notBefore = time.Time{}
	want(50 * time.Second)
}
