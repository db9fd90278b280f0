package update

import (
	"log/slog"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
)

// logRefusal logs and records why a message was refused, because the client only gets the response code.
func (req *request) logRefusal(code rcode) {
	if code != refused && code != notAuth && req.message.invalidRecord == nil {
		return
	}

	isDenied := code == refused && req.message.invalidRecord == nil
	if isDenied && req.sig == nil && req.snapshot.ExpectsKerberos(req.message.zone) {
		req.logger().Debug("update refused", slog.String("why", "not signed")) // Kerberos clients always try that first
		return
	}

	why := "no access rule allows it"
	switch {
	case req.refusal != nil:
		why = req.refusal.Error()
	case req.context != nil && req.sig.Error == tsig.BadTime:
		why = req.server.options.Kerberos.ReportClock(req.client, req.sig.Time())
	case req.sig != nil && !req.sig.Good():
		why = req.sig.Error.String()
	case code == notAuth:
		why = "not a zone of this cluster"
	case req.message.invalidRecord != nil:
		why = req.message.invalidRecord.Error()
	case req.client.Principal != "":
		why = req.notAllowed(&record.Op{Name: req.message.zone}).Error()
	}

	req.recordRefusal(why)
	if isDenied && req.client.Principal != "" {
		req.server.options.Kerberos.ReportNoRule(req.client, why)
	}
	if req.server.refusalLog.Allow(req.server.options.Now()) {
		req.logger().Info("update refused", slog.String("why", why))
	}
}

// logResult logs why updates were not applied, since most clients do not show extended errors.
func (req *request) logResult(code rcode, why string) {
	switch {
	case !req.server.resultLog.Allow(req.server.options.Now()):
	case code == noError:
		req.logger().Info("update partially applied", slog.String("why", why))
	default:
		req.logger().Info("update refused", slog.String("why", why))
	}
}

// logger returns a logger with the zone and the client of the message.
func (req *request) logger() *slog.Logger {
	zone := ""
	signer := slog.String("key", "")
	if req.message.zone != "" {
		zone = req.message.zone.String()
	}
	if req.client.Principal != "" {
		signer = slog.String("principal", string(req.client.Principal))
	} else if req.sig != nil {
		signer = slog.String("key", req.sig.KeyName().String())
	}
	return req.server.options.Log.With(slog.String("zone", zone), slog.String("from", req.from.Addr().Unmap().String()), signer)
}
