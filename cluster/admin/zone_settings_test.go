package admin

import (
	"net/http"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestZoneSettingsByHTTP(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster("z.test"))
	ctx := t.Context()
	show := func() string {
		t.Helper()
		z, err := c.Zone(ctx, record.MustName("Z.test"))
		if err != nil || z.Zone != "z.test." || z.Settings[0].Key != "serial" {
			t.Fatalf("got %+v, %v", z, err)
		}
		return z.Settings[0].Value
	}
	post := func(zone, body string) int {
		t.Helper()
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://eider/v1/zone?zone="+zone, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := c.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.StatusCode
	}
	if got := show(); got != "increment" {
		t.Errorf("without a setting: %q", got)
	}
	for _, tt := range []struct {
		rule, zone, body string
		status           int
		shows            string
	}{
		{"set", "z.test", `{"serial":"unixtime"}`, 200, "unixtime"},
		{"unknown key", "z.test", `{"serial":"dateserial","colour":"blue"}`, 400, "unixtime"},
		{"bad value", "z.test", `{"serial":"lunar"}`, 400, "unixtime"},
		{"nothing", "z.test", `{}`, 400, "unixtime"},
		{"no JSON", "z.test", `serial`, 400, "unixtime"},
		{"no such zone", "y.test", `{"serial":"unixtime"}`, 409, "unixtime"},
		{"no zone", "", `{"serial":"unixtime"}`, 400, "unixtime"},
		{"removed", "z.test", `{"serial":""}`, 200, "increment"},
	} {
		if got := post(tt.zone, tt.body); got != tt.status {
			t.Errorf("%s: status %d, want %d", tt.rule, got, tt.status)
		}
		if got := show(); got != tt.shows {
			t.Errorf("%s: shows %q, want %q", tt.rule, got, tt.shows)
		}
	}
	if _, err := c.Zone(ctx, record.MustName("y.test")); err == nil || !strings.Contains(err.Error(), "no zone y.test.") {
		t.Errorf("a missing zone: %v", err)
	}
}
