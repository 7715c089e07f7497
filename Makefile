# Everything a developer does, by name. `make` alone builds the binary.

GO ?= go
PKGS ?= ./...
FUZZTIME ?= 10m
COMMIT ?= $(shell git rev-parse --short=10 HEAD 2>/dev/null)
SIM_SEED ?= 1000
SIM_RUNS ?= 200
KILLS ?= 1000
KILLS_RATE ?= 100
STARVE ?= 0
FOLLOW_KILLS ?= 50
MIGRATION_SCALE ?= 50
MIGRATION_RATE ?= 500
BACKUP_MINUTES ?= 10
RANGES ?= 10000
SPREAD_RATE ?= 1000
QUIET_SECONDS ?= 3600
READS ?= 64000
FEED_KILLS ?= 30
OBJECT_MIB ?= 1024
SIM_SECONDS ?= 60
SIM_HOURS ?= 1000
SIM_MINUTES ?= 0
SIM_QUIET ?= 1780
SIM_REPEATS ?= 100
# Only the command line sets LINES. In the environment, it is the height of the terminal.
LINES =
# Tests in a runtime whose choices the seed determines (spanlitetest/suite/sim/overlay).
SEEDED_TEST = $(GO) test -count=1 -timeout 0 -v -overlay bin/overlay/overlay.json

.PHONY: build run deb test race difftest pgregress upgradetest fixture lint fuzz soak kills follow backups restorejob migration ranges spread quiet reads largeobjects changefeeds overlay sim simlong reproduce metamorphic parallel mutations bench clients console consoletest generate clean

build:            ## the binary, in ./bin
	$(GO) build -ldflags "-X github.com/spanlite/spanlite/server.commit=$(COMMIT)" -o bin/spanlite ./cmd/spanlite

run: build        ## a node with its data in ./data
	bin/spanlite start --store=data

deb: build        ## a Debian package for this machine's architecture, in ./bin (docs/install.md)
	GO=$(GO) deploy/debian/build.sh bin/spanlite bin

test:             ## unit and system tests: what CI runs
	$(GO) test -timeout 40m $(PKGS)

race:             ## the same under the race detector
	$(GO) test -race -short -timeout 30m $(PKGS)

difftest:         ## against PostgreSQL 15: all files, TPC-H, and 100,000 random queries
	SPANLITE_DIFFTEST_QUERIES=100000 $(GO) test -count=1 -timeout 60m -v ./spanlitetest/suite/difftest

pgregress:        ## the regression suite of PostgreSQL 15, whose source comes from the distribution; differences in bin/pgregress.txt
	@mkdir -p bin
	SPANLITE_PGREGRESS=$$(./testdata/pgregress/source.sh) && export SPANLITE_PGREGRESS && \
	$(GO) test -count=1 -timeout 5h -v -run '^TestRegress$$' ./spanlitetest/suite/difftest -regress-report $(CURDIR)/bin/pgregress.txt

upgradetest:      ## a rolling upgrade from the program EARLIER under load; difftest on a store that it has begun
	$(GO) test -count=1 -timeout 20m -v -run '^TestRollingUpgrade$$' ./spanlitetest/suite/crashtest -earlier $(EARLIER)
	$(GO) test -count=1 -timeout 60m -v -run '^TestEarlierRelease$$' ./spanlitetest/suite/difftest -earlier $(EARLIER)

fixture: build    ## a store of this release for the test of upgrades; before each release
	$(GO) test -count=1 -run '^TestNewFixture$$' ./server -fixture-program $(CURDIR)/bin/spanlite -rewrite

lint:             ## gofmt, vet, staticcheck
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi
	$(GO) vet $(PKGS)
	$(GO) tool staticcheck $(PKGS)

fuzz:             ## every fuzz target for FUZZTIME, with checks of unsafe pointers
	@for pkg in $$($(GO) list $(PKGS)); do \
	  for target in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
	    echo "== $$pkg $$target"; $(GO) test -gcflags=all=-d=checkptr -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) $$pkg || exit 1; \
	  done; done

