package api

import "github.com/eider-dns/eider/cluster/api/endpoint"

// Door is the former name of endpoint.Backend.
//
// Deprecated: Use endpoint.Backend.
type Door = endpoint.Backend

// Deprecated: Use EiderPrefix.
const Own = EiderPrefix
