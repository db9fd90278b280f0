package dnsseccmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/usertext"
	"github.com/eider-dns/eider/zonefile"
)

func dnssecCheckCommand() *cli.Command {
	return command.Local(command.Reads, "check", "verify all signatures and denials of a zone", "[ZONE]",
		command.Help("It verifies the zone as the connected node serves it. "+
			"With --file or --from-primary it verifies any signed zone, and needs no node.\n"+
			command.ZonesFromInputHelp+"\n"+
			"Errors make validating resolvers reject responses; warnings do not. "+
			"The exit status is 1 if there are errors or the zone cannot be read or verified.",
			"eider dnssec check example.com",
			"eider dnssec check example.com --ds auto",
			"eider zone list --signed | eider dnssec check -",
			"eider dnssec check --file example.com.signed --ds dsset-example.com. --min-validity 72h",
			"eider dnssec check example.com --file - --json",
			"eider dnssec check example.com --from-primary 192.0.2.1 --key-file transfer.key"),
		option.ConnectionFlags(option.StringFlag("file", "zone `FILE` to verify; - for standard input"),
			option.StringFlag("from-primary", "transfer the zone from `ADDR[@PORT]`; with TLS: tls://ADDR[@PORT][#NAME]"),
			option.StringFlag("key", "`NAME` of the cluster's TSIG key for the transfer"),
			option.StringFlag("key-file", "`FILE` with a TSIG key for the transfer, as [ALGORITHM:]NAME:SECRET"),
			option.StringFlag("ca-file", "`FILE` of the CAs that may certify NAME; default: the system's"),
			option.StringFlag("ds", "`SOURCE` of the parent's DS records: "+
				"auto to look them up, name servers as ADDR[@PORT],..., a file, or the data of one record"),
			&cli.DurationFlag{Name: "min-validity", Usage: "report signatures that expire within `DURATION` as errors"},
			option.StrictFlag("fail on warnings, too"), option.JSONFlag()),
		checkDNSSEC)
}

// dnssecReport is the output of --json.
type dnssecReport struct {
	signer.Report
	Errors     int             `json:"errors"`
	Warnings   int             `json:"warnings"`
	Unverified bool            `json:"unverified,omitempty"` // signatures of a key cannot be verified
	Expires    time.Time       `json:"expires,omitzero"`     // of the first signature
	Findings   []dnssecFinding `json:"findings,omitempty"`
}

type dnssecFinding struct {
	Severity    string         `json:"severity"` // error or warning
	Kind        validator.Kind `json:"kind"`
	Name        string         `json:"name"`
	Type        string         `json:"type,omitempty"`
	Text        string         `json:"text"`
	Explanation string         `json:"explanation"`
}

// maxDNSSECFindings limits the listed errors, and the listed warnings.
const maxDNSSECFindings = 100

func (r *dnssecReport) add(p validator.Problem) {
	f := dnssecFinding{Severity: "warning", Kind: p.Kind, Name: p.Name.String(), Text: p.String(), Explanation: p.Kind.Explanation()}
	if p.Type != 0 {
		f.Type = p.Type.String()
	}
	if !p.Warning {
		f.Severity = "error"
		r.Problems = append(r.Problems, f.Text)
	}
	r.Findings = append(r.Findings, f)
}

func checkDNSSEC(c *cli.Context) error {
	if err := checkSourceFlags(c); err != nil {
		return err
	}
	if command.ReadsZones(c) {
		return checkListedZones(c)
	}

	parseZoneArg := cmdline.ZoneArg
	if c.IsSet("file") {
		parseZoneArg = cmdline.OptionalZoneArg
	}
	apex, err := parseZoneArg(c)
	if err != nil {
		return err
	}

	var content *draft.Content
	switch {
	case c.IsSet("file"):
		content, err = readSignedZone(c, apex)
	case c.IsSet("from-primary"):
		content, err = transferSignedZone(c, apex)
	default:
		return checkNamedZone(c, apex)
	}
	if err != nil {
		return err
	}
	return checkContent(c, content)
}

