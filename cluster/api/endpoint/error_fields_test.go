package endpoint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func TestMessageOmitsLabelsAndCommands(t *testing.T) {
	wrong := errors.New("wrong")
	tests := []struct {
		name                string
		err                 error
		text, code, message string
	}{
		{name: "a plain error", err: wrong, text: "wrong", code: "internal"},
		{
			name:    "a command as a reference",
			err:     Invalidf("wrong; see: eider status"),
			text:    "wrong; see: eider status",
			code:    "invalid",
			message: "wrong",
		},
		{
			name: "a command as the only remedy",
			err:  Invalidf("no secret; run `eider key init-secret`"),
			text: "no secret; run `eider key init-secret`",
			code: "invalid",
		},
		{name: "a status as label", err: NotFoundf("no zone"), text: "Not Found: no zone", code: "not_found", message: "no zone"},
		{
			name:    "a label and a command",
			err:     LabeledErrorf(http.StatusUnauthorized, "no; use `eider web`"),
			text:    "Unauthorized: no; use `eider web`",
			code:    "unauthorized",
			message: "no",
		},
		{name: "a field as label", err: InvalidField("ttl", "wrong"), text: "ttl: wrong", code: "invalid", message: "wrong"},
		{name: "input without a label", err: InvalidInput(operator.InField("ttl", wrong)), text: "wrong", code: "invalid"},
		{
			name:    "input with a label",
			err:     InvalidInput(operator.InLabeledField("ttl", wrong)),
			text:    "ttl: wrong",
			code:    "invalid",
			message: "wrong",
		},
		{
			name:    "a refusal",
			err:     RefusalError(record.Result{Status: record.Refused, Cause: record.CauseExists, Reason: "a."}),
			text:    "Conflict: a.",
			code:    "exists",
			message: "a.",
		},
		{
			name: "no leader",
			err:  ChangeError(fmt.Errorf("%w: late", operator.ErrNoLeader)),
			text: "not done, may be repeated: late",
			code: "unavailable",
		},
		{
			name: "an unknown outcome",
			err:  ChangeError(fmt.Errorf("%w: late", operator.ErrUnknown)),
			text: "outcome unknown, check before repeating: late",
			code: "outcome_unknown",
		},
		{
			name: "a canceled change",
			err:  ChangeError(context.Canceled),
			text: "outcome unknown, check before repeating: context canceled",
			code: "outcome_unknown",
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := httptest.NewRecorder()
			WriteError(w, tt.err)

			var got ErrorBody
			require.NoError(t, json.Unmarshal(w.Body.Bytes(), &got))
			assert.Equal(t, tt.text, got.Error)
			assert.Equal(t, tt.code, got.ErrorCode)
			assert.Equal(t, tt.message, got.Message)
		})
	}
}
