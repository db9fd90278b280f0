// Command openapi prints the OpenAPI document of the HTTP API without a running node. `make pages`
// generates the types of the web interface from it.
package main

import (
	"log"
	"os"

	"github.com/eider-dns/eider/cluster/api"
)

func main() {
	if _, err := os.Stdout.Write(api.OpenAPI()); err != nil {
		log.Fatal(err)
	}
}
