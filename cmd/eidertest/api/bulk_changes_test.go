package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestBulkChangesStayInTheZonesOfTheCaller(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "zone create hidden.test", "record add www.hidden.test A 192.0.2.80")
	robot := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "rules")}
	RunLines(t, c, "acl add --zone zone.test --token robot --allow update")
	since := time.Now().UTC().Format(time.RFC3339Nano)

	send := func(method, path, body, want string) string {
		t.Helper()
		status, response, _ := robot.DoWithRetry(method, "/eider/v1"+path, body)
		require.Equal(t, http.StatusOK, status, "%s %s: %s", method, path, response)
		require.Contains(t, response, want, "%s %s", method, path)
		require.NotContains(t, response, "hidden", "%s %s", method, path)
		return response
	}

	send("GET", "/replacements?old=192.0.2.80&new=192.0.2.81", "", `"name":"www.zone.test."`)

	// One change has both zones, and the other only the hidden one.
	RunLines(t, c, "record replace 192.0.2.80 192.0.2.81 --yes", "record add more.hidden.test A 192.0.2.1")
	hiddenChange := LastChange(t, c)

	var list client.UndoableChanges
	require.NoError(t, json.Unmarshal([]byte(send("GET", "/undo?since="+since, "", "www.zone.test.")), &list))
	send("POST", "/undo", fmt.Sprintf(`{"changes":[%d,%s]}`, list.Changes[0].Change, hiddenChange), `"undone":1`)
	WantTexts(t, Run(t, c, "record", "list", "www.zone.test"), "192.0.2.80")
	WantTexts(t, Run(t, c, "record", "list", "--zone", "hidden.test"), "192.0.2.81", "more.hidden.test")

	// An administrator undoes the rest.
	MustFail(t, c, "add --yes", "undo", "--since", since)
	WantTexts(t, Run(t, c, "undo", "--since", since, "--by", "user", "--yes"), "UNCHANGED", "matches the whole author")
	WantTexts(t, Run(t, c, "undo", "--since", since, "--dry-run"), "DRY-RUN", "+ www.hidden.test.")
	WantTexts(t, Run(t, c, "undo", "--since", since, "--yes"), "undone=2 unchanged=0 remaining=0")
	WantTexts(t, Run(t, c, "record", "list", "www.hidden.test"), "192.0.2.80")
	WantTexts(t, Run(t, c, "undo", "--since", since, "--yes"), "UNCHANGED", "2 undone changes, 3 undos")
}
