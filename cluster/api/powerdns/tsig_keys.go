package powerdns

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// tsigKey is a TSIG key in the format of PowerDNS.
type tsigKey struct {
	Type      string `json:"type"`
	ID        string `json:"id"`   // name with the final dot
	Name      string `json:"name"` // name without the final dot
	Algorithm string `json:"algorithm"`
	Key       string `json:"key"` // in base64; empty in lists
}

// tsigKeyBody is the request to create or change a key.
type tsigKeyBody struct {
	Name      string `json:"name"`
	Algorithm string `json:"algorithm"`
	Key       string `json:"key"` // empty: generate a secret
}

// newTSIGKey returns a key under the name that the client sent, since Terraform compares it.
func newTSIGKey(k client.Key, sentName string) tsigKey {
	name := strings.TrimSuffix(sentName, ".")
	return tsigKey{"TSIGKey", name + ".", name, k.Algorithm, k.Secret}
}

// keyNameAsSent returns the name of a key in the client's spelling, or fallback if it sent none.
func keyNameAsSent(sent, fallback string) string {
	if name, err := record.ParseName(sent); err == nil && sent != "" {
		return name.String()
	}
	return fallback
}

func getKeys(c *endpoint.Call) error {
	if err := c.CatchUp(); err != nil {
		return err
	}
	keys, err := c.Admin.Keys()
	if err != nil {
		return endpoint.KeyError(err)
	}
	out := []tsigKey{}
	for _, k := range keys {
		out = append(out, newTSIGKey(client.Key{Algorithm: k.Algorithm}, k.Name))
	}
	return c.WriteJSON(http.StatusOK, out)
}

func getKey(c *endpoint.Call) error {
	name, err := endpoint.ParseZoneID(c.R.PathValue("id"))
	if err != nil {
		return err
	}
	if err := c.CatchUp(); err != nil {
		return err
	}
	key, err := c.Admin.Key(c.R.Context(), c.Caller, name)
	if err != nil {
		return endpoint.KeyError(err)
	}
	return c.WriteJSON(http.StatusOK, newTSIGKey(key, name.String()))
}

func postKey(c *endpoint.Call) error {
	var body tsigKeyBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if body.Name == "" || body.Algorithm == "" {
		return endpoint.Invalidf(`name and algorithm are required; for example {"name": "transfer", "algorithm": "hmac-sha256"}`)
	}
	ctx, cancel := c.WriteContext()
	defer cancel()
	key, err := c.Admin.AddKey(ctx, c.Caller, client.Key{Name: body.Name, Algorithm: body.Algorithm, Secret: body.Key})
	if err != nil {
		return endpoint.KeyError(err)
	}
	return c.WriteJSON(http.StatusCreated, newTSIGKey(key, keyNameAsSent(body.Name, key.Name)))
}

func putKey(c *endpoint.Call) error {
	name, err := endpoint.ParseZoneID(c.R.PathValue("id"))
	if err != nil {
		return err
	}

	var body tsigKeyBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if body.Name != "" {
		if other, err := record.ParseName(body.Name); err != nil || !other.Equal(name) {
			return endpoint.Invalidf("a TSIG key cannot be renamed, since access rules and zones refer to its name; add a new one")
		}
	}

	ctx, cancel := c.WriteContext()
	defer cancel()
	existing, err := c.Admin.Key(ctx, c.Caller, name)
	if err != nil {
		return endpoint.KeyError(err)
	}

	key := existing
	key.Algorithm = cmp.Or(body.Algorithm, existing.Algorithm)
	key.Secret = cmp.Or(body.Key, existing.Secret)
	if key != existing {
		if key, err = c.Admin.ReplaceKey(ctx, c.Caller, key); err != nil {
			return endpoint.KeyError(err)
		}
	}
	return c.WriteJSON(http.StatusOK, newTSIGKey(key, keyNameAsSent(body.Name, name.String())))
}

func deleteKey(c *endpoint.Call) error {
	name, err := endpoint.ParseZoneID(c.R.PathValue("id"))
	if err != nil {
		return err
	}
	ctx, cancel := c.WriteContext()
	defer cancel()
	if err := c.Admin.RemoveKey(ctx, c.Caller, name); err != nil {
		return endpoint.KeyError(err)
	}
	c.WarnOwnedRecords(access.Client{Key: name})
	return c.NoContent()
}
