package web

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestServe(t *testing.T) {
	for _, tt := range []struct {
		name, method, path string
		status             int
		header, want       string
	}{
		{"redirect from the root", "GET", "/", 302, "Location", "/ui/"},
		{"redirect without trailing slash", "GET", "/ui", 302, "Location", "/ui/"},
		{"index page", "GET", "/ui/", 200, "Content-Type", "text/html; charset=utf-8"},
		{"JavaScript module", "GET", "/ui/main.js", 200, "Content-Type", "text/javascript; charset=utf-8"},
		{"no inline scripts", "GET", "/ui/", 200, "Content-Security-Policy", "trusted-types 'none'"},
		{"Content-Security-Policy of errors", "GET", "/ui/none", 404, "Content-Security-Policy", "default-src 'none'"},
		{"unsupported method", "POST", "/ui/", 405, "Allow", "GET, HEAD"},
	} {
		w := httptest.NewRecorder()
		ServeHTTP(w, httptest.NewRequest(tt.method, tt.path, nil))
		if got := w.Header().Get(tt.header); w.Code != tt.status || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s %s: %d, %s: %q; want %d, %q", tt.name, tt.method, tt.path, w.Code, tt.header, got, tt.status, tt.want)
		}
	}
}

func TestRemoveComments(t *testing.T) {
	const text = "// one\na(); // two\n/** three\n * ** / */\n/** @type {B} */ (b).c('//');\n  /* four **/\nd('\\\n  http://e');\n"
	const want = "\na(); // two\n\n\n(b).c('//');\n\nd('\\\n  http://e');\n"
	if got := string(removeComments([]byte(text))); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// maxSize limits the compressed size of all files together, in bytes.
const maxSize = 210_000

func TestSize(t *testing.T) {
	sum := 0
	for name, f := range files() {
		if f.contentType == "" {
			t.Errorf("%s has no content type", name)
		}
		sum += len(f.gzipped)
	}
	t.Logf("%d bytes", sum)
	if sum == 0 || sum > maxSize {
		t.Errorf("the files have %d bytes, want at most %d", sum, maxSize)
	}
}
