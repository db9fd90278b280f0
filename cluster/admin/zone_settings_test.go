package admin

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestZoneSettingsByHTTP(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("z.test"))
	ctx := t.Context()
	serialPolicy := func() string {
		t.Helper()
		z, err := c.Zone(ctx, record.MustName("Z.test"))
		require.NoError(t, err)
		require.Equal(t, "z.test.", z.Zone)
		require.Equal(t, "serial", z.Settings[0].Key)
		return z.Settings[0].Value
	}

	post := func(zone, body string) int {
		t.Helper()
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://eider/v1/zone?zone="+zone, strings.NewReader(body))
		require.NoError(t, err)
		resp, err := c.RoundTrip(req)
		require.NoError(t, err)
		defer resp.Body.Close()
		return resp.StatusCode
	}

	assert.Equal(t, "increment", serialPolicy(), "without a setting")

	steps := []struct {
		rule, zone, body string
		status           int
		wantPolicy       string
	}{
		{rule: "set", zone: "z.test", body: `{"serial":"unixtime"}`, status: 200, wantPolicy: "unixtime"},
		{rule: "unknown key", zone: "z.test", body: `{"serial":"dateserial","colour":"blue"}`, status: 400, wantPolicy: "unixtime"},
		{rule: "bad value", zone: "z.test", body: `{"serial":"lunar"}`, status: 400, wantPolicy: "unixtime"},
		{rule: "nothing", zone: "z.test", body: `{}`, status: 400, wantPolicy: "unixtime"},
		{rule: "no JSON", zone: "z.test", body: `serial`, status: 400, wantPolicy: "unixtime"},
		{rule: "no such zone", zone: "y.test", body: `{"serial":"unixtime"}`, status: 409, wantPolicy: "unixtime"},
		{rule: "no zone", zone: "", body: `{"serial":"unixtime"}`, status: 400, wantPolicy: "unixtime"},
		{rule: "removed", zone: "z.test", body: `{"serial":""}`, status: 200, wantPolicy: "increment"},
	}

	for _, step := range steps {
		assert.Equal(t, step.status, post(step.zone, step.body), step.rule)
		assert.Equal(t, step.wantPolicy, serialPolicy(), step.rule)
	}

	_, err := c.Zone(ctx, record.MustName("y.test"))
	assert.ErrorContains(t, err, "no zone y.test.", "a missing zone")
}
