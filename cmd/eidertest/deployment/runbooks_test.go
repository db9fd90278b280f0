package deployment_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

var fencedBlock = regexp.MustCompile("(?ms)^```.*?^```$")

// symptomHeaders are the first column headers of runbook tables, whose rows describe how to fix a
// problem. choiceHeaders are those of tables that describe optional actions.
var (
	symptomHeaders = []string{"alert", "correct data", "event", "loss", "message", "symptom"}
	choiceHeaders  = []string{"`DIR` is", "case", "goal", "if", "response", "situation"}
)

// runbooks maps the prefix of each runbook row or symptom heading to a test that causes the
// symptom, follows the instructions and verifies the fix. A value that starts with "- " explains
// why there is no test.
var runbooks = map[string]string{
	"access: When a certificate expires": "TestManualAlerts",

	"containers: When a container does not start": "TestFilesOwnedByRoot",
	"containers: `permission denied`":             "TestFilesOwnedByRoot",
	"containers: `unknown node":                   "- its fix is run by TestLongManualContainers",

	"install: When a node fails":       "TestCommandsSkipAPausedLeader",
	"install: When a node is replaced": "TestManualMembers",

	"kerberos: `clock`":           "TestKerberosRefusals",
	"kerberos: `key_version`":     "TestKerberosRefusals",
	"kerberos: `service_name`":    "TestKerberosRefusals",
	"kerberos: `encryption_type`": "TestKerberosRefusals",
	"kerberos: `realm`":           "TestKerberosRefusals",
	"kerberos: `no_rule`":         "TestKerberosRefusals",
	"kerberos: `ticket_expired`":  "TestKerberosRefusals",
	"kerberos: `invalid_token`":   "TestKerberosRefusals",
	"kerberos: `secret`":          "- it only refers to the list of problems",
	"kerberos: `NXDOMAIN`":        "TestKeytabAPI",
	"kerberos: `REFUSED`":         "TestMachinesOwnTheirRecordsAndExpire",

	"office: When a host fails": "TestManualOffice",

	"dnssec: When something is wrong":                       "TestManualDNSSECTroubleshooting",
	"dnssec: a change is refused because resolvers":         "TestLongNothingBogusIsAnswered",
	"dnssec: `cluster status` reports that responses":       "TestManualDNSSECTroubleshooting",
	"dnssec: the `secret_file` is lost on all nodes":        "TestManualDNSSECTroubleshooting",
	"dnssec: a change is refused because it needs too many": "TestUnconfirmedChangeWithManySignatures",

	"upgrade: `node ID does not answer`":      "TestManualInstall",
	"upgrade: `the node was not restarted`":   "TestManualInstall",
	"upgrade: `Job for eider.service failed`": "TestManualInstall",

	"containers: Helm times out":                           "TestBootstrapWithExpectedCount",
	"containers: Helm reports a failed hook":               "TestLongKubernetes",
	"containers: the sync `cannot read the file":           "TestLongKubernetes",
	"containers: a pod restarts repeatedly":                "TestLongKubernetes",
	"containers: `the dry run has ended`":                  "- needs a provider's load balancer",
	"containers: `forbidden: updates to statefulset spec`": "- needs a real API server",
	"containers: port 853 refuses":                         "TestLongAPIServer",
	"containers: a load balancer remains `<pending>`":      "- needs a provider's load balancer",
	"containers: access lists and rate limits treat":       "TestBehindDnsdist",
	"containers: `exec ... sh` fails":                      "TestImageContents",
	"containers: pods cannot find each other":              "- needs a network policy",
	"containers: a pod remains `Terminating`":              "TestLongAPIServerUpgradeKeepsQuorum",

	"alerts: `EiderDown`":                         "TestManualAlerts",
	"alerts: `EiderHealthUnknown`":                "TestManualAlerts",
	"alerts: `EiderNoLeader`":                     "TestKillTwoOfThree",
	"alerts: `EiderStale`":                        "TestStaleLimit",
	"alerts: `EiderBehind`":                       "TestWipedAndLaggingNodes",
	"alerts: `EiderHalted`":                       "TestLongOlderNodeThatMissesTheFirstLevelMustBeUpgraded",
	"alerts: `EiderDiverged`":                     "TestDivergedNodeIsReported",
	"alerts: `EiderDisk`":                         "TestFullDisks",
	"alerts: `EiderDiskDamage`":                   "TestStoreCorruptionIsRepaired",
	"alerts: `EiderConfig`":                       "TestConfigReload",
	"alerts: `EiderDropsQueries`":                 "TestMeasureClusterOverload",
	"alerts: `EiderDnstap`":                       "TestDnstap",
	"alerts: `EiderApplyPanics`":                  "- no known change causes it",
	"alerts: `EiderPanics`":                       "- no known query causes it",
	"alerts: `EiderZonesExpired`":                 "TestManualAlerts",
	"alerts: `EiderZonesNotPulled`":               "TestManualAlerts",
	"alerts: `EiderPoolLastGroup`":                "TestFailover",
	"alerts: `EiderChecksDisagree`":               "TestOneNodeCannotFailAddress",
	"alerts: `EiderChecksPaused`":                 "TestNoFailoverWithoutQuorum",
	"alerts: `EiderLeasesOverdue`":                "TestLeasesEndAfterOutage",
	"alerts: `EiderAddressesOutdated`":            "TestRefusedAddressesAreReported",
	"alerts: `EiderAliasMissing`":                 "TestAlias",
	"alerts: `EiderCatalog`":                      "TestRacedCatalogConsumer",
	"alerts: `EiderSignaturesEnd`":                "TestLongSignaturesOutlastQuorumLoss",
	"alerts: `EiderSignedZoneRefused`":            "TestRefusedVersionIsRememberedAndReported",
	"alerts: `EiderLastValidZoneExpires`":         "TestPolicyForExpiringSignatures",
	"alerts: `EiderSignedZoneInvalid`":            "TestValidationPolicyChanges",
	"alerts: `EiderZoneKeysClosed`":               "TestManualDNSSECTroubleshooting",
	"alerts: `EiderWrongDS`":                      "TestStatusOfBogusZone",
	"alerts: `EiderZoneFaulty`":                   "TestManualDNSSECTroubleshooting",
	"alerts: `EiderKeyRollHeld`":                  "TestStatusOfBogusZone",
	"alerts: `EiderSecondariesSilent`":            "TestOneShotSecondaryGetsEveryChange",
	"alerts: `EiderSecondariesBehind`":            "TestZonePropagationReportsLagCauses",
	"alerts: `EiderCertificateEnds`":              "TestManualAlerts",
	"alerts: `EiderNoBackup`":                     "TestManualAlerts",
	"alerts: `EiderCriticalProblem`":              "TestManualProblems",
	"alerts: `EiderProblem`":                      "TestManualProblems",
	"recovery: A host is dead":                    "TestSetupSurvivesFirstHost",
	"recovery: a host is dead":                    "TestSetupSurvivesFirstHost",
	"recovery: A host is stolen":                  "TestLongStolenHost",
	"recovery: a node's disk":                     "TestWipedAndLaggingNodes",
	"recovery: **more than half of the disks**":   "TestManualQuorumLoss",
	"recovery: a record, or the previous content": "TestManualWalkthrough",
	"recovery: a deleted zone":                    "TestManualWalkthrough",
	"recovery: **everything**":                    "TestManualDisasterRecovery",
	"recovery: a host is stolen":                  "TestLongStolenHost",
	"recovery: When the quorum is lost":           "TestManualQuorumLoss",
	"recovery: When everything is lost":           "TestManualDisasterRecovery",
	"recovery: Replace the secret":                "TestSecretIsReplacedDuringUpdatesAndFailover",

	"faults: A leader without an uplink":        "TestLongLeaderWithoutUplinkHandsOver",
	"faults: Late mounts":                       "TestLateMountIsLeftUntouchedAndUsedAfterRestart",
	"faults: If the log has its own directory":  "TestRecoveryUsesOnlyALogThatIsNamed",
	"faults: Other cases of a total loss":       "TestManualDisasterRecovery",
	"faults: Newer zones that a restore":        "TestManualDisasterRecovery",
	"faults: If the remaining node was":         "TestRecoveryAtIncompleteNodeWarnsAndServes",
	"faults: When a lost node returns":          "TestRecoverFromLostQuorum",
	"faults: If you recovered twice by mistake": "TestRecoveredTwice",
	"faults: on the other cluster":              "TestRecoveredTwice",
	"faults: on this cluster":                   "TestRecoveredTwice",
	"faults: Without the `secret_file`":         "TestRestoredZoneIsSignedAtOnce",
	"faults: The secret is lost":                "TestManualDNSSECTroubleshooting",
	"faults: Keys with different secrets":       "TestKeysWithDifferentSecretsEndWithOne",
	"faults: Damaged files":                     "TestStoreCorruptionIsRepaired",
	"faults: Diverged nodes":                    "TestDivergedNodeIsReported",
	"faults: Reverted disks":                    "TestNodeKeepsChangesThatARevertedDiskHasLost",
	"faults: Read-only disks":                   "TestNodeAnswersFromReadOnlyDiskUntilItIsWritable",

	"offline-ca: After a lost quorum":          "TestManualQuorumLoss",
	"offline-ca: Without the CA's private key": "TestManualDisasterRecovery",
	"offline-ca: After the loss of all hosts":  "TestManualDisasterRecovery",

	"secondaries: `no response`":                                        "TestManualSecondaryIsBehind",
	"secondaries: `the TSIG key does not exist or cannot be decrypted`": "TestManualSecondaryIsBehind",
	"secondaries: `SOA query refused with":                              "TestManualSecondaryIsBehind",
	"secondaries: `SERVFAIL`":                                           "TestManualSecondaryIsBehind",
	"secondaries: `outdated serial N; NOTIFY refused with`":             "TestManualSecondaryIsBehind",
	"secondaries: `outdated serial N`":                                  "TestManualSecondaryIsBehind",
	"secondaries: `the secondary has serial N, which is later`":         "TestManualSecondaryIsBehind",

	"troubleshooting: REFUSED with EDE 20":              "TestAutoZone",
	"troubleshooting: REFUSED with EDE 18":              "TestQueryRuleTakesEffectAtOnce",
	"troubleshooting: one node returns old data":        "TestStaleLimit",
	"troubleshooting: some clients get other records":   "TestViews",
	"troubleshooting: a failed server remains":          "TestNoFailoverWithoutQuorum",
	"troubleshooting: resolvers do not find the zone":   "TestManualDelegation",
	"troubleshooting: resolvers return SERVFAIL":        "TestStatusOfBogusZone",
	"troubleshooting: a secondary serves an old serial": "TestManualSecondaryIsBehind",
	"troubleshooting: `UNAVAILABLE`":                    "TestKillTwoOfThree",
	"troubleshooting: `nsupdate` reports":               "TestRacedNsupdate",
	"troubleshooting: a change has disappeared":         "TestUnconfirmedChangesAreUndone",
	"troubleshooting: a record or zone was deleted":     "TestManualWalkthrough",
	"troubleshooting: port 53 is already in use":        "TestRunScriptWithPortInUse",
	"troubleshooting: a node exits with status 2":       "TestGrowAndShrink",
	"troubleshooting: a user cannot sign in":            "TestSecondFactor",

	"clients: When a node fails": "TestLongClientsSurviveAnyNode",

	"web: When a node fails":            "TestLongContinueElsewhere",
	"alerts: When the heartbeat stops":  "TestOnlyHealthyLeaderCallsHeartbeat",
	"owners: When a sync is incomplete": "- it is a script: zone_sync_owners.txtar",

	"rekey: ": "TestLongRekeyContinuesAfterInterruptions",

	"nodes: When the witness leads": "TestWitnessHasOnlyCopyOfLastChange",
}

