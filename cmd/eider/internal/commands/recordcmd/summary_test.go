package recordcmd

import (
	"testing"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

func TestSummariesCountUnknownOutcomesSeparately(t *testing.T) {
	const unknown = "1 with an unknown outcome: line 3"
	for _, tt := range []struct {
		outcome       operator.Outcome
		accepted      int
		file, console string
	}{
		{operator.NotDone, 0, "0 added, 2 not added: lines 3-4", "1 failed: line 3"},
		{operator.Unknown, 0, unknown + ", 1 not added: line 4", unknown},
		{operator.Unknown, 1, "1 added, " + unknown + ", 1 not added: line 4", unknown},
	} {
		answer := output.ParseAnswer("UNAVAILABLE: " + tt.outcome.Message("no leader"))
		if got := formatFailure(tt.accepted, tt.accepted > 0, answer, [][]addition{{{line: 3}}, {{line: 4}}}); got != tt.file {
			t.Errorf("got %q, want %q", got, tt.file)
		}
		var tally lineTally
		tally.sent(3, "ADD")
		tally.answered(answer)
		if got := tally.String(); got != "0 done, "+tt.console {
			t.Errorf("got %q, want %q", got, tt.console)
		}
	}
}