// checkSourceFlags returns an error if the flags do not fit the source of the zone: the cluster, a
// file or a primary.
func checkSourceFlags(c *cli.Context) error {
	fromFile := c.IsSet("file")
	fromPrimary := c.IsSet("from-primary")
	fromCluster := !fromFile && !fromPrimary
	hasTransferFlag := c.IsSet("key") || c.IsSet("key-file") || c.IsSet("ca-file")

	switch {
	case fromFile && fromPrimary:
		return cmdline.Errorf(c, "--file and --from-primary exclude each other")
	case !fromPrimary && hasTransferFlag:
		return cmdline.Errorf(c, "--key, --key-file and --ca-file require --from-primary")
	case c.IsSet("key") && c.IsSet("key-file"):
		return cmdline.Errorf(c, "--key and --key-file exclude each other")
	case fromCluster && (c.IsSet("min-validity") || c.IsSet("strict")):
		return cmdline.Errorf(c, "--min-validity and --strict require --file or --from-primary")
	case command.ReadsZones(c) && !fromCluster:
		return cmdline.Errorf(c, "- as ZONE verifies zones of the cluster, and excludes --file and --from-primary")
	}
	return nil
}

// checkNamedZone verifies the zone of the cluster that the command line names.
func checkNamedZone(c *cli.Context, apex record.Name) error {
	err := dial.WithNode(c, func(ctx context.Context, node *client.Client) error { return checkServedZone(ctx, c, node, apex) })

	argument := c.Args().First()
	if err != nil && !errors.Is(err, errDNSSEC) && cmdline.IsFile(argument) {
		return fmt.Errorf("%w; to check a file: %s", err, suggest.Command("eider dnssec check --file=%v", argument))
	}
	return err
}

// checkContent verifies a zone from a file or a primary, and prints the report.
func checkContent(c *cli.Context, content *draft.Content) error {
	found, err := validateContent(c, content, false)
	if err != nil {
		return err
	}

	r := dnssecReport{
		Report:     signer.Report{Zone: content.Apex().String(), Serial: content.Serial(), Signatures: found.Signatures},
		Errors:     found.Errors,
		Warnings:   found.Warnings,
		Unverified: found.Unverified,
		Expires:    found.Expires,
	}
	for _, p := range found.Problems {
		r.add(p)
	}
	r.addDigest(content)
	return printDNSSECReport(c, &r)
}

// checkListedZones verifies the zones that standard input names.
func checkListedZones(c *cli.Context) error {
	const fileHint = "%w; to check a zone file on standard input: eider dnssec check --file=-"

	zones, err := command.ParseZones(c, 1, 1, "ZONE")
	if err != nil {
		return fmt.Errorf(fileHint, err)
	}

	hasFoundZone := false
	check := func(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
		err := checkServedZone(ctx, c, node, apex)
		hasFoundZone = hasFoundZone || err == nil || errors.Is(err, errDNSSEC)
		return err
	}

	err = dial.WithNode(c, func(ctx context.Context, node *client.Client) error {
		return command.ForEachZone{Request: check}.Run(ctx, c, node, zones)
	})
	if err != nil && !hasFoundZone {
		return fmt.Errorf(fileHint, err)
	}
	return err
}

// addDigest verifies the ZONEMD record of a zone, if it has one.
func (r *dnssecReport) addDigest(content *draft.Content) {
	p := validator.Problem{Name: content.Apex(), Kind: validator.KindZONEMD}
	switch outcome, err := zonemd.Verify(content.Apex(), content.RRsets()); {
	case err != nil:
		p.Text = fmt.Sprintf(": %v", err)
		r.Errors++
	case outcome == zonemd.Unknown:
		p.Text = " has a ZONEMD record with an unknown scheme or algorithm, which was not verified"
		p.Warning = true
		r.Warnings++
	default:
		return
	}
	r.add(p)
}

// validateContent validates a zone, or only its keys, with the DS records of --ds.
func validateContent(c *cli.Context, content *draft.Content, onlyKeys bool) (validator.Report, error) {
	ds, err := readDS(c, content.Apex())
	if err != nil {
		return validator.Report{}, err
	}
	zone := validator.External{
		Content:     content.Indexed(),
		Apex:        content.Apex(),
		Now:         time.Now(),
		DS:          ds,
		MinValidity: c.Duration("min-validity"),
		Limit:       maxDNSSECFindings,
	}
	if onlyKeys {
		zone.Previous = zone.Content
		zone.Incremental = true
	}
	report, err := zone.Validate(c.Context)
	if c.IsSet("ds") && len(ds) == 0 {
		report.Warnings++
		report.Problems = append(report.Problems, validator.Problem{
			Name:    content.Apex(),
			Kind:    validator.KindInsecure,
			Warning: true,
			Text:    " has no usable DS in the parent zone",
		})
	}
	return report, err
}

