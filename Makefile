# SPDX-License-Identifier: Apache-2.0
#
# A thin front: CMake builds, tools/ does the rest. `make help` lists the targets.

BUILD_JOBS ?= $(shell nproc)
TEST_JOBS  ?= 2
TEST_SPARE ?= 3
PREFIX     ?= /usr/local
PRESET     ?= dev
BASE       ?= main
ARCHS      ?= x86_64 aarch64
export TEST_JOBS
# Otherwise ccache runs the preprocessor once more for each file that it does not have.
export CCACHE_DEPEND ?= 1
# Checkouts in different directories share the cache. Source paths are then relative to the build directory.
export CCACHE_BASEDIR ?= $(CURDIR)
export CCACHE_NOHASHDIR ?= 1

# Builds of one preset take turns. Otherwise ccache can store an object that another compiler is still writing.
configure_preset = flock -o build/$(1).lock cmake --preset $(1) $(2) -Wno-dev >build/$(1).configure.log 2>&1 || \
	{ cat build/$(1).configure.log; exit 1; }
build_preset = $(call configure_preset,$(1),$(3)); flock -o build/$(1).lock cmake --build --preset $(1) -j $(BUILD_JOBS) $(2)

.PHONY: help
help:  ## this list
	@sed -nE 's/^([a-z-]+):.*## (.*)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 22

.PHONY: run
run:  ## build, start a server with a TPC-H database in it, show some queries (SCALE=0.1)
	@tools/run

.PHONY: cluster
cluster:  ## start three nodes with sharded TPC-H, kill the leader under writes, and add a node
	@tools/run-cluster

.PHONY: serverless
serverless:  ## keep TPC-H in a directory as object store, branch it, and wake its servers through a gateway
	@tools/run-serverless

.PHONY: stop
stop:  ## stop the servers that make run and make cluster started
	@tools/run --stop
	@tools/run-cluster --stop

.PHONY: release
release: | build  ## build/release/dbaspot, with everything it needs installed
	@tools/setup build
	@$(call build_preset,release,--target product)

# Both steps must see the same paths, which ccache would rewrite.
.PHONY: profiled
profiled: export CCACHE_DISABLE = 1
profiled: | build  ## build/profiled/dbaspot, which is faster: it is compiled, trained and compiled again
	@tools/setup package
	@$(call build_preset,profiled,,-DDBASPOT_PROFILE=generate)
	@find build/profiled -name '*.gcda' -delete
	@tools/train.py build/profiled/dbaspot
	@$(call build_preset,profiled,,-DDBASPOT_PROFILE=use)

.PHONY: test
test: | build  ## the whole suite: most under ASan and UBSan, some optimized or under ThreadSanitizer
	@tools/setup test
	@$(call build_preset,asan)
	@tools/run_tests.py build/asan --take optimized=build/optimized --take threads=build/tsan \
		--spare $(TEST_SPARE) --meanwhile 'make test-builds BUILD_JOBS=$(BUILD_JOBS)'

.PHONY: test-builds
test-builds: | build
	@$(call build_preset,optimized,--target dbaspot slt cuda_stub)
	@$(call build_preset,tsan,--target dbaspot)

.PHONY: quick
quick: | build  ## an incremental build, tidy, and the tests of the layers changed since BASE (main), on PRESET (dev)
	@[ -f build/$(PRESET)/build.ninja ] || { tools/setup test && { $(call configure_preset,$(PRESET)); }; }
	@flock -o build/$(PRESET).lock cmake --build build/$(PRESET) --target build.ninja >/dev/null
	@tools/quick build/$(PRESET) --base $(BASE) --jobs $(BUILD_JOBS)

.PHONY: check
check: | build  ## format, tidy, headers alone, unit and SQL tests on the dev build: about two minutes
	@tools/setup test
	@tools/format --check
	@$(call build_preset,dev)
	@cmake --build --preset dev --target headers_alone
	@tools/run_tests.py build/dev --label unit --label sql --label tidy

.PHONY: integration
integration: | build  ## tests with ORMs, S3, Chromium, Prometheus, Helm and the packages; needs micromamba (PART=REGEX)
	@tools/parts integration --only '$(PART)'

.PHONY: soak
soak: | build  ## the long versions: ThreadSanitizer, clang beside gcc, long random tests (PART=REGEX)
	@tools/parts soak --only '$(PART)'

.PHONY: release-check
release-check: | build  ## the parts of make soak and make integration that have not passed at this commit
	@tools/parts soak integration

# For tools/parts.
setup-%: | build
	@tools/setup $*

configure-%: | build
	@$(call configure_preset,$*)

build-%: | build
	@$(call build_preset,$*)

.PHONY: fuzz
fuzz: | build  ## each libFuzzer target for FUZZ_SECONDS (60), from the corpora beside the sources
	@tools/setup test
	@$(call build_preset,fuzz)
	@tools/fuzz build/fuzz

.PHONY: lint
lint: | build  ## the linters of make test, and clang's static analyzer; LINT=src/cluster for a folder or a file
	@tools/setup test
	@$(call configure_preset,clang)
	@tools/lint build/clang $(LINT) --analyze

.PHONY: bench
bench: release  ## the benchmarks beside PostgreSQL, SQLite and DuckDB, minutes each (BENCH=tpch for one)
	@tools/setup bench
	@for run in bench/$(or $(BENCH),*)/run; do "$$run" || exit 1; done

.PHONY: slt-verify
slt-verify:  ## replay the SQL tests on PostgreSQL 15, which must give the same answers
	@tools/setup test
	@tests/tools/slt-verify

.PHONY: fmt
fmt:  ## format the C, C++ and web sources
	@tools/format
	@tools/npm-install && npm run --silent format

.PHONY: install
install: release  ## program, library, headers and manual below PREFIX (/usr/local)
	@mkdir -p "$(PREFIX)/lib" 2>/dev/null && [ -w "$(PREFIX)/lib" ] || \
		{ echo "make install: $(PREFIX) is not yours; sudo make install, or PREFIX=\$$HOME/.local"; exit 1; }
	@cmake --install build/release --prefix "$(PREFIX)"
	@if [ "$$(id -u)" -eq 0 ] && command -v ldconfig >/dev/null; then ldconfig; fi

.PHONY: site
site: | build  ## the manual as a searchable site in build/site; a broken link fails it
	@tools/setup site
	@build/venv/bin/python tools/manual.py site build/site
	@echo "To read it: python3 -m http.server --bind 127.0.0.1 --directory build/site"

.PHONY: package
package: release profiled  ## a .deb, the JavaScript driver, and an archive and a wheel for each of ARCHS, in build/packages
	@tools/setup package
	@rm -rf build/packages
	@tools/package build/release build/packages deb npm
	@for arch in $(ARCHS); do $(MAKE) --no-print-directory package-$$arch || exit 1; done
	@ls -d build/packages/*

package-%: | build
	@tools/setup portable
	@tools/fetch-portable $*
	@$(call build_preset,portable-$*,--target product)
	@tools/package build/portable-$* build/packages archive wheel

.PHONY: clean
clean:  ## remove what was built; data/ stays
	@rm -rf build

build:
	@mkdir -p build
