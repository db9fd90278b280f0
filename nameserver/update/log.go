package update

import (
	"log/slog"

	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
)

// logRefusal logs why a message was refused, because the client only gets the response code.
func (a *request) logRefusal(code rcode) {
	if code != refused && code != notAuth && a.message.invalidRecord == nil {
		return
	}

	isDenied := code == refused && a.message.invalidRecord == nil
	if isDenied && a.sig == nil && a.snapshot.ExpectsKerberos(a.message.zone) {
		a.logger().Debug("update refused", slog.String("why", "not signed")) // Kerberos clients always try that first
		return
	}

	why := "no access rule allows it"
	switch {
	case a.refusal != nil:
		why = a.refusal.Error()
	case a.context != nil && a.sig.Error == tsig.BadTime:
		why = a.server.options.Kerberos.ReportClock(a.client, a.sig.Time())
	case a.sig != nil && !a.sig.Good():
		why = a.sig.Error.String()
	case code == notAuth:
		why = "not a zone of this cluster"
	case a.message.invalidRecord != nil:
		why = a.message.invalidRecord.Error()
	case a.client.Principal != "":
		why = a.notAllowed(&record.Op{Owner: a.message.zone}).Error()
	}

	if isDenied && a.client.Principal != "" {
		a.server.options.Kerberos.ReportNoRule(a.client, why)
	}
	if a.server.refusalLog.Allow(a.server.options.Now()) {
		a.logger().Info("update refused", slog.String("why", why))
	}
}

// logResult logs why updates were not applied, since most clients do not show extended errors.
func (a *request) logResult(code rcode, why string) {
	switch {
	case !a.server.resultLog.Allow(a.server.options.Now()):
	case code == noError:
		a.logger().Info("update partially applied", slog.String("why", why))
	default:
		a.logger().Info("update refused", slog.String("why", why))
	}
}

// logger returns a logger with the zone and the client of the message.
func (a *request) logger() *slog.Logger {
	zone := ""
	signer := slog.String("key", "")
	if a.message.zone != "" {
		zone = a.message.zone.String()
	}
	if a.client.Principal != "" {
		signer = slog.String("principal", string(a.client.Principal))
	} else if a.sig != nil {
		signer = slog.String("key", a.sig.KeyName().String())
	}
	return a.server.options.Log.With(slog.String("zone", zone), slog.String("from", a.from.Addr().Unmap().String()), signer)
}
