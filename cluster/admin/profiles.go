package admin

import (
	"errors"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
)

const (
	// ProfilePath is the prefix of the routes that serve profiles of the running process.
	ProfilePath = "/debug/pprof/"
	// maxProfileTime is the maximum time to record and send a profile.
	maxProfileTime = 10 * time.Minute
)

// profileHandler returns a handler for the profiles of net/http/pprof. They expose the memory of
// the process and therefore require the role admin.
func profileHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc(ProfilePath, pprof.Index)
	mux.HandleFunc(ProfilePath+"cmdline", pprof.Cmdline)
	mux.HandleFunc(ProfilePath+"profile", pprof.Profile)
	mux.HandleFunc(ProfilePath+"symbol", pprof.Symbol)
	mux.HandleFunc(ProfilePath+"trace", pprof.Trace)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if operator.CallerOf(r.Context()).Role != tokens.Admin {
			writeError(w, http.StatusForbidden, errors.New("profiles require the role admin"))
			return
		}
		setDeadline(http.NewResponseController(w).SetWriteDeadline, maxProfileTime)
		mux.ServeHTTP(w, r)
	})
}