// Every symptom in the manual has a test. When you add one, write the test and list it in runbooks.
func TestManualRunbooksHaveTests(t *testing.T) {
	t.Parallel()
	pages := ManualPages(t)
	var symptoms []string
	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		symptoms = append(symptoms, symptomsInPage(t, strings.TrimSuffix(filepath.Base(page), ".md"), string(text))...)
	}

	testNames := ""
	tests := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)
	for _, dir := range []string{
		"../*", "../../eider", "../../eider-chaos",
		"../../../cluster/monitor/alerts", "../../../cluster/consensus",
	} {
		files, err := filepath.Glob(dir + "/*_test.go")
		require.NoError(t, err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, name := range tests.FindAllStringSubmatch(string(text), -1) {
				testNames += " " + name[1] + " "
			}
		}
	}

	for prefix, test := range runbooks {
		hasPrefix := func(s string) bool { return strings.HasPrefix(s, prefix) }
		assert.True(t, slices.ContainsFunc(symptoms, hasPrefix), "the manual has no symptom %q", prefix)
		if !strings.HasPrefix(test, "- ") {
			assert.Contains(t, testNames, " "+test+" ", "%q: there is no test %s", prefix, test)
		}
	}

	for _, symptom := range symptoms {
		covered := false
		for prefix := range runbooks {
			covered = covered || strings.HasPrefix(symptom, prefix)
		}
		assert.True(t, covered, "no test covers the symptom %q: write one and add it to runbooks", symptom)
	}
}

