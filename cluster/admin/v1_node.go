package admin

import (
	"bufio"
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/operator/route"
)

func (s *statusReporter) getStatus(*request) (any, error) { return s.Status(), nil }

func (s *statusReporter) getCluster(r *request) (any, error) { return s.Cluster(r.Context()), nil }

func (w *propagationWatcher) getWait(r *request) (_ any, err error) {
	f := client.WaitFor{Leader: parameters.IsTrue(r.query.Get("leader")), All: parameters.IsTrue(r.query.Get("all"))}
	if f.Index, err = r.index(); err == nil && r.query.Get("zone") != "" {
		f.Zone, err = r.apex()
	}
	if err != nil {
		return nil, err
	}
	status, err := w.Wait(r.Context(), f)
	return status, withStatus(http.StatusGatewayTimeout, err)
}

func (o *memberOps) getMembers(r *request) (any, error) { return o.Members(r.Context()) }

func (o *memberOps) getDisks(r *request) (any, error) {
	if o.members == nil {
		return nil, errNoMembers
	}
	return o.members.Disks(r.Context()), nil
}

// postMembers runs the membership operation named in the path. A node that leaves the cluster
// stops, so Close waits until the response is sent.
func (o *memberOps) postMembers(r *request) (any, error) {
	operation := r.PathValue("act")
	if operation == "leave" {
		select {
		case o.leaveInProgress <- struct{}{}:
			defer func() {
				_ = http.NewResponseController(r.w).Flush() // errors mean that the client has disconnected
				<-o.leaveInProgress
			}()
		case <-r.Context().Done():
		}
	}
	result, err := o.ActOnMembers(r.Context(), r.caller(), operation, r.query)
	r.respond(result, changeError(http.StatusConflict, err))
	return nil, nil
}

// getBackup streams a backup of this node's data. It needs no quorum.
func (o *nodeOps) getBackup(r *request) (any, error) {
	if o.backup == nil {
		return nil, &StatusError{http.StatusNotImplemented, "backups are not available on this node"}
	}
	if !o.backingUp.TryLock() { // each backup needs a copy of the store
		return nil, &StatusError{http.StatusConflict, "another backup is in progress; try again later"}
	}
	defer o.backingUp.Unlock()
	out := r.stream(client.BackupType)
	err := o.backup(out)
	if err != nil && out.written {
		panic(http.ErrAbortHandler) // the client must not mistake a partial body for a backup
	}

	isKept := !parameters.IsTrue(r.query.Get("temporary")) && !parameters.IsTrue(r.query.Get("unconfirmed"))
	if err == nil && isKept {
		o.RecordSavedBackup()
	}
	return nil, withStatus(http.StatusInternalServerError, err)
}

// RecordSavedBackup records that a client has saved a backup now, for the status of this node.
func (o *nodeOps) RecordSavedBackup() {
	if o.backupSent != nil {
		o.backupSent()
	}
}

// getTail streams queries as they are answered.
func (o *nodeOps) getTail(r *request) (any, error) {
	filter, err := tail.Parse(r.query)
	if err != nil {
		return nil, err
	}
	body := r.stream(jsonLinesType)
	out := bufio.NewWriterSize(body, streamBufferSize)
	flush := func() error {
		if err := out.Flush(); err != nil {
			return err
		}
		return body.control.Flush()
	}
	err = o.observer.Stream(r.Context(), filter, out, flush, func() error { return o.auth.recheckRequest(r.Request) })
	if errors.Is(err, tail.ErrTooManyObservers) {
		return nil, withStatus(http.StatusTooManyRequests, err)
	}
	return nil, withStatus(http.StatusNotImplemented, err)
}

// getOpenAPI describes the routes as OpenAPI.
func (s *Server) getOpenAPI(r *request) (any, error) {
	_, _ = r.stream("application/json").Write(route.OpenAPI(route.DocumentInfo{ // errors mean that the client has disconnected
		Text: "API of the admin socket and operator_loc, used by the commands.", Version: s.version, Failure: apiError{},
		Headers: routeHeaders,
		Security: route.Object{
			"bearer":      route.Object{"type": "http", "scheme": "bearer"},
			"certificate": route.Object{"type": "mutualTLS"},
		},
	}, client.Routes()))
	return nil, nil
}

func (o *nodeOps) postRotateCookies(r *request) (any, error) {
	if o.rotateCookies == nil {
		return nil, &StatusError{http.StatusNotFound, "this node does not store cookie secrets"}
	}
	res, err := o.rotateCookies(r.Context())
	return client.Rotated{Index: res.Index}, withStatus(http.StatusServiceUnavailable, err)
}

func (o *nodeOps) postReload(r *request) (any, error) {
	if o.reload == nil {
		return nil, &StatusError{http.StatusNotFound, "this node has no configuration to reload"}
	}

	result, err := o.reload()
	for _, text := range result.Warnings {
		operator.Warn(r.Context(), text)
	}
	if o.audit != nil {
		o.audit.LogAction(r.Context(), "config reload", 0, err)
	}
	return result, withStatus(http.StatusConflict, err)
}

// routeHeaders implements route.DocumentInfo.Headers.
func routeHeaders(r *route.Route) (request, response []route.Parameter) {
	if r.Method != http.MethodGet {
		request = []route.Parameter{
			{client.ReasonHeader, "one line of UTF-8 for the history"},
			{operator.WarningsHeader, "any value: send warnings"},
		}
		response = []route.Parameter{{operator.WarningsHeader, "warnings as a JSON array of strings"}}
	} else if r.HasParameter("consistency") {
		response = []route.Parameter{{client.IndexHeader, "log index at which the data was read"}}
	}
	return request, response
}
