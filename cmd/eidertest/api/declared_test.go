package api_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestDeclaredRoutesRefuseInvalidEdits(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}

	for _, tt := range []struct {
		body   string
		status int
	}{
		{body: `{"owner":"git","views":[{"name":"office","prefixes":["10.0.0.0/8"]}]}`, status: http.StatusOK},
		{body: `{"owner":"helm","remove_views":["office"]}`, status: http.StatusUnprocessableEntity},
		{body: `{"owner":"git","remove_views":["office"],"remove_keys":["k."]}`, status: http.StatusUnprocessableEntity},
		{body: `{"owner":"","remove_views":["office"]}`, status: http.StatusUnprocessableEntity},
		{body: `{"owner":"git","zones":[{"zone":"none.test.","settings":{"notify":"off"}}]}`, status: http.StatusUnprocessableEntity},
	} {
		status, text, _ := api.DoWithRetry(http.MethodPost, "/eider/v1/declared", tt.body)
		assert.Equal(t, tt.status, status, "%s: %s", tt.body, text)
	}

	_, text, _ := api.Do(http.MethodGet, "/eider/v1/declared", "")
	assert.Contains(t, text, `"kind":"view","name":"office","owner":"git"`)
}
