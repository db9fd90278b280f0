package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestManualIsRenderedOnceOnFirstUse(t *testing.T) {
	before := manualFiles
	renders := 0
	t.Cleanup(func() { manualFiles = before })

	SetManual(func() map[string][]byte {
		renders++
		return map[string][]byte{"README.md": []byte("index"), "a/b.md": []byte("// kept"), "a.yml": []byte("<html>"), "a.png": nil}
	})

	steps := []struct {
		path, contentType, body string
		status, renders         int
	}{
		{path: "/ui/", contentType: "text/html", body: "main.js", status: 200, renders: 0},
		{path: "/ui/manual", contentType: "text/html", body: `"/ui/manual/"`, status: 302, renders: 0},
		{path: "/ui/manual/", contentType: "text/html", body: "index", status: 200, renders: 1},
		{path: "/ui/manual/a/b.md", contentType: "text/html", body: "// kept", status: 200, renders: 1},
		{path: "/ui/manual/a.yml", contentType: "text/plain", body: "<html>", status: 200, renders: 1},
		{path: "/ui/manual/a.png", contentType: "image/png", status: 200, renders: 1},
		{path: "/ui/manual/a/", contentType: "text/plain", body: "the manual at /ui/manual/", status: 404, renders: 1},
	}

	for _, step := range steps {
		t.Run(step.path, func(t *testing.T) {
			w := httptest.NewRecorder()
			ServeHTTP(w, httptest.NewRequest(http.MethodGet, step.path, nil))

			mediaType, _, _ := strings.Cut(w.Header().Get("Content-Type"), ";")
			assert.Equal(t, step.status, w.Code)
			assert.Equal(t, step.renders, renders)
			assert.Equal(t, step.contentType, mediaType)
			assert.Contains(t, w.Body.String(), step.body)
			assert.Equal(t, contentSecurityPolicy, w.Header().Get("Content-Security-Policy"))
		})
	}
}