// checkServedZone lets a node verify a zone, and compares its keys with the DS records of --ds.
func checkServedZone(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	served, err := node.CheckDNSSEC(ctx, apex)
	if err != nil {
		return err
	}

	r := dnssecReport{Report: served}
	if c.IsSet("ds") {
		content, err := dial.FetchZone(ctx, node, apex)
		if err != nil {
			return err
		}
		found, err := validateContent(c, content, true)
		if err != nil {
			return err
		}

		for _, p := range found.Problems {
			if p.Kind == validator.KindDS || p.Kind == validator.KindInsecure {
				r.add(p)
			}
		}
	}

	// The errors that the node has found are only in Problems. Those from --ds are also in Findings.
	dsErrors := len(r.Problems) - len(served.Problems)
	r.Errors = len(r.Problems)
	r.Warnings = len(r.Findings) - dsErrors
	if r.Warnings > 0 && command.ReadsZones(c) {
		operator.Warn(ctx, "the check has warnings")
	}

	if !c.Bool("json") && len(served.Problems) > 0 {
		output.Line(c, "%s", strings.Join(served.Problems, "\n"))
	}
	return printDNSSECReport(c, &r)
}

var errDNSSEC = errors.New("has DNSSEC errors")

// printDNSSECReport prints the findings and explains each kind once. It returns an error if the
// check failed.
func printDNSSECReport(c *cli.Context, r *dnssecReport) error {
	var failure error
	switch {
	case r.Errors > 0:
		failure = fmt.Errorf("%s %w at serial %d", r.Zone, errDNSSEC, r.Serial)
	case r.Unverified:
		failure = fmt.Errorf("cannot verify %s at serial %d: a key has an unsupported algorithm or size", r.Zone, r.Serial)
	case r.Warnings > 0 && c.Bool("strict"):
		failure = fmt.Errorf("%s has DNSSEC warnings at serial %d", r.Zone, r.Serial)
	}

	if c.Bool("json") {
		return cmp.Or(output.JSON(c, r), failure)
	}
	var explained []validator.Kind
	for _, f := range r.Findings {
		output.Line(c, "%s: %s", f.Severity, f.Text)
		if !slices.Contains(explained, f.Kind) {
			explained = append(explained, f.Kind)
			output.Line(c, "   %s", f.Explanation)
		}
	}

	if len(r.Findings) >= maxDNSSECFindings && r.Errors+r.Warnings > len(r.Findings) {
		output.Line(c, "%d errors and %d warnings in total", r.Errors, r.Warnings)
	}
	switch {
	case failure != nil:
	case r.Expires.IsZero():
		output.Line(c, "OK zone=%s serial=%d signatures=%d", r.Zone, r.Serial, r.Signatures)
	default:
		output.Line(c, "OK zone=%s serial=%d signatures=%d expires=%s", r.Zone, r.Serial, r.Signatures, formatTime(r.Expires))
	}
	return failure
}

// readSignedZone reads the zone of --file. If apex is empty, it is the owner of the SOA record. The
// SOA may be repeated, as in the output of dig.
func readSignedZone(c *cli.Context, apex record.Name) (*draft.Content, error) {
	var content *draft.Content
	var pending []zonefile.RR // until the SOA record
	add := func(rr zonefile.RR) error {
		switch isSOA := rr.Type == record.TypeSOA; {
		case content == nil && isSOA:
			content = draft.New(cmp.Or(apex, rr.Name), draft.Bounds{})
		case isSOA && record.EqualRData(rr.Type, rr.Data, content.SOA()):
			return nil
		}

		pending = append(pending, rr)
		if content == nil {
			return nil
		}
		for _, rr := range pending {
			if err := content.Add(rr.Name, rr.Type, rr.TTL, rr.Data); err != nil {
				return fmt.Errorf("%s:%d: %w", rr.File, rr.Line, err)
			}
		}
		pending = pending[:0]
		return nil
	}

	path, err := readFileFlag(c, apex, add)
	switch {
	case err != nil:
		return nil, err
	case content == nil:
		return nil, fmt.Errorf("%s: no SOA record", path)
	}
	return content, content.Check()
}

