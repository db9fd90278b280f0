// Package client reads and changes the records of an Eider cluster.
//
// # Connecting
//
// [Connect] takes the operator_loc addresses of the nodes, the CA of the cluster, and a token from
// `eider token add`. [ConnectNamed] takes them from a context that `eider context add` has stored.
// The token needs the role admin, or read for lists: operator_loc refuses the role rules.
//
//	c, err := client.Connect(ctx, client.Options{
//		Addresses: []string{"ns1.example.org:8053", "ns2.example.org:8053", "ns3.example.org:8053"},
//		CA:        "ca.pem",
//		Token:     os.Getenv("EIDER_TOKEN"),
//	})
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//
// A [Client] is safe for concurrent use. If its node fails or hangs, it continues on another one, and a
// change that it repeats there is applied only once. Limit each call with the deadline of its context.
// It rejects a node with a revoked certificate only if it knows of the revocation: see [SaveRevocations].
//
// # Records
//
// [Client.ListRecords], [Client.AddRecord], [Client.SetRecords] and [Client.RemoveRecords] use the syntax
// of zone files. All names are absolute, with or without the final dot. Each change is atomic, and
// with [IfAbsent] or [IfUnchanged] it is applied only if no other writer came first:
//
//	_, err = c.AddRecord(ctx, "www.example.org 300 A 192.0.2.1", client.IfAbsent("www.example.org A"))
//	var refused *client.RefusedError
//	if errors.As(err, &refused) && refused.Code == client.CodePreconditionFailed {
//		// The name already has an address.
//	}
//
// Put text in quotes. Unlike in a zone file, unquoted words become one string, and # also starts a comment.
//
// # Errors
//
// These four methods return a [*RefusedError] if the cluster rejects the request. If an error wraps
// [operator.ErrUnknown], the change may have been applied: read the records before you repeat it. If it
// wraps [operator.ErrNoLeader], the change was not applied, and may succeed later.
//
// Both values are in [github.com/eider-dns/eider/cluster/operator]. Text with a syntax error is not sent, and
// results in none of these errors.
//
// # Everything else
//
// Most other methods correspond to a command of eider. [errors.As] finds a [*RefusedError] in their
// refusals, too, and a [*RequestError] with the HTTP status in each error response.
// [Client.Records] lists whole zones. [RouteTransaction] creates zones and changes several RRsets at
// once; like the other routes, it is sent with [JSONRoute.Call]. [Client.SubmitLines] changes the
// records of views, and [Client.Propose] sends many changes in wire format.
package client
