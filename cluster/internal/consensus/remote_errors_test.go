package consensus

import (
	"errors"
	"fmt"
	"testing"

	"github.com/eider-dns/eider/cluster/batch"
	"github.com/eider-dns/eider/cluster/port"
)

func TestErrorsOfReleasedNodesAreRecognized(t *testing.T) {
	for text, target := range map[string]error{
		`unknown call 'P'`:                    port.ErrUnknownCall,
		`there is no node "1" in the cluster`: unknownMemberError("1"),
		"so much has changed since the first try that nobody can tell whether it was done": batch.ErrRetryTooLate,
	} {
		if !port.IsRemote(fmt.Errorf("call: %w", port.RemoteError(text)), target) {
			t.Errorf("%q is not recognized as %q", text, target)
		}
		if port.IsRemote(errors.New(text), target) || port.IsRemote(port.RemoteError("other"), target) {
			t.Errorf("a local or another error is recognized as %q", target)
		}
	}
}

func TestCodesIdentifyErrorsWithAnyText(t *testing.T) {
	response := appendForwardResult(nil, failedOutcome(errors.New("other")))
	response[0] = forwardTooLate
	if result, err := parseForwardResult(response, 1); err != nil || !errors.Is(result.Err, batch.ErrRetryTooLate) {
		t.Errorf("a late retry: got %v, %v", result.Err, err)
	}
	for _, want := range []bool{false, true} {
		if result := (memberResult{Error: "other", NoMember: want}); result.lacksMember("1") != want {
			t.Errorf("%+v: want %t", result, want)
		}
	}
}
