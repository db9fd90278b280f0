package zonefile_test

import (
	"errors"
	"fmt"
	"log"
	"strings"

	"github.com/eider-dns/eider/zonefile"
)

func ExampleRead() {
	const file = `$ORIGIN example.org.
$TTL 1h
@    SOA ns1 hostmaster 1 2h 1h 2w 5m
     NS  ns1
ns1  300 A 192.0.2.53
`
	_, err := zonefile.Read(strings.NewReader(file), zonefile.Options{}, func(rr zonefile.RR) error {
		fmt.Println(rr.Name, rr.TTL, zonefile.TypeString(rr.Type), zonefile.FormatRData(rr.Type, rr.Data))
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// example.org. 3600 SOA ns1.example.org. hostmaster.example.org. 1 7200 3600 1209600 300
	// example.org. 3600 NS ns1.example.org.
	// ns1.example.org. 300 A 192.0.2.53
}

func ExampleParseRR() {
	rr, err := zonefile.ParseRR("example.org 5m MX 10 mail.example.org", zonefile.LineOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(rr.Name, rr.TTL, zonefile.FormatRData(rr.Type, rr.Data))
	// Output: example.org. 300 10 mail.example.org.
}

func ExampleError() {
	_, err := zonefile.ParseRR("www.example.org A 192.0.2", zonefile.LineOptions{})
	if syntax, ok := errors.AsType[*zonefile.Error](err); ok {
		fmt.Println("error in column", syntax.Column)
	}
	// Output: error in column 19
}
