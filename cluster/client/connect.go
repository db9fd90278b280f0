package client

// ConnectRequest is the request to give a program or a colleague access to names.
type ConnectRequest struct {
	Client     string   `json:"client"`               // such as certbot
	Names      []string `json:"names"`                // only ACME clients and colleagues take several
	Address    string   `json:"address,omitempty"`    // of a secondary: ADDRESS[@PORT]
	Credential string   `json:"credential,omitempty"` // name of the key, token or user; a program has a default
	Life       string   `json:"life,omitempty"`       // of a token, for example "90d"; empty: it does not expire

	Server string `json:"server,omitempty"` // HOST[:PORT] at which a program reaches the cluster; empty: chosen by the cluster
	Hooks  bool   `json:"hooks,omitempty"`  // certbot gets a hook script that tries all nodes

	// SameInstance confirms that a repetition without Credential is for the external-dns that has the key already.
	// Otherwise it is refused with CodeExists if the key owns records.
	SameInstance bool `json:"same_instance,omitempty"`

	// A secondary may get one of these in place of a name.
	AllZones bool   `json:"all_zones,omitempty"`
	Catalog  string `json:"catalog,omitempty"`
	Force    bool   `json:"force,omitempty"` // accept the hazard exposure, like the parameter force
	After    string `json:"after,omitempty"` // Connection.Next; the request then only adds further zones
}

// Connection is the response to a ConnectRequest.
type Connection struct {
	Text       string `json:"text"`       // the configuration of the client, with its secret
	Usage      string `json:"usage"`      // what to do with Text
	Kind       string `json:"kind"`       // key, token or user
	Credential string `json:"credential"` // its name
	Existed    bool   `json:"existed"`    // the key is that of an earlier request, or the user exists and gets no Text
	Rules      []int  `json:"rules"`      // numbers of its access rules
	Index      uint64 `json:"index"`

	Adopted bool `json:"adopted,omitempty"` // the key existed without a use, and has a new secret

	Catalog string    `json:"catalog,omitempty"`
	Added   int       `json:"added,omitempty"`    // number of zones that this request has added to it
	LeftOut []LeftOut `json:"left_out,omitempty"` // zones that it has not added
	Next    string    `json:"next,omitempty"`     // unless it is empty, zones remain: repeat the request with this After
}

// LeftOut is a zone that the catalog of all zones does not list.
type LeftOut struct {
	Zone   string `json:"zone"`
	Reason string `json:"reason"`
}

// DisconnectRequest is the request to remove a client.
type DisconnectRequest struct {
	Credential string `json:"credential"`     // name of its key, token or user
	Kind       string `json:"kind,omitempty"` // key, token or user; only needed if several have the name
}

// Disconnection is the response to a DisconnectRequest.
type Disconnection struct {
	Kind    string `json:"kind"`
	Rules   []int  `json:"rules"`   // numbers of the removed access rules
	Targets int    `json:"targets"` // number of zones that have lost a NOTIFY target
	Index   uint64 `json:"index"`
}

// RouteDisconnect disconnects a client.
var RouteDisconnect = action[DisconnectRequest, Disconnection](post, "/disconnect",
	"remove the credential, the access rules and the NOTIFY targets of a client",
).oneChange("")

// RouteConnect connects a client.
var RouteConnect = action[ConnectRequest, Connection](post, "/connect",
	"create the credential, the access rules and the NOTIFY target of a client, and return its configuration",
).oneChange("repeat the command to get the text")
