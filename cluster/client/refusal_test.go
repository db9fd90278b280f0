package client

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/operator"
)

func TestFailuresOfTheClusterAreNotRefusals(t *testing.T) {
	for status, want := range map[int]error{
		http.StatusServiceUnavailable:  operator.ErrNoLeader,
		http.StatusGatewayTimeout:      operator.ErrUnknown,
		http.StatusInternalServerError: operator.ErrUnknown,
	} {
		c := fakeNode(t, new(atomic.Bool), func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		_, err := c.AddRecord(t.Context(), "a.test A 192.0.2.1")
		assert.ErrorIs(t, err, want, "status %d", status)
		assert.NotErrorAs(t, err, new(*RefusedError), "status %d", status)
	}
}

func TestEveryRefusalIsARefusedError(t *testing.T) {
	for status, want := range map[int]*RefusedError{
		http.StatusConflict:           {Code: "conflict", Text: "no"},
		http.StatusForbidden:          {Code: "forbidden", Text: "no"},
		http.StatusServiceUnavailable: nil,
	} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			c := fakeNode(t, new(atomic.Bool), func(w http.ResponseWriter, _ *http.Request) {
				http.Error(w, `{"error": "no", "error_code": "conflict"}`, status)
			})

			_, err := c.Keys(t.Context())

			got, _ := errors.AsType[*RefusedError](err)
			assert.Equal(t, want, got)
			assert.ErrorAs(t, err, new(*RequestError))
		})
	}
}
