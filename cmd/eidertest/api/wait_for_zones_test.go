package api_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestOneRequestWaitsForSeveralZones(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "zone create a.test --ns ns.example.net", "zone create silent.test --ns ns.example.net notify=127.0.0.1@9")
	token := APIToken(t, c, "robot", "read")

	for _, tt := range []struct {
		name, query, want string
		status            int
	}{
		{name: "no secondaries", query: "zone=zone.test&zone=a.test", status: http.StatusOK, want: `"no_secondaries":true`},
		{name: "a silent secondary", query: "zone=a.test&zone=silent.test", status: http.StatusOK, want: `"zone":"silent.test."`},
		{name: "an unknown zone", query: "zone=a.test&zone=b.test", status: http.StatusNotFound, want: "b.test"},
		{name: "too few serials", query: "zone=a.test&zone=zone.test&serials=1", status: http.StatusUnprocessableEntity, want: "each zone"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			status, body, _ := APIClient{T: t, Node: c.Nodes[0], Token: token}.Do("GET", "/eider/v1/arrived?within=3s&"+tt.query, "")

			assert.Equal(t, tt.status, status)
			assert.Contains(t, body, tt.want)
		})
	}
}