// symptomsInPage returns the symptoms that a page covers, each prefixed with the page name.
func symptomsInPage(t *testing.T, page, text string) (list []string) {
	t.Helper()
	inRunbook := false
	inRecovery := false
	for line := range strings.Lines(fencedBlock.ReplaceAllString(text, "")) {
		line = strings.TrimSpace(line)
		cells := strings.Split(strings.Trim(line, "| "), " | ")
		head := cells[0]
		last := cells[len(cells)-1]
		title := strings.TrimLeft(line, "#")

		switch {
		case strings.HasPrefix(line, "##"):
			title = strings.TrimSpace(title)
			isSection := strings.HasPrefix(line, "## ")
			if isSection {
				inRecovery = title == "Disaster recovery"
			}
			isSymptom := strings.HasPrefix(title, "When ") && page != "README"
			isRecovery := inRecovery && !isSection
			if isSymptom || isRecovery || page == "faults" {
				list = append(list, page+": "+title)
			}

		case !strings.HasPrefix(line, "|"):
			inRunbook = false
		case inRunbook && !strings.HasPrefix(line, "|--"):
			list = append(list, page+": "+head)
		case last == "do" || last == "then" || last == "what to do":
			inRunbook = slices.Contains(symptomHeaders, head)
			if !inRunbook {
				assert.Contains(t, choiceHeaders, head, "docs/%s.md", page)
			}
		}
	}
	return list
}
