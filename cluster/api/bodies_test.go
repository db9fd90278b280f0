package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// During an election, a change of a zone that another node has just created must not fail with "not
// found": the client would create the zone again.
func TestMissingZoneDuringElection(t *testing.T) {
	tests := []struct {
		rule, method string
		elected      bool
		status       int
	}{
		{rule: "a read shows the data of this node", method: "GET", status: http.StatusNotFound},
		{rule: "a change fails without a leader", method: "PATCH", status: http.StatusServiceUnavailable},
		{rule: "a change waits for the leader", method: "PATCH", elected: true, status: http.StatusNoContent},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			st := storetest.New(t)
			options := optionsOn(st)
			options.ReadIndex = func(ctx context.Context) (uint64, error) { // the zone arrives only with a new leader
				end, _ := ctx.Deadline()
				if patient := time.Until(end) > time.Second; !patient || !tt.elected {
					return 0, operator.ErrNoLeader
				}
				st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
				return st.Current().Index, nil
			}
			s := New(Options{Admin: newAdmin(t, options)})
			w := serveRequest(s, tt.method, powerDNSZone,
				`{"rrsets":[{"name":"a.example.org.","type":"A","ttl":60,"changetype":"REPLACE","records":[{"content":"192.0.2.1"}]}]}`)

			assert.Equal(t, tt.status, w.Code)
		})
	}
}

// patchBody contains RRsets in the format of PowerDNS.
type patchBody struct {
	RRsets []rrset `json:"rrsets"`
}

type rrset struct {
	Name       string            `json:"name"`
	Type       string            `json:"type"`
	TTL        seconds           `json:"ttl"`
	ChangeType string            `json:"changetype,omitempty"`
	Records    []dnsData         `json:"records"`
	Comments   []json.RawMessage `json:"comments"`
}

type dnsData struct {
	Content  string `json:"content"`
	Disabled bool   `json:"disabled"`
}

// seconds is a number that may be quoted, as the server accepts it.
type seconds float64

func (s *seconds) UnmarshalJSON(b []byte) error {
	text, err := strconv.Unquote(string(b))
	if err != nil {
		text = string(b)
	}
	n, _ := strconv.ParseFloat(strings.TrimSpace(text), 64) // null is 0
	*s = seconds(n)
	return nil
}

// Accepted records are returned with the same data, and sending them back changes nothing.
func FuzzBodies(f *testing.F) {
	set := func(rest string) string {
		return `{"rrsets":[{"name":"www.example.org.","changetype":"REPLACE","ttl":60,` + rest + `}]}`
	}
	for _, body := range []string{
		set(`"type":"A","records":[{"content":"192.0.2.1"},{"content":"192.0.2.2","disabled":true}],` +
			`"comments":[{"content":"a","account":"b"}]`),
		set(`"type":"TXT","records":[{"content":"\"a\\\"b\\;\" \"\\195ä\""}]`),
		set(`"type":"HTTPS","records":[{"content":"1 . alpn=h3,h2 port=443 key65000=\"a b\" no-default-alpn"}]`),
		set(`"type":"LOC","records":[{"content":"52 22 23 N 4 53 32 E -2m 0m 10000m 10m"}]`),
		set(`"type":"TYPE65300","records":[{"content":"\\# 3 010203"}]`),
		set(`"type":"CNAME","records":[{"content":"WWW.example.net."}]`),
		`{"rrsets":[{"name":"example.org.","type":"SOA","changetype":"REPLACE","ttl":60,"records":[{"content":"a. b. 0 1 2 3 4"}]},` +
			`{"name":"a.example.org.","type":"A","changetype":"EXTEND","records":[{"content":"192.0.2.1"}]}]}`,
		`{"rrsets":[{"name":"old.example.org.","type":"A","changetype":"DELETE","records":null},` +
			`{"name":"old.example.org.","type":"MX","changetype":"REPLACE","ttl":4294967295,"records":[{"content":"0 ."}]}]}`,
	} {
		f.Add(true, []byte(body))
	}

	for _, body := range []string{
		`{"ops":[{"do":"replace","name":"www.example.org.","type":"CAA","ttl":300,"records":["0 issue \"a\""]}],` +
			`"expect":[{"zone":"example.org.","serial":1}]}`,
		`{"ops":[{"do":"add","name":"a.example.org.","type":"NS","records":["b."]},` +
			`{"do":"remove","name":"old.example.org.","type":"A","records":["192.0.2.7"]}],"reason":"x"}`,
		`{"ops":[{"do":"delete-zone","name":"example.org."},{"do":"create-zone","name":"example.org."}]}`,
	} {
		f.Add(false, []byte(body))
	}

	f.Fuzz(func(t *testing.T, patch bool, body []byte) {
		s := newServer(t, storetest.New(t))
		created := serveRequest(s, "POST", powerDNSZones, `{"name":"example.org.","nameservers":["ns."],"rrsets":[`+
			`{"name":"old.example.org.","type":"A","ttl":60,"records":[{"content":"192.0.2.7"}]}]}`)
		require.Equal(t, http.StatusCreated, created.Code, created.Body.String())

		var response *httptest.ResponseRecorder
		if patch {
			response = serveRequest(s, "PATCH", powerDNSZone, string(body))
		} else {
			response = serveRequest(s, "POST", "/eider/v1/changes", string(body))
		}
		require.Less(t, response.Code, http.StatusInternalServerError, response.Body.String())

		zone := serveRequest(s, "GET", powerDNSZone, "")
		if zone.Code == http.StatusNotFound {
			return
		}
		require.Equal(t, http.StatusOK, zone.Code)
		var read patchBody
		require.NoError(t, json.Unmarshal(zone.Body.Bytes(), &read))

		if patch && response.Code < http.StatusMultipleChoices {
			checkReplaced(t, body, read.RRsets)
		}
		checkResendingKeepsSerial(t, s, read)
		assert.Equal(t, zone.Body.String(), serveRequest(s, "GET", powerDNSZone, "").Body.String())
	})
}

