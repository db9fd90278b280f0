package api

import (
	"context"
	"crypto/x509"
	"net/http"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

func getNodeCertificates(c *endpoint.Call, view store.Reader) error {
	return c.WriteJSON(http.StatusOK, nodecerts.All(view))
}

func revokeNodeCertificates(
	ctx context.Context, c *endpoint.Call, in client.NodeCertificateSelection,
) (out client.RevokedNodeCertificates, err error) {
	if err := c.CatchUp(); err != nil { // with a removal at another node
		return out, err
	}

	status := c.Admin.Cluster(ctx)
	members := nodecerts.Members{} // the leader may not have recorded a removal or a renewal yet
	for _, n := range status.Nodes {
		members[n.ID] = n.CertificateID
	}

	ctx, cancel := c.WriteContext() // an unreachable node has used up some of the time
	defer cancel()
	err = c.EditVersioned(ctx, "node certificates", func(view store.Reader) (record.Change, error) {
		// A removed node runs for a moment, and its status still lists it.
		if ids := consensus.MembersIn(view.Setting).IDs; len(ids) > 0 && !slices.Contains(ids, status.Responder) {
			return record.Change{}, endpoint.Errorf(http.StatusServiceUnavailable,
				"not done, may be repeated: node %s was removed; connect to a member", status.Responder)
		}

		selected, err := selectNodeCertificates(view, in)
		if err != nil {
			return record.Change{}, err
		}
		out = client.RevokedNodeCertificates{Node: selected[0].Node}
		for _, cert := range selected {
			out.Serials = append(out.Serials, cert.Serial)
		}

		change, err := nodecerts.Revoke(view, selected, members, time.Now(), c.Caller.Who)
		if err != nil {
			return change, endpoint.Errorf(http.StatusConflict, "%v", err)
		}
		return change, nil
	})
	return out, err
}

// selectNodeCertificates returns at least one certificate, or an error.
func selectNodeCertificates(view store.Reader, in client.NodeCertificateSelection) ([]client.NodeCertificate, error) {
	switch hasCertificate := len(in.Certificate) > 0; {
	case hasCertificate == (in.Node != ""), hasCertificate && in.Serial != "":
		return nil, endpoint.Errorf(http.StatusBadRequest, `specify either "node" with an optional "serial", or "certificate"`)
	case !hasCertificate:
		selected, err := nodecerts.Select(view, in.Node, in.Serial)
		if err != nil {
			return nil, endpoint.NotFoundf("%v", err)
		}
		return selected, nil
	}
	cert, err := x509.ParseCertificate(in.Certificate)
	if err != nil {
		return nil, endpoint.Errorf(http.StatusBadRequest, `invalid "certificate": %v; send DER in base64`, err)
	}
	name, err := pki.NameOf(cert)
	if err != nil || name.Role != pki.RoleNode {
		return nil, endpoint.Errorf(http.StatusBadRequest, `invalid "certificate": it has no URI eider://CLUSTER/node/ID`)
	}
	return []client.NodeCertificate{nodecerts.Describe(name.ID, cert)}, nil
}
