package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestStreamIsCompleteOnlyWithItsLastLine(t *testing.T) {
	const item, end = `{"zone":"a.","serial":1}` + "\n", `{"end":true}` + "\n"
	longItem := `{"zone":"a.","account":"` + strings.Repeat("x", 2*streamBufferSize) + `"}` + "\n"

	for _, tt := range []struct {
		name, body string
		items      int
		failure    string
	}{
		{name: "no item", body: end},
		{name: "more items than the buffer holds", body: strings.Repeat(item, 10_000) + end, items: 10_000},
		{name: "an item longer than the buffer", body: longItem + end, items: 1},
		{name: "a part of an item longer than the buffer", body: longItem[:len(longItem)-10], failure: "interrupted"},
		{name: "no last line", body: item + item, items: 2, failure: "interrupted"},
		{name: "a part of an item", body: item + item[:10], items: 1, failure: "interrupted"},
		{name: "a part of the last line", body: item + end[:7], items: 1, failure: "interrupted"},
		{name: "a line that is not JSON", body: item + "text\n" + end, items: 1, failure: "invalid character"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, tt.body) }))
			defer server.Close()

			items := 0
			_, err := New(server.Listener.Addr().String()).Zones(t.Context(), func(ZoneInfo) error {
				items++
				return nil
			})

			assert.Equal(t, tt.items, items)
			if tt.failure == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.failure)
			}
		})
	}
}