const (
	powerDNSZones = "/api/v1/servers/localhost/zones"
	powerDNSZone  = powerDNSZones + "/example.org."
)

// serveRequest returns the response to a request of an administrator.
func serveRequest(s *Server, method, path, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, newRequest(method, path, body))
	return w
}

// checkResendingKeepsSerial replaces the RRsets of the zone by what a client has read.
func checkResendingKeepsSerial(t *testing.T, s *Server, read patchBody) {
	t.Helper()

	read.RRsets = slices.DeleteFunc(read.RRsets, func(set rrset) bool { return set.Type == "SOA" })
	for i := range read.RRsets {
		read.RRsets[i].ChangeType = "REPLACE"
	}
	resent, err := json.Marshal(read)
	require.NoError(t, err)

	response := serveRequest(s, "PATCH", powerDNSZone, string(resent))

	require.Equal(t, http.StatusNoContent, response.Code, response.Body.String())
	assert.Equal(t, response.Header().Get("X-PDNS-Old-Serial"), response.Header().Get("X-PDNS-New-Serial"))
}

func (r *rrset) hasSameNameAndType(other rrset) bool {
	ownType, _ := zonefile.ParseType(r.Type)
	otherType, _ := zonefile.ParseType(other.Type)
	ownName, _ := record.ParseName(r.Name)
	otherName, _ := record.ParseName(other.Name)
	return ownType == otherType && ownName.Equal(otherName)
}

// checkReplaced compares the RRsets that a PATCH has replaced with the current ones.
func checkReplaced(t *testing.T, body []byte, now []rrset) {
	t.Helper()
	var sent patchBody
	require.NoError(t, json.NewDecoder(bytes.NewReader(body)).Decode(&sent), "an accepted body is invalid")

	for i, want := range sent.RRsets {
		typ, _ := zonefile.ParseType(want.Type)
		replacesRecords := strings.EqualFold(want.ChangeType, "REPLACE") && len(want.Records) > 0
		isRepeated := slices.ContainsFunc(slices.Concat(sent.RRsets[:i], sent.RRsets[i+1:]), want.hasSameNameAndType)
		if !replacesRecords || isRepeated || typ == record.TypeSOA {
			continue
		}

		at := slices.IndexFunc(now, want.hasSameNameAndType)
		require.NotEqual(t, -1, at, "%+v is missing in %+v", want, now)
		require.Equal(t, want.TTL, now[at].TTL, "%+v", now)
		require.Len(t, now[at].Records, len(want.Records), "%+v", now)

		for _, rec := range want.Records {
			data, _ := zonefile.ParseRData(typ, rec.Content)
			isStored := func(existing dnsData) bool {
				d, err := zonefile.ParseRData(typ, existing.Content)
				return err == nil && existing.Disabled == rec.Disabled && record.EqualRData(typ, d, data)
			}
			assert.True(t, slices.ContainsFunc(now[at].Records, isStored), "%+v is missing in %+v", rec, now[at])
		}
	}
}

func TestErrorsInsideListsNameTheirPlace(t *testing.T) {
	s := newServer(t, storetest.New(t))
	zoneWith := func(records string) string {
		return `{"name":"a.test.","nameservers":["ns."],"rrsets":[{"name":"a.test.","type":"A","ttl":60,"records":` + records + `}]}`
	}
	const changes = "/eider/v1/changes"
	tests := []struct{ rule, path, body, want string }{
		{rule: "an element", path: powerDNSZones, body: zoneWith(`["192.0.2.1"]`), want: "rrsets.0.records.0: unexpected JSON string"},
		{rule: "no list", path: powerDNSZones, body: zoneWith(`{}`), want: "rrsets.0.records: unexpected JSON object"},
		{rule: "a member of a later step", path: changes, body: `{"ops":[{},{"name":1}]}`, want: "ops.1.name: unexpected JSON number"},
		{rule: "an unknown member of a step", path: changes, body: `{"ops":[{"nick":"a"}]}`, want: "unknown member"},
		{rule: "an unknown member of a condition", path: changes, body: `{"expect":[{"nick":"a"}]}`, want: "unknown member"},
		{rule: "an unknown member of a record", path: "/eider/v1/parse", body: `{"records":[{"nick":"a"}]}`, want: "unknown member"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			response := serveRequest(s, "POST", tt.path, tt.body)

			assert.Equal(t, http.StatusUnprocessableEntity, response.Code)
			assert.Contains(t, response.Body.String(), tt.want)
		})
	}

	t.Run("the PowerDNS API ignores unknown members", func(t *testing.T) {
		response := serveRequest(s, "POST", powerDNSZones, zoneWith(`[{"content":"192.0.2.1","priority":0}]`))

		assert.Equal(t, http.StatusCreated, response.Code, response.Body.String())
	})
}
