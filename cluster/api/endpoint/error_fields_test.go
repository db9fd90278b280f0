package endpoint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func TestMessageOmitsLabelsAndCommands(t *testing.T) {
	wrong := errors.New("wrong")
	for _, tt := range []struct {
		err                 error
		text, code, message string
	}{
		{wrong, "wrong", "internal", ""},
		{Invalidf("wrong; see: eider status"), "wrong; see: eider status", "invalid", "wrong"},
		{Invalidf("no secret; run `eider key init-secret`"), "no secret; run `eider key init-secret`", "invalid", ""},
		{NotFoundf("no zone"), "Not Found: no zone", "not_found", "no zone"},
		{LabeledErrorf(http.StatusUnauthorized, "no; use `eider web`"), "Unauthorized: no; use `eider web`", "unauthorized", "no"},
		{InvalidField("ttl", "wrong"), "ttl: wrong", "invalid", "wrong"},
		{InvalidInput(operator.InField("ttl", wrong)), "wrong", "invalid", ""},
		{InvalidInput(operator.InLabeledField("ttl", wrong)), "ttl: wrong", "invalid", "wrong"},
		{RefusalError(record.Result{Status: record.Refused, Cause: record.CauseExists, Reason: "a."}), "Conflict: a.", "exists", "a."},
		{ChangeError(fmt.Errorf("%w: late", operator.ErrNoLeader)), "not done, may be repeated: late", "unavailable", ""},
		{ChangeError(fmt.Errorf("%w: late", operator.ErrUnknown)), "outcome unknown, check before repeating: late", "outcome_unknown", ""},
		{ChangeError(context.Canceled), "outcome unknown, check before repeating: context canceled", "outcome_unknown", ""},
	} {
		w := httptest.NewRecorder()
		WriteError(w, tt.err)
		var got ErrorBody
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil {
			t.Fatal(err)
		}
		if got.Error != tt.text || got.ErrorCode != tt.code || got.Message != tt.message {
			t.Errorf("got %s, want %q, %q and %q", w.Body, tt.text, tt.code, tt.message)
		}
	}
}
