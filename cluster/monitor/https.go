package monitor

import (
	"time"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
)

// HTTPSStatus is the state of `eider https` at one node. Serve is empty if it is disabled.
type HTTPSStatus = nodestatus.HTTPSStatus

func (l *problemList) addHTTPS(n *NodeStatus, now time.Time) {
	st := &n.HTTPS
	if st.DNSLacksCertificate {
		l.addAtNode(codeCertificateNotLoaded, n, "its listeners for encrypted DNS have no certificate",
			"run `eider https enable NAME --agree-terms --serve none`, or set query_cert_file and query_key_file")
	}
	if st.ListenError != "" {
		l.addAtNode(codeHTTPSNotListening, n, "it cannot serve HTTPS: "+st.ListenError,
			"remove the cause on its host, or choose another port with `eider https enable --port 8443`")
	}
	if st.FullListeners != "" {
		l.addAtNode(codeHTTPListenerFull, n, "it has closed HTTP connections at "+st.FullListeners+" to make room for others",
			"if these are not your clients, admit only yours with `eider https enable --allow PREFIXES` or a firewall")
	}
	if st.NameLacksAddress && n.Role == "leader" { // all nodes have the same records
		l.add(codeHTTPSNameUnusable, Problem{
			Cause: "the HTTPS name " + st.Name + " has no address", Next: "add one, or run `eider https enable` for those of the nodes",
		})
	}
	if st.FileLacksName {
		l.addAtNode(codeHTTPSNameUnusable, n, "its http_cert_file is not valid for "+st.Name,
			"replace the certificate, or remove http_cert_file and http_key_file from its configuration and restart it")
	}
	c := codeHTTPSOrderFailed.asWarning()
	cause := "it has no public certificate"
	switch {
	case st.Expires.IsZero():
	case !now.Before(st.Expires):
		c = codeHTTPSOrderFailed
		cause = "its public certificate expired " + formatTime(st.Expires)
	default:
		cause = "it cannot renew its public certificate, which expires " + formatTime(st.Expires)
		if st.Expires.Sub(now) < st.Expires.Sub(st.Issued)/20 {
			c = codeHTTPSOrderFailed
		}
	}
	if st.OrderError != "" {
		cause += ": " + st.OrderError
	}
	if st.OrderError != "" || c.severity == Critical {
		l.addAtNode(c, n, cause, "the node retries automatically; after you have removed the cause, `eider https enable` retries at once")
	}
}
