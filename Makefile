# "make help" lists the targets. docs/contributing has the commands of the long tests and measurements.

GO ?= go
PKGS ?= ./...
FUZZTIME ?= 10m
COMMIT ?= $(shell git rev-parse --short=10 HEAD 2>/dev/null)
VERSION = $(shell sed -n 's/^const Release = "\(.*\)"/\1/p' server/version/version.go)
MAINTAINER ?= $(shell git log -1 --format='%an <%ae>')
GOVULNCHECK ?= $(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0
MINUTES ?= 30
SIM_TEST ?= TestRandom
# Only the command line sets LINES. In the environment, it is the height of the terminal.
LINES =
# The suites that take minutes each, or need other programs than Go.
LONG_SUITES = clienttest crashtest difftest sim testcluster
# The packages that make test begins with, so that they do not run alone at its end.
SLOW = ./txn ./server ./internal/suite/sqltest
# The other packages in which -short leaves something out, and the tests that it shortens.
SHORTENED = $(filter-out $(LONG_SUITES:%=./internal/suite/%/),$(sort $(dir $(shell grep -rl --include='*_test.go' 'testing.Short()' .))))
SHORTENED_TESTS = ^($(shell awk -f .ci/shortened.awk $(SHORTENED:%=%*_test.go) | sort -u | paste -sd '|' -))$$
# All targets compile with the same flags, so each package is compiled once, also for other clones.
# Debugging information would slow down the compiler and the linker. Profiles and stack traces do not need it.
# Spanlite compresses nothing with Pebble's zstd. The tag selects its Go version, because the C version takes 40 s to compile.
TAGS = pebblegozstd
export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath -gcflags=all=-dwarf=false -tags=$(TAGS)
# Like go test, and ends with each skipped test and its reason. It leaves vet to make lint, because vet would check all dependencies again.
# go tool would ignore the flags above, and compile the standard library again.
# The compiler and the linker are faster with fewer garbage collections. The tests keep the default.
TEST = GOGC=400 $(GO) run gotest.tools/gotestsum --format pkgname --format-hide-empty-pkg -- -vet=off -exec 'env -u GOGC'
# The flags for tests in a runtime whose choices the seed determines (internal/suite/sim/overlay). Mutations are off until a test
# activates one, so sim, mutations and soak share one build.
SEEDED = -overlay bin/overlay/overlay.json -tags $(TAGS),seeded,mutation

.PHONY: build help run version release test test-long test-suites test-processes test-others test-race test-shortened lint difftest pgregress isolation frameworks upgradetest fixture fuzz overlay soak endurance sickness slow-faults relapses sim mutations bench evidence clients console generate clean

# The compiler is a tenth faster without garbage collection. Only the largest packages reach the limit of memory.
build:            ## the binary, in ./bin
	GOGC=off GOMEMLIMIT=1536MiB $(GO) build -ldflags "-w -X github.com/spanlite/spanlite/server/version.commit=$(COMMIT)" -o bin/spanlite ./cmd/spanlite

help:             ## this list
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' Makefile | expand -t 14

run: build        ## a node with its data in ./data
	bin/spanlite start --store=data

version:          ## the release of this source
	@echo $(VERSION)

release: build    ## archives, packages, the Helm chart, SBOMs and checksums, in bin/release (docs/contributing/release.md)
	VERSION=$(VERSION) COMMIT=$(COMMIT) MAINTAINER='$(MAINTAINER)' goreleaser release --snapshot --clean --timeout 1h -f deploy/release/goreleaser.yaml
	cp bin/release-files/*.tgz bin/release/

test:             ## the tests of each package, and the SQL logic tests; lists those that it leaves to test-long
	$(TEST) -short -p 4 -parallel 4 -timeout 20m $(if $(filter ./...,$(PKGS)),$(SLOW)) $$($(GO) list $(PKGS) | grep -v $(LONG_SUITES:%=-e /suite/%))

test-long: test-suites test-race test-shortened ## the next three

test-suites:      ## the long suites: clusters, real processes, PostgreSQL and its clients
	@$(MAKE) --no-print-directory -j 2 test-processes test-others

# The time limit ends a suite that hangs. The suites share two cores in CI, where one can need over 40 minutes on a busy host.
SUITE_TIMEOUT = 50m

# The tests with real processes run one after the other and mostly wait, so they run beside all others.
test-processes:
	$(TEST) -timeout $(SUITE_TIMEOUT) ./internal/suite/crashtest

test-others:
	$(TEST) -p 3 -timeout $(SUITE_TIMEOUT) $(patsubst %,./internal/suite/%/...,$(filter-out crashtest,$(LONG_SUITES)))

test-race:        ## the packages below SQL with the race detector and expensive assertions
	$(TEST) -race -tags $(TAGS),invariants -short -timeout 20m ./raftgroup/... ./kv/... ./txn/... ./pgwire/...

test-shortened:   ## the full forms of the tests that make test shortens
	$(TEST) -p 4 -timeout 20m -run '$(SHORTENED_TESTS)' $(SHORTENED)

# The cgocall check of vet opens source files in the clone that has filled the build cache, and fails if that clone is gone.
# The runtime checks the same rule for each call.
lint:             ## gofmt, vet, staticcheck, govulncheck; shares its compiled packages with test
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi
	$(GO) vet -cgocall=false $(PKGS) && $(GO) tool staticcheck $(PKGS)
	@if $(GOVULNCHECK) -version 2>/dev/null | grep -q '^DB updated'; then $(GOVULNCHECK) $(PKGS); \
	else echo "govulncheck is skipped, because it or its database cannot be fetched"; fi

difftest:         ## the comparisons with PostgreSQL 18, which are a part of test-long
	$(TEST) -count=1 -timeout 30m ./internal/suite/difftest

pgregress:        ## the regression suite of PostgreSQL 18, from PGSOURCE or the distribution; differences in bin/pgregress.txt
	@mkdir -p bin
	SPANLITE_PGREGRESS=$$(./testdata/pgregress/source.sh) && export SPANLITE_PGREGRESS && \
	$(GO) test -count=1 -timeout 5h -v -run '^TestRegress$$' ./internal/suite/difftest -regress-report $(CURDIR)/bin/pgregress.txt

isolation:        ## the isolation suite of PostgreSQL 18, from the same source, on one node and on three; differences in bin/isolation.txt
	@mkdir -p bin
	SPANLITE_ISOLATION=$$(./testdata/pgregress/source.sh)/../isolation && export SPANLITE_ISOLATION && \
	$(GO) test -count=1 -timeout 5h -parallel 4 -v -run '^TestIsolation$$' ./internal/suite/difftest -isolation-report $(CURDIR)/bin/isolation.txt

frameworks: $(if $(SPANLITE),,build) ## the test suites of frameworks and drivers that match FRAMEWORKS, on PostgreSQL 18 and Spanlite
	@testdata/frameworks/run.py '$(or $(SPANLITE),bin/spanlite)' '$(value FRAMEWORKS)'

upgradetest:      ## a rolling upgrade from the program EARLIER under load; difftest on a store that it has begun
	$(GO) test -count=1 -timeout 20m -v -run '^TestRollingUpgrade$$' ./internal/suite/crashtest -earlier $(EARLIER)
	$(GO) test -count=1 -timeout 60m -v -run '^TestEarlierRelease$$' ./internal/suite/difftest -earlier $(EARLIER)

fixture: build    ## a store of this release for the test of upgrades; before each release
	$(GO) test -count=1 -run '^TestNewFixture$$' ./server -fixture-program $(CURDIR)/bin/spanlite -rewrite

fuzz:             ## every fuzz target for FUZZTIME, with checks of unsafe pointers
	@for pkg in $$($(GO) list $(PKGS)); do \
	  for target in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
	    echo "== $$pkg $$target"; $(GO) test -gcflags=all=-d=checkptr -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) $$pkg || exit 1; \
	  done; done

overlay:
	@$(GO) run ./internal/suite/sim/overlay bin/overlay

soak: overlay     ## all generators and checkers with fresh seeds for MINUTES; CHECKERS selects some, SEED repeats a finding
	@$(GO) run ./internal/suite/soak/runner -minutes=$(MINUTES) -checkers='$(value CHECKERS)' -seed=$(or $(SEED),0) -seeded='$(SEEDED)'

endurance:        ## a primary and its standby as real processes for MINUTES, under kills, schema changes and backups; fails on growth or loss
	$(GO) test -vet=off -count=1 -timeout 0 -v -run '^TestEndurance$$' ./internal/suite/crashtest -soak.size=$(MINUTES)

sickness:         ## slow nodes, fail-overs and overload with real processes in network namespaces; needs root and an idle machine for 25 minutes
	@$(MAKE) --no-print-directory -j 2 --output-sync slow-faults relapses
	$(GO) test -vet=off -count=1 -timeout 0 -v -run '^TestFailoverGap$$' ./internal/suite/crashtest -soak.seed=1 -soak.rounds=1
	$(GO) test -vet=off -count=1 -timeout 0 -v -run '^TestOverloadIsNoSickness$$' ./internal/suite/crashtest -soak.seed=1 -soak.rounds=2

# The test of relapses mostly waits, so it runs beside the other.
slow-faults:
	$(GO) test -vet=off -count=1 -timeout 0 -v -run '^TestSickProcesses$$' ./internal/suite/crashtest -soak.seed=1 -soak.rounds=56

relapses:
	$(GO) test -vet=off -count=1 -timeout 0 -v -run '^TestRelapsingProcess$$' ./internal/suite/crashtest -soak.seed=1 -soak.rounds=1

sim: overlay      ## one simulated cluster, exactly as SEED has determined it; FLAGS=-log=file writes the logs of its nodes
	$(GO) test $(SEEDED) -vet=off -count=1 -timeout 0 -v -run '^$(SIM_TEST)$$' ./internal/suite/sim -soak.seed=$(or $(SEED),1) $(FLAGS)

mutations: overlay ## builds that lack one protection each: the checkers must notice
	$(GO) test $(SEEDED) -vet=off -count=1 -timeout 0 -v -run 'TestSameCourse|TestMutations/($(value MUTATIONS))' \
	  $(addprefix ./internal/suite/,sim sim/interleave testcluster difftest) ./server/backup $(FLAGS)

bench: $(if $(SPANLITE),,build) ## Spanlite and PostgreSQL 18 in turn, on the lines that match LINES (docs/benchmarks.md)
	@$(GO) build -o bin/bench ./cmd/bench
	@postgres=$$(./testdata/postgres.sh) && bin/bench -postgres "$$postgres" -spanlite '$(or $(SPANLITE),bin/spanlite)' -lines '$(value LINES)' $(BENCHFLAGS)

evidence:         ## records the run of another target, such as RUN='soak MINUTES=60', and writes the tables of figures in the documents
	@$(GO) run ./internal/suite/evidence $(value RUN)

clients:          ## drivers, ORMs and tools of other languages against a node (those that are installed)
	@if command -v npm >/dev/null; then for d in node prisma liquibase; do [ -d testdata/clients/$$d/node_modules ] || npm install --prefix testdata/clients/$$d --no-audit --no-fund; done; fi
	SPANLITE_CLIENTS=1 $(GO) test -count=1 -timeout 20m -v -run 'TestPrograms|TestRecipes|TestCorpus|TestCatalog|TestPsql|TestWire|TestStartup|TestDump' ./internal/suite/clienttest

console:          ## the static files of the console, which are committed
	cd server/console/web && npm ci --no-audit --no-fund && npm run build

generate:         ## regenerate checked-in generated code
	$(GO) generate $(PKGS)

clean:            ## removes ./bin
	rm -rf bin
