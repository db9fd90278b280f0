package powerdns

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestSearchIsIncompleteOnlyIfItsTimeRunsOut(t *testing.T) {
	st := storetest.New(t)
	st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n$GENERATE 1-50 h$ 60 A 192.0.2.$\n")
	state := st.View()
	defer state.Close()
	zone, _ := state.FindZone(record.MustName("example.org."))

	tests := []struct {
		name      string
		remaining time.Duration
		limit     int
		want      bool
	}{
		{name: "all data is searched", remaining: time.Hour, limit: 100},
		{name: "enough is found", remaining: -time.Hour, limit: 1},
		{name: "the time runs out", remaining: -time.Hour, limit: 100, want: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := search{
				c: &endpoint.Call{R: httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)}, state: state,
				match: func(string) bool { return true }, limit: tt.limit, deadline: time.Now().Add(tt.remaining), records: true,
			}

			s.searchZone(zone)

			assert.Equal(t, tt.want, s.isIncomplete)
		})
	}
}
