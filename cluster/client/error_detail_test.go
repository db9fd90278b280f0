package client

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestDetailOfAnErrorOmitsItsStep(t *testing.T) {
	for body, want := range map[string]string{
		`{"error":"no zone"}`: "no zone",
		`{"error":"ops[2]: no zone","problems":[{"op":2,"text":"no zone"}]}`: "no zone",
	} {
		err := readError(&http.Response{StatusCode: http.StatusUnprocessableEntity, Body: io.NopCloser(strings.NewReader(body))})
		if refused, ok := errors.AsType[*RequestError](err); !ok || refused.Detail != want {
			t.Errorf("%s: %#v, want the detail %q", body, err, want)
		}
	}
}