overlay:
	$(GO) run ./spanlitetest/suite/sim/overlay bin/overlay

sim: overlay      ## simulated clusters that a seed reproduces: SIM_RUNS seeds from SIM_SEED, of SIM_SECONDS each
	SPANLITE_SIM_SEED=$(SIM_SEED) SPANLITE_SIM_RUNS=$(SIM_RUNS) SPANLITE_SIM_SECONDS=$(SIM_SECONDS) $(SEEDED_TEST) -tags seeded -run TestRandom ./spanlitetest/suite/sim

simlong: overlay  ## SIM_HOURS of bursts with SIM_QUIET seconds between them, on one core; ends after SIM_MINUTES of real time, if set
	GOGC=400 SPANLITE_SIM_SEED=$(SIM_SEED) SPANLITE_SIM_HOURS=$(SIM_HOURS) SPANLITE_SIM_MINUTES=$(SIM_MINUTES) SPANLITE_SIM_QUIET=$(SIM_QUIET) $(SEEDED_TEST) -tags seeded -run TestLong ./spanlitetest/suite/sim

reproduce: overlay ## how often a seed repeats its run: the failing seed of each mutation that matches MUTATIONS, SIM_REPEATS times
	SPANLITE_SIM_REPEATS=$(SIM_REPEATS) $(SEEDED_TEST) -tags seeded,mutation -run 'TestSameCourse|TestMutations/$(MUTATIONS)' ./spanlitetest/suite/sim

soak: build sim   ## long random runs: simulated clusters, processes with kill -9
	SPANLITE_SOAK_ROUNDS=20 $(GO) test -count=1 -timeout 60m -v ./spanlitetest/suite/crashtest

kills:            ## KILLS random kills at KILLS_RATE transactions a second, beside STARVE busy threads for each core
	SPANLITE_KILLS=$(KILLS) SPANLITE_KILLS_RATE=$(KILLS_RATE) SPANLITE_STARVE=$(STARVE) $(GO) test -count=1 -timeout 6h -v -run '^TestRandomKills$$' ./spanlitetest/suite/crashtest

migration:        ## pgbench at MIGRATION_SCALE moves from PostgreSQL at MIGRATION_RATE transactions a second, while nodes are killed
	SPANLITE_MIGRATION_SCALE=$(MIGRATION_SCALE) SPANLITE_MIGRATION_RATE=$(MIGRATION_RATE) SPANLITE_SOAK_ROUNDS=3 $(GO) test -count=1 -timeout 1h -v -run '^TestMigration$$' ./spanlitetest/suite/crashtest

backups:          ## TPC-B for BACKUP_MINUTES with backups, archiving and kills of nodes; then 20 restores to random seconds
	SPANLITE_BACKUP_MINUTES=$(BACKUP_MINUTES) $(GO) test -count=1 -timeout 6h -v -run '^TestRestoreToAnySecond$$' ./spanlitetest/suite/crashtest

follow:           ## a PostgreSQL subscriber follows pgbench through FOLLOW_KILLS kills; its lag, and the cost of a slot
	SPANLITE_FOLLOW_KILLS=$(FOLLOW_KILLS) $(GO) test -count=1 -timeout 2h -v -run '^TestPostgresFollows$$' ./spanlitetest/suite/crashtest

restorejob:       ## UNDROP TABLE and RESTORE TABLE of a table with 400 MB, while the node of the job is killed
	SPANLITE_RESTORE_ROWS=1000000 $(GO) test -count=1 -timeout 1h -v -run '^TestKillDuringRestore$$' ./spanlitetest/suite/crashtest

ranges:           ## RANGES ranges on three nodes: processor time at rest, and the time to full service after a cold start
	SPANLITE_RANGES=$(RANGES) $(GO) test -count=1 -timeout 2h -v -run '^TestManyRanges$$' ./spanlitetest/suite/crashtest