// readFileFlag passes the records of --file to add. It returns the name of the file for messages.
func readFileFlag(c *cli.Context, apex record.Name, add func(zonefile.RR) error) (name string, err error) {
	path := c.String("file")
	o := zonefile.Options{Form: zonefile.RFC1035, Origin: apex, DefaultTTL: zoneconfig.DefaultTTL, Lenient: true, IncludeAny: true}
	if path == "-" {
		o.Name = "standard input"
		_, err = zonefile.Read(c.App.Reader, o, add)
		return o.Name, err
	}

	if found, _ := zoneload.FindSources([]string{path}); apex == "" && len(found.Sources) == 1 {
		o.Origin = found.Sources[0].Origin
	}
	_, err = zonefile.ReadFile(path, o, add)
	return path, err
}

// transferSignedZone transfers the zone of --from-primary.
func transferSignedZone(c *cli.Context, apex record.Name) (content *draft.Content, err error) {
	transfer := secondary.Client{Roots: secondary.RootsIn(c.String("ca-file"))}
	if transfer.Primary, err = secondary.ParsePrimary(c.String("from-primary")); err != nil {
		return nil, cmdline.Errorf(c, "--from-primary: %w", err)
	}
	name, err := cmdline.NameFlag(c, "key")
	name = cmp.Or(name, transfer.Primary.Key)
	switch {
	case err != nil:
	case c.IsSet("key-file"):
		transfer.Key, err = readTSIGKeyFile(c.String("key-file"))
	case name != "":
		err = dial.WithNode(c, func(ctx context.Context, node *client.Client) (err error) {
			transfer.Key, err = dial.FetchKey(ctx, node, name)
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	return transfer.AXFR(c.Context, apex)
}

// readTSIGKeyFile reads a key in the format of `kdig -k`. Errors do not quote the file, which
// contains a secret.
func readTSIGKeyFile(path string) (*tsig.Key, error) {
	const maxFile = 64 << 10
	content, err := usertext.ReadFile(path, maxFile)
	if err != nil {
		return nil, err
	}
	fields := strings.Split(strings.TrimSpace(string(content)), ":")
	if len(fields) == 2 {
		fields = append([]string{"hmac-sha256"}, fields...)
	}
	var key tsig.Key
	var errs [3]error
	if len(fields) == 3 {
		key.Algorithm, key.MinMAC, errs[0] = tsig.ParseAlgorithm(fields[0])
		key.Name, errs[1] = record.ParseName(strings.ToLower(fields[1]))
		key.Secret, errs[2] = tsig.ParseSecret(fields[2])
	}
	if len(fields) != 3 || errors.Join(errs[:]...) != nil {
		return nil, fmt.Errorf("%s: invalid TSIG key; expected [ALGORITHM:]NAME:SECRET with a secret in base64", path)
	}
	return &key, nil
}

// parentTimeout is the timeout for querying the parent zone.
const parentTimeout = 20 * time.Second

// readDS returns the DS records of --ds that resolvers use.
func readDS(c *cli.Context, apex record.Name) (ds [][]byte, err error) {
	source := c.String("ds")
	if !c.IsSet("ds") {
		return nil, nil
	}

	if servers, err := signer.ParseParent(source); err == nil {
		ctx, cancel := context.WithTimeout(c.Context, parentTimeout)
		defer cancel()
		answer, err := new(parent.Asker).DS(ctx, apex, servers)
		if err != nil {
			return nil, fmt.Errorf("--ds: %w", err)
		}
		return dnssec.UsableDS(answer.DS), nil
	}

	if !cmdline.FileExists(source) {
		rdata, err := zonefile.ParseRData(record.TypeDS, source)
		if err != nil {
			return nil, cmdline.Errorf(c, "--ds: %.80q is not auto, an address, an existing file or the data of a DS record", source)
		}
		return dnssec.UsableDS([][]byte{rdata}), nil
	}

	_, err = zonefile.ReadFile(source,
		zonefile.Options{Form: zonefile.RFC1035, Origin: record.Root, Part: true, Lenient: true, IncludeAny: true},
		func(rr zonefile.RR) error {
			if rr.Type == record.TypeDS && rr.Name.Equal(apex) {
				ds = append(ds, rr.Data)
			}
			return nil
		})
	if err == nil && len(ds) == 0 {
		err = fmt.Errorf("--ds: %s has no DS record for %v", source, apex)
	}
	return dnssec.UsableDS(ds), err
}
