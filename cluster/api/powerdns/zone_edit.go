package powerdns

import (
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// editZone submits the change that build returns for the zone in the path. The preconditions of the
// change must ensure that the zone is unchanged. If it has changed, build is called again. Nothing
// is submitted if the change has no ops.
func editZone(c *endpoint.Call, build func(state operator.Reader, z record.Zone) (record.Change, error)) error {
	_, err := editOpenedZone(c, c.OpenZone, build)
	return err
}

// editOpenedZone is like editZone for the zone that open returns. It returns the result of the
// change.
func editOpenedZone(
	c *endpoint.Call, open func() (operator.Reader, record.Zone, error),
	build func(state operator.Reader, z record.Zone) (record.Change, error),
) (record.Result, error) {
	var res record.Result
	_, hasSerial, invalid := endpoint.ParseIfMatch(c.R.Header.Get("If-Match")) // SubmitForZone returns the error
	err := c.Retry(hasSerial || invalid != nil, func() error {
		res = record.Result{}
		state, z, err := open()
		if err != nil {
			return err
		}
		change, err := build(state, z)
		state.Close()
		if err != nil || len(change.Ops) == 0 && !endpoint.IsPreview(c.R) {
			return err
		}
		res, err = c.SubmitForZone(z.Apex, change)
		return err
	})
	return res, err
}

// settingUnchanged returns the precondition that a zone setting still has its value in state.
func settingUnchanged(state operator.Reader, apex record.Name, n record.ZoneSetting) record.Precondition {
	p := record.Precondition{Kind: record.PreZoneSettingIs, Owner: apex, Type: n}
	if value := state.ZoneSetting(apex, n); value != nil {
		p.Data = [][]byte{value}
	}
	return p
}

// zoneOpener returns a function like OpenZone for a zone that is not in the path.
func zoneOpener(c *endpoint.Call, apex record.Name) func() (operator.Reader, record.Zone, error) {
	return func() (operator.Reader, record.Zone, error) {
		state, err := c.OpenView()
		if err != nil {
			return nil, record.Zone{}, err
		}
		z, ok := record.ZoneAt(state, apex)
		if !ok {
			state.Close()
			return nil, z, endpoint.Invalidf("zone %s does not exist; create it first, since a variant only contains the differences", apex)
		}
		return state, z, nil
	}
}
