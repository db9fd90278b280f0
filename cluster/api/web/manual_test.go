package web

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestManualIsRenderedOnceOnFirstUse(t *testing.T) {
	before := manualFiles
	renders := 0
	t.Cleanup(func() { manualFiles = before })
	SetManual(func() map[string][]byte {
		renders++
		return map[string][]byte{"README.md": []byte("index"), "a/b.md": []byte("// kept"), "a.yml": []byte("<html>"), "a.png": nil}
	})
	for _, tt := range []struct {
		path, contentType, body string
		status, renders         int
	}{
		{"/ui/", "text/html", "main.js", 200, 0},
		{"/ui/manual", "text/html", `"/ui/manual/"`, 302, 0},
		{"/ui/manual/", "text/html", "index", 200, 1},
		{"/ui/manual/a/b.md", "text/html", "// kept", 200, 1},
		{"/ui/manual/a.yml", "text/plain", "<html>", 200, 1},
		{"/ui/manual/a.png", "image/png", "", 200, 1},
		{"/ui/manual/a/", "text/plain", "the manual at /ui/manual/", 404, 1},
	} {
		w := httptest.NewRecorder()
		ServeHTTP(w, httptest.NewRequest(http.MethodGet, tt.path, nil))
		if w.Code != tt.status || renders != tt.renders || !strings.HasPrefix(w.Header().Get("Content-Type"), tt.contentType) ||
			!strings.Contains(w.Body.String(), tt.body) || w.Header().Get("Content-Security-Policy") != contentSecurityPolicy {
			t.Errorf("got %d %v %q after %d renders, want %+v", w.Code, w.Header(), w.Body, renders, tt)
		}
	}
}
