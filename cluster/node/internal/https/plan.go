package https

import (
	"context"
	"crypto/hmac"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/view"
)

// issuersTimeout limits the wait of a request for the CAA names of a CA. The nodes check them again.
const issuersTimeout = time.Second

// Plan implements endpoint.Options.PlanHTTPS.
func (s *Service) Plan(ctx context.Context, state store.Reader, in *client.HTTPSRequest) (plan endpoint.HTTPSPlan, err error) {
	stored := replicated.Read(state)
	old := settingsOf(stored)
	next := settings{allow: old.allow} // the next enable must not open the port to all clients
	if in != nil {
		if next, err = old.with(in); err != nil {
			return plan, err
		}
		next.revision = strconv.FormatUint(max(state.Index(), old.revisionNumber()+1), 10)
	}

	set := map[string]string{}
	unset := []string{}
	for key, field := range next.fields() {
		if *field != "" {
			set[key] = *field
		} else if stored[key] != "" {
			unset = append(unset, key)
		}
	}
	if next.eabID == "" && stored[eabKeyName] != "" {
		unset = append(unset, eabKeyName)
	}
	if in != nil && in.EABKey != "" {
		if set[eabKeyName], err = s.sealKey(in.EABKey); err != nil {
			return plan, err
		}
	}

	previous := namesExcept(stored[previousKey]+","+old.name, next.name)
	if len(previous) > 0 && old.directory != "" && next.directory != "" {
		set[previousKey] = strings.Join(previous, ",")
	} else {
		plan.Cleanup = removeAddresses(state, previous)
		if stored[previousKey] != "" {
			unset = append(unset, previousKey)
		}
	}

	slices.Sort(unset)
	if plan.Change, err = replicated.Change(state, set, unset); err != nil {
		return plan, err
	}
	if in == nil {
		return plan, nil
	}

	plan.Result.Revision = next.revisionNumber()
	plan.Result.Name = next.name
	hasSameBinding := next.eabID == old.eabID && next.directory == old.directory
	if hasSameBinding && in.EABKey != "" && !s.isStoredKey(state, in.EABKey) {
		// A CA checks the key only when it creates an account, which may use up the binding.
		defer func() { plan.Result.Warning = strings.TrimSuffix(untestedKey+"; "+plan.Result.Warning, "; ") }()
	}

	unchanged := old
	unchanged.revision = next.revision
	unchanged.allow = next.allow
	onlyAllow := len(in.Allow) > 0 && next == unchanged // no state of the zone or the CA may keep the port open
	if onlyAllow && in.Name == "" {
		return plan, nil
	}

	unchanged.serve = next.serve
	servesLess := in.Serve == serveNone || (in.Serve == serveDynDNS && old.serve != serveNone)
	onlyReduces := next == unchanged && servesLess
	if err := s.checkCertificates(ctx, state, &next); err != nil {
		if onlyReduces || (onlyAllow && next.allow != old.allow) {
			plan.Result.Warning = err.Error()
			err = nil
		}
		return plan, err
	}

	s.planAddresses(state, &plan)
	if next.directory != "" {
		plan.Result.Warning = withACLWarning(plan.Result.Warning, s.QueryACL())
	}
	return plan, nil
}

const untestedKey = "the new key replaces that of this --eab-id, but is untested at nodes that already have an account: " +
	"the CA checks it only for a new one"

// isStoredKey reports whether a text is the stored key for external account binding.
func (s *Service) isStoredKey(v view.Reader, text string) bool {
	key, _ := parseEABKey(text) // sealKey has reported the error
	sealed := sealedKey(v)
	stored, err := s.Secret.Open(sealed.AdditionalData, sealed.Ciphertext)
	return err == nil && hmac.Equal(stored, key)
}

func (s *Service) sealKey(text string) (string, error) {
	key, err := parseEABKey(text)
	if err != nil {
		return "", err
	}
	sealed, err := s.Secret.Seal([]byte(eabKeyName), key)
	return base64.StdEncoding.EncodeToString(sealed), err
}

// checkCertificates returns an error if a member could not get its certificate.
func (s *Service) checkCertificates(ctx context.Context, v view.Reader, next *settings) error {
	if next.directory == "" {
		if s.NodeCertificate == nil {
			return errors.New("--cluster-ca requires certificates: set \"tls\"; create them with `eider certificate init`")
		}
		return nil
	}
	names := []string{next.name}
	for _, id := range slices.Sorted(maps.Keys(s.PublicAddrs())) {
		names = append(names, nodeName(id, next.name))
	}
	ctx, cancel := context.WithTimeout(ctx, issuersTimeout)
	defer cancel()
	return checkNames(v, s.IsClosed, names, sync.OnceValue(func() []string { return next.ca().Issuers(ctx) }))
}

// planAddresses adds the addresses of the nodes to a plan, unless the operator manages the name.
func (s *Service) planAddresses(v view.Reader, plan *endpoint.HTTPSPlan) {
	name := plan.Result.Name
	at := addressesAt(v, name)
	public := s.publicAddresses()
	if len(at.Owned) > 0 { // the leader may have left out a failed node
		public = at.Owned
	}

	switch {
	case !at.isManaged:
	case len(public) == 0:
		plan.Result.Warning = fmt.Sprintf("the public addresses of the nodes are unknown; add them with `%s`",
			suggest.Command("eider record add %v A ADDRESS", name+"."))
	default:
		change := at.ChangeTo(public)
		plan.Change.Pre = append(plan.Change.Pre, change.Pre...)
		plan.Change.Ops = append(plan.Change.Ops, change.Ops...)
		for _, addr := range public {
			plan.Result.Addresses = append(plan.Result.Addresses, addr.String())
		}
	}
}

// propose makes a change of this node, and returns a refusal as an error.
func (s *Service) propose(ctx context.Context, c record.Change) (record.Result, error) {
	c.By = "https"
	results, err := s.Propose(ctx, []record.Change{c})
	if err != nil {
		return record.Result{}, err
	}
	if results[0].Status == record.Refused {
		return results[0], errors.New(results[0].Reason)
	}
	return results[0], nil
}
