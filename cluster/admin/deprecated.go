package admin

import (
	"context"
	"crypto/tls"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/checks"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/console"
	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tail"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Deprecated: Use package operator.
type (
	Caller   = operator.Caller
	Proposer = operator.Proposer
	Reader   = operator.Reader
	Marks    = operator.ChangeOptions
)

// Deprecated: Use package operator.
var (
	ErrLevel    = operator.ErrLevel
	ErrNoData   = operator.ErrNoData
	ErrNoLeader = operator.ErrNoLeader
	ErrUnknown  = operator.ErrUnknown
	ErrPeople   = operator.ErrUserRequired
	ErrFew      = operator.ErrAdminRequired
)

// Deprecated: Use operator.CheckConfirm.
func CheckConfirm(d time.Duration) error { return operator.CheckConfirm(d) }

// Deprecated: Use operator.CommentsOf.
func CommentsOf(view Reader, apex record.Name) func(set *record.RRset) []string {
	return operator.CommentsOf(view, apex)
}

// Deprecated: Use operator.CheckGuardPermission.
func MayPropose(ctx context.Context, changes []record.Change) error {
	return operator.CheckGuardPermission(ctx, changes)
}

// Deprecated: Use operator.ZonesAfter.
func ZonesAfter(view Reader, apex record.Name) iter.Seq[record.Zone] {
	return operator.ZonesAfter(view, apex)
}

// Deprecated: Use operator.WithCaller.
func By(ctx context.Context, caller Caller) context.Context { return operator.WithCaller(ctx, caller) }

// Deprecated: Use operator.Retryable.
func Undone(err error) (bool, bool) { return operator.Retryable(err) }

// Deprecated: Use operator.ParseChangeOptions.
func MarksOf(q url.Values) (Marks, error) { return operator.ParseChangeOptions(q) }

// Deprecated: Use operator.LookupRRset.
func SetAt(view Reader, owner record.Name, t record.Type) (record.RRset, record.Zone, bool) {
	return operator.LookupRRset(view, owner, t)
}

// Deprecated: Use package accounts.
type (
	FactorProof = accounts.FactorProof
	NewPerson   = accounts.NewUser
	NewToken    = accounts.NewToken
	SignIn      = accounts.SignIn
	SignedIn    = accounts.SignedIn
	WebLink     = accounts.WebLink
)

// Deprecated: Use accounts.ErrNoGroup.
var ErrNoGroup = accounts.ErrNoGroup

// Deprecated: Use audit.Log.
type Audit = audit.Log

// Deprecated: Use audit.Open.
func OpenAudit(node, path string, log *slog.Logger) (*Audit, error) {
	return audit.Open(node, path, log)
}

// Deprecated: Use audit.RuleText.
func RuleText(r *access.Rule) string { return audit.RuleText(r) }

// Deprecated: Use package client.
type (
	ChangeDone   = client.ChangeResult
	Changed      = client.Changed
	Client       = client.Client
	Consistency  = client.Consistency
	DSSeen       = client.DSSeen
	DigestInfo   = client.DigestInfo
	Done         = client.MemberResult
	Filter       = client.Filter
	Key          = client.Key
	KeyChange    = client.KeyChange
	KeyRoll      = client.KeyRoll
	Level        = client.Level
	Reloaded     = client.Reloaded
	RequestError = client.RequestError
	Rotated      = client.Rotated
	Trial        = client.UnconfirmedChange
	WaitFor      = client.WaitFor
	ZoneDetail   = client.ZoneDetail
	ZoneInfo     = client.ZoneInfo
	ZoneKey      = client.ZoneKey
)

// Deprecated: Use package client.
const (
	BackupType   = client.BackupType
	Linearizable = client.Linearizable
	Local        = client.Local
	MemberActs   = client.MemberOpsSummary
	Session      = client.Session
)

// Deprecated: Use client.MemberParameters.
var MemberQuery = client.MemberParameters

// Deprecated: Use client.New.
func NewClient(addr string) *Client { return client.New(addr) }

// Deprecated: Use client.NewRemote.
func NewRemoteClient(addr string, conf *tls.Config, token string) *Client {
	return client.NewRemote(addr, conf, token)
}

// Deprecated: Use client.ParseChangesFilter.
func ParseChangesFilter(q url.Values) (f history.Filter, err error) {
	return client.ParseChangesFilter(q)
}

// Deprecated: Use client.ParseLevel.
func ParseLevel(consistency string, index uint64, wait time.Duration) (Level, error) {
	return client.ParseLevel(consistency, index, wait)
}

// Deprecated: Use client.Routes.
func Routes() []*route.Route { return client.Routes() }

// Deprecated: Use client.SplitAddr.
func SplitAddr(addr string) (network, address string) { return client.SplitAddr(addr) }

// Deprecated: Use client.Call.
func Ask[Out any](ctx context.Context, c *Client, method string, path string, in any) (Out, error) {
	return client.Call[Out](ctx, c, method, path, in)
}

// Deprecated: Use package console.
const (
	ConsoleAuthor  = console.StdinAuthor
	MaxLine        = console.MaxLine
	MaxTransaction = console.MaxTransaction
)

// Deprecated: Use console.LineVerb.
func LineVerb(line string) string { return console.LineVerb(line) }

// Deprecated: Use package diagnose.
type (
	Explained       = diagnose.Explained
	ExplainedAnswer = diagnose.ExplainedAnswer
	ExplainedRecord = diagnose.ExplainedRecord
)

// Deprecated: Use diagnose.Explain.
func Explain(view Reader, name record.Name, from netip.Addr, types []record.Type) (Explained, error) {
	return diagnose.Explain(view, name, from, types)
}

// Deprecated: Use diagnose.ReverseName.
func Reverse(prefix netip.Prefix) string { return diagnose.ReverseName(prefix) }

// Deprecated: Use diagnose.DelegationProblems.
func Lacks(view Reader, zone record.Zone) []string { return diagnose.DelegationProblems(view, zone) }

// Deprecated: Use diagnose.IntendedZone.
func Likeliest(name record.Name, zones iter.Seq[record.Name]) record.Name {
	return diagnose.IntendedZone(name, zones)
}

// Deprecated: Use diagnose.Qualify.
func Completed(name record.Name, zone record.Name) string { return diagnose.Qualify(name, zone) }

// Deprecated: Use diagnose.RepeatedOrigin.
func Doubled(owner record.Name, t record.Type, data []byte) (record.Name, bool) {
	return diagnose.RepeatedOrigin(owner, t, data)
}

// Deprecated: Use diagnose.UnqualifiedNames.
func Undotted(text string) []record.Name { return diagnose.UnqualifiedNames(text) }

// Deprecated: Use diagnose.LooksUnqualified.
func Short(name record.Name) bool { return diagnose.LooksUnqualified(name) }

// Deprecated: Use package monitor.
type (
	ClusterStatus = monitor.ClusterStatus
	NodeStatus    = monitor.NodeStatus
	Traffic       = monitor.Traffic
	Unfit         = monitor.IncompatibleRRset
)

// Deprecated: Use monitor.RoleUnreachable.
const RoleUnreachable = monitor.RoleUnreachable

// Deprecated: Use monitor.DecodeReport.
func DecodeReport(b []byte) (NodeStatus, error) { return monitor.DecodeReport(b) }

// Deprecated: Use monitor.MemberWarnings.
func MemberWarnings(nodes []NodeStatus) (out []string) { return monitor.MemberWarnings(nodes) }

// Deprecated: Use monitor.NodesOf.
func NodesOf(nodes []cluster.NodeStatus) []NodeStatus { return monitor.NodesOf(nodes) }

// Deprecated: Use monitor.StatusOf.
func StatusOf(st cluster.Status) NodeStatus { return monitor.StatusOf(st) }

// Deprecated: Use monitor.Warnings.
func Needs(st ClusterStatus, now time.Time) []string { return monitor.Warnings(st, now) }

// Deprecated: Use monitor.UpgradeWarnings.
func UpgradeNeeds(st ClusterStatus) []string { return monitor.UpgradeWarnings(st) }

// Deprecated: Use package tail.
type (
	Tail        = tail.Filter
	TailQuery   = tail.Query
	TailSummary = tail.Summary
	TopOne      = tail.TopEntry
	Asked       = tail.QueryCounts
)

// Deprecated: Use package tail.
const (
	DefaultTail = tail.DefaultDuration
	Dropped     = tail.Dropped
	MaxAsked    = tail.MaxCountPeriod
	MaxTail     = tail.MaxDuration
	MaxTails    = tail.MaxObservers
	TailRate    = tail.MaxRate
)

// Deprecated: Use package tail.
var (
	ErrTails = tail.ErrTooManyObservers
)

// Deprecated: Use tail.Parse.
func ParseTail(q url.Values) (t Tail, err error) { return tail.Parse(q) }

// Deprecated: Use package zoneconfig.
type (
	CountedView     = zoneconfig.CountedView
	Template        = zoneconfig.Template
	ViewRecords     = zoneconfig.ViewRecords
	ZoneSettingInfo = zoneconfig.ZoneSettingInfo
)

// Deprecated: Use package zoneconfig.
const (
	DefaultTTL     = zoneconfig.DefaultTTL
	MaxViewRecords = zoneconfig.MaxViewRecords
)

// Deprecated: Use zoneconfig.ClientViews.
func ClientViews(view Reader) []record.ClientView { return zoneconfig.ClientViews(view) }

// Deprecated: Use zoneconfig.ConfirmRemovals.
func ConfirmRemovals(apex record.Name, serial uint32) record.Change {
	return zoneconfig.ConfirmRemovals(apex, serial)
}

// Deprecated: Use zoneconfig.CountedViews.
func CountedViews(view Reader) []CountedView { return zoneconfig.CountedViews(view) }

// Deprecated: Use zoneconfig.CreateZone.
func CreateZone(op record.Op, settings []record.Op) []record.Op {
	return zoneconfig.CreateZone(op, settings)
}

// Deprecated: Use zoneconfig.DefaultZoneData.
func DefaultZoneData(apex record.Name) ([][]byte, error) { return zoneconfig.DefaultZoneData(apex) }

// Deprecated: Use zoneconfig.KeyUses.
func KeyUses(view *store.View, key record.Name) (uses []string) { return zoneconfig.KeyUses(view, key) }

// Deprecated: Use zoneconfig.ParseGuard.
func ParseGuard(text string) (g record.Guard, err error) { return zoneconfig.ParseGuard(text) }

// Deprecated: Use zoneconfig.ParseSettings.
func ParseZoneSettings(apex record.Name, args []string) ([]record.Op, error) {
	return zoneconfig.ParseSettings(apex, args)
}

// Deprecated: Use zoneconfig.PolicyOf.
func PolicyOf(view Reader, apex record.Name) (p signer.Policy, ok bool) {
	return zoneconfig.PolicyOf(view, apex)
}

// Deprecated: Use zoneconfig.RemoveClientView.
func RemoveClientView(view Reader, name string) (record.Change, error) {
	return zoneconfig.RemoveClientView(view, name)
}

// Deprecated: Use zoneconfig.RemoveTemplate.
func RemoveTemplate(view Reader, name string) (record.Change, error) {
	return zoneconfig.RemoveTemplate(view, name)
}

// Deprecated: Use zoneconfig.SetClientView.
func SetClientView(view Reader, v record.ClientView) (record.Change, error) {
	return zoneconfig.SetClientView(view, v)
}

// Deprecated: Use zoneconfig.SetTemplate.
func SetTemplate(view Reader, t Template) (record.Change, error) {
	return zoneconfig.SetTemplate(view, t)
}

// Deprecated: Use zoneconfig.SettingOps.
func SettingOps(apex record.Name, in map[string]string) ([]record.Op, error) {
	return zoneconfig.SettingOps(apex, in)
}

// Deprecated: Use zoneconfig.TemplateNamed.
func TemplateNamed(list []Template, name string) (Template, error) {
	return zoneconfig.TemplateNamed(list, name)
}

// Deprecated: Use zoneconfig.Templates.
func Templates(view Reader) []Template { return zoneconfig.Templates(view) }

// Deprecated: Use zoneconfig.ZoneData.
func ZoneData(apex, mname, rname record.Name, ns []record.Name) ([][]byte, error) {
	return zoneconfig.ZoneData(apex, mname, rname, ns)
}

// Deprecated: Use zoneconfig.Settings.
func ZoneSettings(view Reader, zone record.Zone) []ZoneSettingInfo {
	return zoneconfig.Settings(view, zone)
}

// Deprecated: Use zoneconfig.SettingsHelp.
func ZoneSettingsHelp() string { return zoneconfig.SettingsHelp() }

// Deprecated: Use zoneconfig.ListViewRecords.
func InView(view Reader, name string, limit int) []string {
	return zoneconfig.ListViewRecords(view, name, limit)
}

// Deprecated: Use zoneconfig.HasViewRecords.
func HasInView(view Reader, z record.Zone, name string) bool {
	return zoneconfig.HasViewRecords(view, z, name)
}

// Deprecated: Use zoneconfig.RemoveViewRecords.
func TakeInView(view Reader, z record.Zone, name string) []record.Op {
	return zoneconfig.RemoveViewRecords(view, z, name)
}

// Deprecated: Use zoneconfig.SetPrefixView.
func SetNetwork(view Reader, p netip.Prefix, name string) (record.Change, error) {
	return zoneconfig.SetPrefixView(view, p, name)
}

// Deprecated: Use zoneconfig.GeoIPUnchanged.
func MapIs(value []byte) record.Precondition { return zoneconfig.GeoIPUnchanged(value) }

// Deprecated: Use zoneconfig.SetGeoIP.
func SetMap(view Reader, previous []byte, next []byte) (record.Change, error) {
	return zoneconfig.SetGeoIP(view, previous, next)
}

// Deprecated: Use zoneconfig.ReferencedKeys.
func KeysNamed(ops []record.Op) []record.Name { return zoneconfig.ReferencedKeys(ops) }

// Deprecated: Use package zoneload.
type (
	Found      = zoneload.Found
	LeftOut    = zoneload.LeftOut
	Loaded     = zoneload.Loaded
	Loader     = zoneload.Loader
	Progress   = zoneload.Progress
	Source     = zoneload.Source
	Held       = zoneload.ZoneVersion
	HeldReader = zoneload.VersionReader
)

// Deprecated: Use zoneload.DefaultLoadTimeout.
const DefaultLoadTimeout = zoneload.DefaultLoadTimeout

// Deprecated: Use zoneload.ErrRefused.
var ErrRefused = zoneload.ErrRefused

// Deprecated: Use zoneload.ChangedMeanwhile.
func ChangedMeanwhile(res record.Result) string { return zoneload.ChangedMeanwhile(res) }

// Deprecated: Use zoneload.CheckFile.
func CheckFile(src Source, lenient bool) (zonefile.Report, error) {
	return zoneload.CheckFile(src, lenient)
}

// Deprecated: Use zoneload.EachRecord.
func EachRecord(src Source, emit func(apex record.Name, rr zonefile.RR) error) error {
	return zoneload.EachRecord(src, emit)
}

// Deprecated: Use zoneload.FindSources.
func FindSources(args []string) (Found, error) { return zoneload.FindSources(args) }

// Deprecated: Use zoneload.LoadedZone.
func LoadedZone(src Source, z *draft.Zone) Loaded { return zoneload.LoadedZone(src, z) }

// Deprecated: Use zoneload.NoSOA.
func NoSOA(path string, apex record.Name) error { return zoneload.NoSOA(path, apex) }

// Deprecated: Use zoneload.ParseSources.
func ParseSources(args []string) ([]Source, error) { return zoneload.ParseSources(args) }

// Deprecated: Use zoneload.ReadSource.
func ReadSource(src Source, lenient bool) error { return zoneload.ReadSource(src, lenient) }

// Deprecated: Use zoneload.TextSource.
func TextSource(name string, apex record.Name, content io.ReaderAt) Source {
	return zoneload.TextSource(name, apex, content)
}

// Deprecated: Use zoneload.GuardViolations.
func Broken(src Source, g *record.Guard) ([]string, error) { return zoneload.GuardViolations(src, g) }

// Deprecated: Use package history.
type (
	ChangeEntry   = history.ChangeEntry
	HistoryEntry  = history.ChangeEntry
	DiffLine      = history.DiffLine
	Record        = history.Record
	ChangesFilter = history.Filter
	DeletedZone   = history.DeletedZone
)

// Deprecated: Use history.ChangesWithSerial.
func TellsSerial(t string) bool { return history.ChangesWithSerial(t) }

// Deprecated: Use history.List.
func ListChanges(view Reader, f history.Filter) (iter.Seq[history.ChangeEntry], error) {
	return history.List(view, f)
}

// Deprecated: Use history.After.
func ChangesAfter(view Reader, index uint64) (list []history.ChangeEntry, whole bool) {
	return history.After(view, index)
}

// Deprecated: Use history.Since.
func ChangesSince(view, before Reader) (list []history.ChangeEntry, whole bool) {
	return history.Since(view, before)
}

// Deprecated: Use history.LastChange.
func LastChange(view Reader, owner record.Name, t record.Type) (by string, at time.Time) {
	return history.LastChange(view, owner, t)
}

// Deprecated: Use history.Between.
func Between(view Reader, zone record.Zone, from, to uint32) (history.ChangeEntry, error) {
	return history.Between(view, zone, from, to)
}

// Deprecated: Use history.Rollback.
func Rollback(view Reader, zone record.Zone, serial uint32) (record.Change, error) {
	return history.Rollback(view, zone, serial)
}

// Deprecated: Use history.DeletedZones.
func DeletedZones(view Reader) iter.Seq[history.DeletedZone] { return history.DeletedZones(view) }

// Deprecated: Use package draft.
type (
	Made       = draft.Made
	NewContent = draft.Draft
)

// Deprecated: Use draft.MadeOf.
func MadeOf(view Reader, apex record.Name) draft.Made { return draft.MadeOf(view, apex) }

// Deprecated: Use StatusError.
type MisaskedError = StatusError

// Deprecated: Use Preview.
type Rehearsal = Preview

// Deprecated: Use LostRace.
func Overtaken(c *record.Change, res record.Result) bool { return LostRace(c, res) }

// Deprecated: Use draft.Made.
func WithoutDigest(apex record.Name, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	return Made{Digest: true}.Without(apex, sets)
}

// Deprecated: Use Preview.
func (s *Server) Rehearse(view Reader, caller Caller) (*Preview, error) {
	return s.Preview(view, caller)
}

// Deprecated: Use PreviewChange.
func (s *Server) Try(view Reader, caller Caller, c record.Change) (record.Result, []ChangeEntry, error) {
	return s.PreviewChange(view, caller, c)
}

// PoolReader is a Reader with pools.
//
// Deprecated: Use store.Reader.
type PoolReader interface {
	MakersOf(zone record.Zone) iter.Seq[store.AddressSource]
	Answered(p *record.Pool) []netip.Addr
}

// Deprecated: Use Mount.
func (s *Server) Beside(path string, h http.Handler) { s.Mount(path, h) }

// Deprecated: Use RequestCaller.
func (s *Server) Asking(r *http.Request) (caller operator.Caller, known bool, err error) {
	return s.RequestCaller(r)
}

// Deprecated: Use CountQueries.
func (s *Server) AskedOf(ctx context.Context, apex record.Name, duration time.Duration) (tail.QueryCounts, error) {
	return s.CountQueries(ctx, apex, duration)
}

// Deprecated: Use AuthorizeMetrics.
func (s *Server) MayScrape(r *http.Request) error { return s.AuthorizeMetrics(r) }

// Deprecated: Use OverrideAddress.
func (s *Server) SayOfAddress(ctx context.Context, caller operator.Caller, override checks.Override) (total record.Result, err error) {
	return s.OverrideAddress(ctx, caller, override)
}

// Deprecated: Use ZonePropagation.
type ZoneWhere = ZonePropagation

// Deprecated: Use NodeZoneStatus.
type NodePlace = NodeZoneStatus

// Deprecated: Use SecondaryZoneStatus.
type SecondaryPlace = SecondaryZoneStatus

// Deprecated: Use Propagation.
func (s *Server) WhereIs(ctx context.Context, view operator.Reader, z record.Zone) (out ZonePropagation, err error) {
	return s.Propagation(ctx, view, z)
}

// Deprecated: Use WaitForSecondaries.
func (s *Server) Arrived(ctx context.Context, zones []record.ZoneSerial) ([]notify.Place, error) {
	return s.WaitForSecondaries(ctx, zones)
}

// Deprecated: Use LaggingSecondaries.
func (s *Server) BehindAt(ctx context.Context, after string, limit int) (notify.List, error) {
	return s.LaggingSecondaries(ctx, after, limit)
}

// Deprecated: Use SecondaryTracker.
type Arrivals = SecondaryTracker

// Deprecated: Use ConfirmDS.
func (s *Server) SawDS(ctx context.Context, caller operator.Caller, apex record.Name, parent client.DSSeen) error {
	return s.ConfirmDS(ctx, caller, apex, parent)
}

// Deprecated: Use SigningActions.
type SigningNeeds = SigningActions

// Deprecated: Use SigningActions.
func (s *Server) SigningNeeds() SigningActions { return s.SigningActions() }

// Deprecated: Use ZoneActions.
type ZoneNeeds = ZoneActions

// Deprecated: Use SigningStatus.
func (s *Server) Signing(apex record.Name) (z SignedZone, err error) {
	return s.SigningStatus(apex)
}

// Deprecated: Use Differences.
func (p *Preview) Different() []history.ChangeEntry { return p.Differences() }

// Deprecated: Use UndoOverdueChanges.
func (s *Server) EndTrials(ctx context.Context, now time.Time) (undone []string, err error) {
	return s.UndoOverdueChanges(ctx, now)
}

// AddressReader is a Reader with pools.
//
// Deprecated: Use store.Reader.
type AddressReader interface {
	AddressSourcesOf(zone record.Zone) iter.Seq[store.AddressSource]
	ServedAddresses(p *record.Pool) []netip.Addr
}

// Trials is the former name of UnconfirmedChanges.
//
// Deprecated: Use UnconfirmedChanges.
func Trials(view operator.Reader, caller operator.Caller) []client.UnconfirmedChange {
	return UnconfirmedChanges(view, caller)
}

// ErrNoTrial is the former name of ErrNotUnconfirmed.
//
// Deprecated: Use ErrNotUnconfirmed.
var ErrNoTrial = ErrNotUnconfirmed

// ConfirmTrial is the former name of ConfirmChange.
//
// Deprecated: Use ConfirmChange.
func (o *undoOps) ConfirmTrial(ctx context.Context, caller operator.Caller, id string) (record.Result, error) {
	return o.ConfirmChange(ctx, caller, id)
}

// UndoTrial is the former name of UndoUnconfirmed.
//
// Deprecated: Use UndoUnconfirmed.
func (o *undoOps) UndoTrial(ctx context.Context, caller operator.Caller, id string) (record.Result, error) {
	return o.UndoUnconfirmed(ctx, caller, id)
}

// UndoTrial is the former name of UndoUnconfirmed.
//
// Deprecated: Use UndoUnconfirmed.
func (p *Preview) UndoTrial(ctx context.Context, id string) (record.Result, history.Omissions, error) {
	return p.UndoUnconfirmed(ctx, id)
}

// UndoTrialWithOmissions is the former name of UndoUnconfirmedWithOmissions.
//
// Deprecated: Use UndoUnconfirmedWithOmissions.
func (o *undoOps) UndoTrialWithOmissions(ctx context.Context, caller operator.Caller, id string) (record.Result, history.Omissions, error) {
	return o.UndoUnconfirmedWithOmissions(ctx, caller, id)
}

// RevertExpiredTrials is the former name of UndoOverdueChanges.
//
// Deprecated: Use UndoOverdueChanges.
func (o *undoOps) RevertExpiredTrials(ctx context.Context, now time.Time) (undone []string, err error) {
	return o.UndoOverdueChanges(ctx, now)
}

// Puller is the former name of Refresher.
//
// Deprecated: Use Refresher.
type Puller = Refresher
