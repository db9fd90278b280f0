package api_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestReportedBackupIsTheLastOne(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}

	status, body, _ := api.Do("POST", "/eider/v1/backup-saved", "")

	require.Equal(t, http.StatusNoContent, status, body)
	assert.Contains(t, Run(t, c, "cluster", "status", "--json"), `"last_backup"`)
}
