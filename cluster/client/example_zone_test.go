package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
)

// Create a zone, fill it in each of the three ways, and list its addresses.
func Example_wholeZone() {
	ctx := context.Background()
	c, err := client.ConnectNamed(ctx, "prod")
	if err != nil {
		panic(err)
	}
	defer c.Close()

	create := client.Transaction{Ops: []client.Step{
		{Do: "create-zone", Name: "shop.example.", Servers: []string{"ns1.example.net."}},
		{Do: "add", Name: "a.shop.example.", Type: "A", Records: []string{"192.0.2.1"}},
	}}
	for range 2 {
		_, err := client.RouteTransaction.Call(ctx, c, nil, create)
		fmt.Println(outcome(err))
	}

	if _, err := c.SubmitLines(ctx, []string{"ADD: b.shop.example A 192.0.2.2"}); err != nil {
		panic(err)
	}

	zone := record.MustName("shop.example.")
	add := record.AddOp(zone, record.MustName("c.shop.example."), record.TypeA, 300, netip.MustParseAddr("192.0.2.3").AsSlice())
	if _, err := c.Propose(ctx, []record.Change{{Ops: []record.Op{add}}}); err != nil {
		panic(err)
	}

	_, err = c.Records(ctx, client.Filter{Zone: zone, Type: record.TypeA}, func(r history.Record) error {
		fmt.Println(r.Name, r.RData)
		return nil
	})
	if err != nil {
		panic(err)
	}
	// Output:
	// applied
	// refused with the HTTP status 409
	// a.shop.example. 192.0.2.1
	// b.shop.example. 192.0.2.2
	// c.shop.example. 192.0.2.3
}

// outcome describes the result of a change.
func outcome(err error) string {
	var response *client.RequestError
	switch {
	case err == nil:
		return "applied"
	case errors.Is(err, operator.ErrUnknown):
		return "perhaps applied; read the records before you repeat it"
	case errors.Is(err, operator.ErrNoLeader):
		return "not applied; repeat it later"
	case errors.As(err, &response):
		return fmt.Sprint("refused with the HTTP status ", response.Status)
	default:
		return err.Error()
	}
}
