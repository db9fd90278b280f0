package api

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/nameserver/views/geoip/mmdb"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

const (
	// geoIPTimeout limits the time for storing a GeoIP database in the cluster.
	geoIPTimeout = time.Minute
)

// setGeoIPRoute returns the route that replaces the GeoIP database.
func (s *Server) setGeoIPRoute() *endpoint.Route {
	r := endpoint.Handle(client.RouteSetGeoIP.Route, s.putGeoIP)
	r.Query = append(r.Query,
		endpoint.Parameter{"expect", "kind and built of the current database in JSON, or {} for none; 412 if it differs"})
	return r
}

func getGeoIP(c *endpoint.Call, view store.Reader) error {
	database, err := geoip.Load(view)
	if err != nil {
		return endpoint.Errorf(http.StatusInternalServerError, "%v", err)
	}
	if database == nil {
		return endpoint.Errorf(http.StatusNotFound, "no GeoIP database is installed; install one: eider view geoip FILE.mmdb")
	}
	return c.WriteJSON(http.StatusOK, database.Summary())
}

func (s *Server) putGeoIP(c *endpoint.Call) error {
	release, err := s.importer.AcquireSlot(c.R.Context())
	if err != nil {
		return err
	}
	defer release()

	packed, err := c.ReadBody("a GeoIP database (.mmdb)", "use a database that only contains countries")
	if err != nil {
		return err
	}

	isPacked := geoip.IsPacked(packed) // as in a backup
	if !isPacked {
		if packed, err = mmdb.Pack(packed); err != nil {
			return endpoint.Invalidf("%v", err)
		}
	}

	database, err := geoip.Read(packed)
	if err != nil {
		return endpoint.Invalidf("%v", err)
	}
	if !isPacked {
		if packed, database, err = withOtherFamily(c, packed, database); err != nil {
			return err
		}
	}

	if err := storeGeoIP(c, packed); err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, database.Summary())
}

// withOtherFamily completes a GeoIP database that contains only IPv4 or IPv6 with the addresses of
// the other family in the current database.
func withOtherFamily(c *endpoint.Call, packed []byte, database *geoip.Map) ([]byte, *geoip.Map, error) {
	view, err := c.OpenView()
	if err != nil {
		return nil, nil, err
	}
	defer view.Close()
	current, err := geoip.Load(view)
	if err != nil || current == nil {
		return packed, database, nil //nolint:nilerr // an unreadable database is replaced
	}
	if merged, ok := database.Merge(current); ok {
		packed = merged
		database, err = geoip.Read(merged)
	}
	return packed, database, err
}

func deleteGeoIP(c *endpoint.Call) error {
	if err := storeGeoIP(c, nil); err != nil {
		return err
	}
	return c.NoContent()
}

// checkExpectedGeoIP checks the condition of the parameter expect, if the request has it.
func checkExpectedGeoIP(c *endpoint.Call, state store.Reader) error {
	query := c.R.URL.Query()
	if !query.Has("expect") {
		return nil
	}

	var expected, current geoip.About
	if err := json.Unmarshal([]byte(query.Get("expect")), &expected); err != nil {
		return endpoint.InvalidField("expect", "%v; specify kind and built of the database as they are shown, or {}", err)
	}
	if database, err := geoip.Load(state); err == nil && database != nil { // an unreadable database counts as none
		current = database.About
	}
	return checkExpected("the GeoIP database", &expected, current)
}

// storeGeoIP replaces the GeoIP database of the cluster; nil removes it.
func storeGeoIP(c *endpoint.Call, packed []byte) error {
	ctx, cancel := context.WithTimeout(c.R.Context(), geoIPTimeout)
	defer cancel()

	state, err := c.OpenView()
	if err != nil {
		return err
	}
	defer state.Close()

	if err := checkExpectedGeoIP(c, state); err != nil {
		return err
	}

	setCurrent := func(old, next []byte) error {
		return c.EditVersioned(ctx, "views", func(state store.Reader) (record.Change, error) {
			return zoneconfig.SetGeoIP(state, old, next)
		})
	}
	proposeParts := func(expected []byte, ops []record.Op) error {
		change := record.Change{Pre: []record.Precondition{zoneconfig.GeoIPUnchanged(expected)}, Ops: ops}
		res, err := c.Admin.Do(ctx, c.Caller, change)
		if err == nil && res.Status == record.Refused && res.Cause == record.CauseSetting {
			return geoip.ErrSuperseded
		}
		return c.CheckResult(change.Pre, res, err)
	}

	err = geoip.Replace(packed, rand.Text(), state, setCurrent, proposeParts)
	if errors.Is(err, geoip.ErrSuperseded) {
		return endpoint.Errorf(http.StatusConflict, "%v by another client, and this one was canceled", err)
	}
	if err != nil {
		return endpoint.AccessError(err)
	}

	// Remove the parts that the current database does not use.
	current, err := c.OpenView()
	if err != nil {
		return err
	}
	defer current.Close()
	for list := range slices.Chunk(geoip.UnusedParts(current), record.MaxMapParts) {
		if err := proposeParts(current.Setting(record.SettingMap), list); err != nil {
			break // the next upload replaces them
		}
	}
	return nil
}
