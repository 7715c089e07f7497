package main

// checker is a test that calls soak.Rounds.
type checker struct {
	// name selects the checker in "make soak CHECKERS=...".
	name string
	// dir is the package, relative to the root of the module.
	dir, test string
	// weight determines the share of the time.
	weight int
}

const suite = "internal/suite/"

// seededDir has the checkers that run in the seeded runtime, so that a seed repeats the order of goroutines.
const seededDir = suite + "sim"

// checkers has all tests that call soak.Rounds, except for those that check the checkers. Those with long rounds come first, so that they
// do not delay the end.
var checkers = []checker{
	{"kills", suite + "crashtest", "TestRandomKills", 4},
	{"patterns", suite + "crashtest", "TestPatternsUnderKills", 4},
	{"copies", suite + "crashtest", "TestCopies", 2},
	{"restarts", suite + "crashtest", "TestRestartWhenAllowed", 2},
	{"subscriber", suite + "crashtest", "TestPostgresFollowsRandomChanges", 2},
	{"slots", suite + "crashtest", "TestSameChanges", 2},

	{"standby", suite + "testcluster", "TestStandby", 4},

	{"sim-hours", seededDir, "TestLong", 4},
	{"sim", seededDir, "TestRandom", 20},
	{"sim-scans", seededDir, "TestScans", 2},
	{"sim-disks", seededDir, "TestStalledDisks", 2},
	{"sim-spills", seededDir, "TestSpills", 4},
	{"sim-torn", seededDir, "TestTornCommits", 1},
	{"sim-clocks", seededDir, "TestClocks", 3},
	{"sim-privileges", seededDir, "TestPrivileges", 2},
	{"sim-turns", seededDir, "TestTurns", 2},
	{"sim-sick", seededDir, "TestSickNode", 3},
	{"sim-identity", seededDir, "TestIdentity", 3},
	{"interleavings", suite + "sim/interleave", "TestPrograms", 10},

	{"table-locks", suite + "difftest", "TestTableLocks", 1},
	{"files", suite + "difftest", "TestVariedFiles", 4},
	{"files-temporary", suite + "difftest", "TestTemporaryFiles", 3},
	{"files-stranger", suite + "difftest", "TestFilesAfterStranger", 3},
	{"files-cluster", suite + "difftest", "TestCluster", 4},
	{"files-roaming", suite + "difftest", "TestRoaming", 4},
	{"queries", suite + "difftest", "TestRandom", 6},
	{"plans", suite + "difftest", "TestPlans", 10},
	{"writes", suite + "difftest", "TestWrites", 6},
	{"schema-changes", suite + "difftest", "TestSchemaChanges", 6},
	{"schedules", suite + "difftest", "TestSchedules", 6},
	{"schedules-spills", suite + "difftest", "TestSchedulesWithSpills", 4},
	{"schedules-cluster", suite + "difftest", "TestSchedulesOnCluster", 4},
	{"catalog-lookups", suite + "difftest", "TestCatalogLookups", 1},
	{"queries-garbled", suite + "difftest", "TestGarbage", 1},
	{"queries-alike", suite + "difftest", "TestLookAlikes", 1},
	{"fuzz", suite + "difftest", "TestFuzz", 4},
	{"protocol", suite + "difftest", "TestProtocol", 3},

	{"metamorphic", suite + "logictest", "TestMetamorphic", 4},
	{"applications", suite + "logictest", "TestApplicationsNeedNoRetries", 1},
	{"sessions", suite + "logictest", "TestRandomSessions", 1},
	{"index-inverted", suite + "logictest", "TestInvertedIndexAnswers", 1},
	{"index-text", suite + "logictest", "TestTextSearchIndexAnswers", 1},

	{"constraints", suite + "testcluster", "TestConstraints", 8},
	{"schema-races", suite + "testcluster", "TestSchemaRaces", 6},
	{"failed-reads", suite + "testcluster", "TestFailedReads", 2},
	{"branches", suite + "testcluster", "TestBranches", 3},
	{"decoding", suite + "testcluster", "TestDecodingUnderFaults", 2},
	{"recovery", suite + "testcluster", "TestRecoverAtRandom", 2},
	{"snapshots", suite + "testcluster", "TestCurrentSnapshot", 1},
	{"check-cluster", suite + "testcluster", "TestCheckCluster", 2},
	{"gateway", suite + "testcluster", "TestGatewayNodeSurvivesOthers", 1},
	{"lost-locks", suite + "testcluster", "TestLostLockStaysLost", 1},

	{"model-executor", "sql/exec", "TestRandomQueries", 1},
	{"model-catalog", "sql/catalog", "TestCollectionAgainstModel", 1},
	{"model-backup", "server/backup", "TestSnapshotsAgreeWithHistory", 1},
	{"model-inserts", "txn", "TestInsert", 1},
	{"model-bulk", "txn", "TestBulkChanges", 1},
	{"model-txn-reads", "txn", "TestReadsAgree", 1},
	{"model-updates", "txn", "TestUpdatesAndViews", 1},
	{"model-mvcc", "kv/mvcc", "TestAgainstModel", 1},
	{"model-pins", "kv/mvcc", "TestPins", 1},
	{"model-placement", "kv/placement", "TestRandomPolicies", 1},
	{"model-gaps", "kv/storage", "TestGaps", 1},
	{"model-gap-map", "kv/internal/gaps", "TestAgainstModel", 1},
	{"model-reads", "kv/tscache", "TestAgainstModel", 1},
	{"crash-log", "raftgroup/logstore", "TestCrash", 1},
	{"crash-log-recovery", "raftgroup/logstore", "TestCrashes", 1},
	{"crash-group", "raftgroup", "TestSoloCrash", 1},
}
