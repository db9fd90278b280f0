package client

import (
	"context"
	"encoding/base64"
	"net/http"

	"github.com/eider-dns/eider/nameserver/gss"
)

const keytabsRoute = "/eider/v1/keytabs"

// KeytabEntry is one key version of a Kerberos service, without its keys.
type KeytabEntry = gss.KeytabEntry

// ImportedKeytab describes the import of a keytab.
type ImportedKeytab = gss.ImportResult

// KeytabFile is the request to import a keytab.
type KeytabFile struct {
	Keytab string `json:"keytab"` // the file in base64
}

// KeytabSelection selects keytab entries.
type KeytabSelection struct {
	Principal string `json:"principal"`
	Version   *int64 `json:"kvno,omitempty"` // nil: all versions
}

// Keytabs lists the keytab entries.
func (c *Client) Keytabs(ctx context.Context) ([]KeytabEntry, error) {
	return Call[[]KeytabEntry](ctx, c, http.MethodGet, keytabsRoute, nil)
}

// ImportKeytab stores the keys of the DNS services in a keytab file.
func (c *Client) ImportKeytab(ctx context.Context, file []byte) (ImportedKeytab, error) {
	return Call[ImportedKeytab](ctx, c, http.MethodPost, keytabsRoute, KeytabFile{base64.StdEncoding.EncodeToString(file)})
}

// RemoveKeytab removes keytab entries, which ends their contexts.
func (c *Client) RemoveKeytab(ctx context.Context, which KeytabSelection) (Changed, error) {
	return Call[Changed](ctx, c, http.MethodPost, keytabsRoute+"/remove", which)
}