spread:           ## SPREAD_RATE statements a second on one table: the share of each node, with three nodes and then six
	SPANLITE_SPREAD_RATE=$(SPREAD_RATE) $(GO) test -count=1 -timeout 15m -v -run '^TestLoadSpreads$$' ./spanlitetest/suite/crashtest

quiet:            ## a steady load on three nodes for QUIET_SECONDS: each node must log fewer than 20 lines
	SPANLITE_QUIET_SECONDS=$(QUIET_SECONDS) $(GO) test -count=1 -timeout 0 -v -run '^TestSteadyLogIsQuiet$$' ./spanlitetest/suite/crashtest

reads:            ## processor time of a local, a remote and a follower read, in rounds of READS statements
	SPANLITE_READS=$(READS) $(GO) test -count=1 -timeout 60m -v -run '^TestCostOfReads$$' ./spanlitetest/suite/crashtest

changefeeds:      ## feeds to a folder and to an unreliable webhook through FEED_KILLS kills: both must replay to the same tables
	SPANLITE_FEED_KILLS=$(FEED_KILLS) $(GO) test -count=1 -timeout 60m -v -run '^TestChangefeedLosesNodes$$' ./spanlitetest/suite/crashtest

largeobjects:     ## an object of OBJECT_MIB through psql, pgjdbc and psycopg2 while its leaseholder is killed; the memory of the nodes
	SPANLITE_OBJECT_MIB=$(OBJECT_MIB) $(GO) test -count=1 -timeout 60m -v -run '^TestLargeObjectLosesNode$$' ./spanlitetest/suite/crashtest

metamorphic:      ## SQL on clusters whose ranges, pages and memory change at random: the answers must not
	SPANLITE_METAMORPHIC=20 $(GO) test -count=1 -timeout 60m -run TestMetamorphic ./spanlitetest/suite/logictest
	SPANLITE_DIFFTEST_CLUSTER=1 $(GO) test -count=1 -timeout 60m -run TestCluster ./spanlitetest/suite/difftest

parallel:         ## SQL with parallel scans, look-ups and sorts forced for small tables: the answers must not change
	SPANLITE_PARALLEL=1 $(GO) test -count=1 -timeout 60m -run 'TestLogic|TestFiles|TestRandom|TestTPCH' ./spanlitetest/suite/logictest ./spanlitetest/suite/difftest

mutations: overlay ## builds that lack one protection each: the checkers must notice
	$(SEEDED_TEST) -tags seeded,mutation -run TestMutations ./spanlitetest/suite/sim ./spanlitetest/suite/sim/interleave

bench: $(if $(SPANLITE),,build) ## Spanlite and PostgreSQL in turn, on the lines that match LINES (docs/benchmarks.md)
	@$(GO) build -o bin/bench ./cmd/bench
	@bin/bench -spanlite '$(or $(SPANLITE),bin/spanlite)' -lines '$(value LINES)' $(BENCHFLAGS)

clients:          ## drivers, ORMs and tools of other languages against a node (those that are installed)
	@if command -v npm >/dev/null; then for d in node prisma liquibase; do [ -d testdata/clients/$$d/node_modules ] || npm install --prefix testdata/clients/$$d --no-audit --no-fund; done; fi
	SPANLITE_CLIENTS=1 $(GO) test -count=1 -timeout 20m -v -run 'TestPrograms|TestCorpus|TestCatalog|TestPsql|TestWire|TestStartup|TestDump' ./spanlitetest/suite/clienttest

console:          ## the static files of the console, which are committed
	cd server/console/web && npm ci --no-audit --no-fund && npm run build

consoletest:      ## the console of a real cluster in headless Chromium; screenshots in bin/screenshots
	SPANLITE_SCREENSHOTS=$(CURDIR)/bin/screenshots $(GO) test -count=1 -timeout 15m -v -run '^TestConsole$$' ./spanlitetest/suite/crashtest

generate:         ## regenerate checked-in generated code
	$(GO) generate $(PKGS)

clean:
	rm -rf bin
