package secondary

import "github.com/eider-dns/eider/nameserver/httpclient"

// TrustPublicCAs adds the CAs trusted by browsers if the system has none.
//
// Deprecated: use [httpclient.TrustPublicCAs].
func TrustPublicCAs() { httpclient.TrustPublicCAs() }

// Puller is the former name of Refresher.
//
// Deprecated: Use Refresher.
type Puller = Refresher
