# The menu. `make` prints it; docs/dev/build-and-test.md explains it.
#
# The target folder is outside the checkout, so that a new clone reuses the compiled dependencies.

CARGO_TARGET_DIR ?= $(HOME)/.cache/strongroom/target
override CARGO_TARGET_DIR := $(patsubst ~/%,$(HOME)/%,$(CARGO_TARGET_DIR))
export CARGO_TARGET_DIR

# Cargo unifies features over the packages that it is asked for. Asking for all of them gives every target the same
# features, so none compiles again what another has built.
ALL := --locked --workspace
# With FOR=x86_64 or FOR=aarch64, what we ship is built against glibc 2.28. Without it, it is built for this machine.
CROSS := $(if $(FOR),scripts/cross.sh $(FOR))
# What we ship has RocksDB from source and aws-lc as it comes, whatever .cargo/local.toml says.
SHIPPED := rocksdb=$$($(CROSS) scripts/rocksdb.sh source) && ROCKSDB_LIB_DIR=$$rocksdb AWS_LC_SYS_NO_JITTER_ENTROPY=0 $(CROSS) env
OPEN := (
ROOT_TO_RUN := $(if $(filter --list --help,$(PARTS)),,root)
CRATES := $(notdir $(wildcard crates/*)) benches xtask
RELEASE := $(CARGO_TARGET_DIR)/$(if $(FOR),$(FOR)-unknown-linux-gnu/)release
# What runs only on systems like this one stays out of the bundle.
DIST := $(CARGO_TARGET_DIR)/dist$(if $(FOR),,-own)
PACK := $(CROSS) python3 -B deploy/package/make.py "$(RELEASE)/strongroom"
EMULATED := scripts/cross.sh aarch64 tests/machines/emulated.sh
SAME_BYTES := --locked --package strongroom-codec --package strongroom-engine --lib --test replay --features flate2/zlib-rs
# Trial clusters run their long timers three times as fast.
# With glibc's setting in place, the binary need not start itself again on AMD (crates/strongroom/src/memory.rs).
NEXTEST := STRONGROOM_TRIAL_SPEED=3 GLIBC_TUNABLES=glibc.cpu.x86_rep_movsb_threshold=0x10000000 cargo nextest run $(ALL)
# The tests of `make test` get only the programs that it installs.
DECLARED := launcher=$$(scripts/declared.sh quick) && \
	$(NEXTEST) --config "target.$$(rustc --print host-tuple).runner=['$$launcher']"
# The tests of clusters only drive a binary, so their own build serves for the one that we ship too.
WITH_SHIPPED := STRONGROOM_TEST_BINARY="$(RELEASE)/strongroom"
LONG := $(WITH_SHIPPED) cargo nextest run $(ALL) --profile soak
# A test fails where its tool is missing. With WITHOUT=minio, nextest counts those of MinIO as skipped.
$(if $(filter-out minio,$(WITHOUT)),$(error only WITHOUT=minio is known))
WANTED := $(if $(WITHOUT),not test(/^archives::.*_a_bucket_/),all())
SLOW := test(/^($(shell grep '^[a-z]' .config/slow-tests.txt | paste -sd '|'))/)
# The tests of a filter that `make test` does not run.
REST = --profile quick --ignore-default-filter --filterset '($(1)) and not default()'
# Both tiers need one profile for its filter, so each moves its durations to a folder of its own, also after a failure.
KEEP_DURATIONS = status=$$?; mkdir -p target/nextest/$@; mv target/nextest/quick/junit.xml target/nextest/$@/; exit $$status
OF_RULES := (package(=strongroom-custody) or package(=strongroom-topology) or package(=strongroom-engine))
ILLUSTRATED := test(/^(console::(screens|showroom|stories|masking|assistance)|station::(day|morning)|leaving::page)::/)
DURATIONS = $(wildcard $(patsubst %,target/nextest/%/junit.xml,$(or $(OF),test test-rest)))

.DEFAULT_GOAL := help
.NOTPARALLEL:
.PHONY: help demo dev test-build test test-rest test-all test-slow check gate soak slowest long bare only crate console pictures whole lives laws flips faults crashes disasters upgrade build wheel deb dist bundle portable mixed browser java8 ffmpegs installed machines station whisper ceph bench lines \
	regenerate verify lint doc tidy fmt fix bootstrap root

help: ## this menu
	@sed -nE 's/^([a-z-]+):.*## (.*)/  make \1\t\2/p; s/^## /\n/p' $(MAKEFILE_LIST) | expand -t 18

## Try and test
demo: dev ## the whole story on this machine, told as it goes
	@if [ -t 0 ] && [ -t 1 ]; then tier=console; else tier=base; fi; \
		launcher=$$(scripts/declared.sh $$tier) && "$$launcher" "$(CARGO_TARGET_DIR)/debug/strongroom" demo

# `--examples` builds nothing. It makes cargo choose the features that the tests need, as `cargo check --all-targets` does.
dev: ## the binary for work, in target/debug/strongroom
	@scripts/bootstrap.sh --demo
	cargo build $(ALL) --bin strongroom --examples

test-build: ## compiles the tests, and runs none
	@scripts/bootstrap.sh --quick
	$(NEXTEST) --no-run

test: ## the tests that run in process, and one through the binary for each promise of the README
	@scripts/bootstrap.sh --quick
	$(DECLARED) --profile quick; $(KEEP_DURATIONS)

test-rest: ## the other tests of CI, with Chromium, ffmpeg, MinIO, Java and more; without micromamba, add WITHOUT=minio
	@scripts/bootstrap.sh --test
	scripts/declared-test.sh
	scripts/parts-test.sh
	$(NEXTEST) --no-run
	tests/package/run.sh "$(CARGO_TARGET_DIR)/debug/strongroom"
	$(NEXTEST) $(call REST,$(WANTED) and not $(SLOW)); $(KEEP_DURATIONS)

test-all: test test-rest ## both, as CI runs them

test-slow: ## the tests that CI has no time for, from .config/slow-tests.txt; the gate runs them too
	@scripts/bootstrap.sh --test
	$(NEXTEST) --filterset '$(WANTED) and $(SLOW)'

check: lint ## lints, and the tests that run in process
	@scripts/bootstrap.sh --quick
	$(DECLARED) --profile quick --status-level fail --filterset 'not binary_id(strongroom::cluster)'

gate: $(ROOT_TO_RUN) ## before a release, as root: each kind of check that has not passed on this code; PARTS="kills bare", or PARTS=--list
	@scripts/parts.sh gate $(PARTS)

soak: $(ROOT_TO_RUN) ## further seeds and other platforms, in the same way; no release waits for it
	@scripts/parts.sh soak $(PARTS)

slowest: ## the longest tests of the last `make test` and `make test-rest`; of `make only` with OF=default
	@sed -nE 's/.*<testcase name="([^"]*)".* time="([0-9.]*)".*/\2 \1/p' $(or $(DURATIONS),$(error run the tests first)) | sort -nr | head -n 40

only: ## the tests that a nextest filter names: make only TESTS='test(voters::)'
	$(if $(findstring $(OPEN),$(TESTS)),,$(error give a nextest filter, as in: make only TESTS='test(voters::)'))
	@scripts/bootstrap.sh --quick
	@rest=$$(cargo nextest list $(ALL) --message-format oneline $(call REST,$(TESTS))) && \
		set -- --filterset '($(TESTS)) and $(WANTED)' && \
		if [ -z "$$rest" ]; then $(DECLARED) "$$@"; else scripts/bootstrap.sh --test && $(NEXTEST) "$$@"; fi

crate: ## the tests of one crate: make crate NAME=engine
	$(if $(filter $(CRATES),$(NAME)),,$(error NAME is one of: $(CRATES)))
	$(MAKE) --no-print-directory only TESTS='package(=$(if $(filter strongroom xtask,$(NAME)),,strongroom-)$(NAME))'

console: ## every screen of the console in Chromium, in both languages and at 200 %; pictures in target/tmp/console
	@scripts/bootstrap.sh --test
	CONSOLE_SCREENS=zh $(NEXTEST) --profile soak console::
	CONSOLE_SCREENS=en $(NEXTEST) --profile soak console::

pictures: ## updates the manual's screenshots, in docs/pictures
	@scripts/bootstrap.sh --test
	UPDATE_PICTURES=1 $(NEXTEST) --filterset '$(ILLUSTRATED)'
	UPDATE_PICTURES=1 CONSOLE_SCREENS=en $(NEXTEST) the_showroom_has a_recording_is_uploaded_handed_out

## Long tests
whole: ## random lives of the whole product, 60 for each seed: make whole WORLDS=0..3
	@scripts/bootstrap.sh --test
	$(NEXTEST) --no-run
	python3 -B tests/whole/play.py "$(CARGO_TARGET_DIR)/debug/strongroom" --lives 60 --series --seeds $(or $(WORLDS),1..2)

long: build ## tests of clusters with the binary that we ship and production timers: make long TESTS='test(voters::)'
	@scripts/bootstrap.sh --test
	$(LONG) --filterset '$(or $(TESTS),binary_id(strongroom::cluster))' $(ARGS)

lives: bootstrap ## random lives of a cluster against the reference model: make lives LIVES=0..500
	$(SHIPPED) LIVES=$(or $(LIVES),0..10000) cargo test $(ALL) --release --test rules -- no_life_of

laws: ## random lives under the laws of keeping and reading: make laws LAWS_SEED=7 LAWS_COMMANDS=50000
	@scripts/bootstrap.sh --dev
	LAWS_COMMANDS=$(or $(LAWS_COMMANDS),1000000) cargo test --locked --package strongroom-custody --release --test laws -- --nocapture no_life

flips: ## random bits of real packages, each named by `verify` and by the page: make flips FLIPS=500 SEED=7
	FLIPS=$(or $(FLIPS),1000) SEED=$(SEED) $(MAKE) --no-print-directory long TESTS='test(any_flipped_bit)'

SEED ?= 1
faults: build ## kills and power cuts under load: make faults ROUNDS=100 SEED=7
	$(SHIPPED) cargo build $(ALL) --release --bin fault-rounds
	"$(RELEASE)/fault-rounds" "$(RELEASE)/strongroom" --seed $(SEED) --rounds $(or $(ROUNDS),20) $(ARGS)

crashes: build ## a voter or a station ends at every write and sync: make crashes SEED=7 ARGS="--from 0 --count 100"
	$(SHIPPED) cargo build $(ALL) --release --bin crash-points
	"$(RELEASE)/crash-points" "$(RELEASE)/strongroom" --seed $(SEED) $(ARGS)

disasters: build ## losses beyond the policy, restores and old disk images: make disasters DISASTERS=0..16
	@scripts/bootstrap.sh --test
	STRONGROOM_TRIAL_SPEED=3 DISASTERS=$(or $(DISASTERS),0..300) $(LONG) --no-capture losses::rounds::

upgrade: ## clusters of 0.4.0, built from the history, are upgraded under load and after a kill; UPGRADE_ITEMS=100000 for the pause
	@scripts/bootstrap.sh --test
	tests/releases/build.sh 86bacf7
	$(MAKE) --no-print-directory long TESTS='test(releases::switch::)' ARGS='--run-ignored only --no-capture'

## What we ship, and its tests
build: bootstrap ## the binary that we ship, in target/release/strongroom
	$(SHIPPED) cargo build $(ALL) --release --bin strongroom

wheel: ## the Python package, in target/wheel
	scripts/clients.sh python "$(CARGO_TARGET_DIR)/wheel"

deb: build ## a Debian package for this machine, in target/deb
	@scripts/bootstrap.sh --forms
	$(PACK) "$(CARGO_TARGET_DIR)/deb"

dist: ## the offline bundle, in target/dist: deb, rpm and tarball for x86-64 and aarch64, from glibc 2.28 on
	rm -rf "$(CARGO_TARGET_DIR)/dist"
	$(MAKE) --no-print-directory bundle FOR=x86_64
	$(MAKE) --no-print-directory bundle FOR=aarch64

bundle: build ## the part of it for one architecture: make bundle FOR=x86_64
	@scripts/bootstrap.sh --dist
	$(PACK) "$(DIST)" --bundle

portable: root bundle ## that part on glibc 2.28 without a network, by rpm and from the tarball: sudo make portable FOR=aarch64
	$(if $(FOR),,$(error name the architecture, as in: make portable FOR=x86_64))
	@scripts/bootstrap.sh --machines
	$(CROSS) $(if $(filter aarch64,$(FOR)),tests/machines/emulated.sh) tests/machines/portable.sh "$(DIST)"

mixed: root ## emulated aarch64: the codecs' bytes, the recorded log, and a cluster with x86-64 nodes; as root
	$(MAKE) --no-print-directory build FOR=x86_64
	$(MAKE) --no-print-directory build FOR=aarch64
	$(EMULATED) tests/machines/mixed.sh $(foreach it,x86_64 aarch64,"$(CARGO_TARGET_DIR)/$(it)-unknown-linux-gnu/release/strongroom")
	ROCKSDB_LIB_DIR=$$(scripts/cross.sh aarch64 scripts/rocksdb.sh source) $(EMULATED) cargo test $(SAME_BYTES)

browser: build ## console, wall and the judge's page in Chromium 80
	@scripts/bootstrap.sh --browser
	tests/machines/browser.sh "$(RELEASE)/strongroom"

java8: build ## the tests of the Java library on a real Java 8; others only compile it for that
	@scripts/bootstrap.sh --test
	JAVA_8=1 tests/clients/run.sh "$(RELEASE)/strongroom" java

ffmpegs: ## the tests of films with other versions of ffmpeg: make ffmpegs VERSIONS="4.4 7.1"
	tests/machines/ffmpegs.sh $(or $(VERSIONS),4.2 9.0)

bare: root ## both commands of the README on a minimal Debian 12; as root
	@scripts/bootstrap.sh --machines
	tests/machines/bare.sh

installed: root deb ## the package on a minimal Debian 12: demo, form, disc and clip as an unprivileged user; as root
	@scripts/bootstrap.sh --machines
	tests/machines/installed.sh "$(CARGO_TARGET_DIR)"/deb/*.deb

machines: root bundle ## the life of a cluster, from the package to a restore, on machines that are namespaces; as root
	@scripts/bootstrap.sh --machines
	tests/package/run.sh "$(RELEASE)/strongroom" "$(DIST)"
	tests/machines/founding.sh "$(DIST)"/strongroom_*_$$(dpkg --print-architecture).deb
	tests/machines/deploy.sh "$(DIST)"
	tests/machines/restore.sh "$(DIST)"

station: root deb ## an ingest station in QEMU, from the package to cleared FAT32 and exFAT cards at real USB ports; as root
	@scripts/bootstrap.sh --station
	tests/machines/station.py "$(RELEASE)/strongroom" "$(CARGO_TARGET_DIR)"/deb/*.deb

whisper: build ## a model pack with the smallest Whisper drafts a transcript through the binary
	@scripts/bootstrap.sh --whisper
	tests/machines/whisper.sh "$(RELEASE)/strongroom"

ceph: build ## the test of an archive in a bucket, against Ceph's gateway in place of MinIO
	@scripts/bootstrap.sh --ceph
	tests/machines/ceph.sh env $(LONG) archives::g1_a_bucket

bench: build ## what the path costs, stage by stage and end to end: make bench ARGS=--quick
	$(if $(ARGS),,@scripts/bootstrap.sh --bench)
	$(SHIPPED) cargo build $(ALL) --release --bin strongroom-benches
	"$(RELEASE)/strongroom-benches" $(ARGS)
	$(if $(ARGS),,benches/console.py "$(RELEASE)/strongroom")
	$(if $(ARGS),,minio=$$(scripts/tools.sh minio-server) && benches/archive.py "$(RELEASE)/strongroom" "$$minio/bin/minio")
	$(if $(ARGS),,minio=$$(scripts/tools.sh minio-server) && benches/minio.py "$(RELEASE)/strongroom" "$$minio/bin/minio")
	$(if $(ARGS),,benches/copies.py "$(RELEASE)/strongroom")
	$(if $(ARGS),,benches/readers.py "$(RELEASE)/strongroom")

lines: build ## three districts behind slow lines, beside MinIO: make lines ARGS="--only rate --mbit 6"
	@scripts/bootstrap.sh --bench
	minio=$$(scripts/tools.sh minio-server) && python3 -B benches/lines.py "$(RELEASE)/strongroom" "$$minio/bin/minio" $(ARGS)

## Tidy up
# The tests of the rules note the commands that they apply, and the replayed log gets those of new kinds.
regenerate: ## after a change to commands or rules: the golden bytes, the replayed log, and the generated pages
	@scripts/bootstrap.sh --quick
	notes=$$(mktemp -d) && trap 'rm -rf "$$notes"' EXIT && export RECORD_COMMANDS_TO="$$notes" && \
		UPDATE_GOLDEN=1 $(NEXTEST) --filterset '$(OF_RULES) and not binary(=replay)' && \
		UPDATE_GOLDEN=1 cargo test $(ALL) --test replay -- the_recorded_log_is_decided
	cargo build $(ALL) --bin strongroom --bin xtask --examples
	"$(CARGO_TARGET_DIR)/debug/xtask" api > docs/reference/api.md
	"$(CARGO_TARGET_DIR)/debug/xtask" requirements > docs/reference/rules.md
	tests/docs/commands.sh "$(CARGO_TARGET_DIR)/debug/strongroom" > docs/reference/commands.md

verify: lint doc tidy ## lints, documentation and tidiness; changes no source

# Clippy shares the macros and C libraries of the tests, which take minutes to compile.
lint: ## rustfmt, clippy, the linters of scripts and breaks of the API; a warning is an error
	@scripts/bootstrap.sh --lint
	cargo fmt --all --check
	scripts/lint.sh
	python3 -B tests/releases/breaking.py
	cc -fsyntax-only -Wall -Wextra -Werror benches/copies.c
	cargo clippy $(ALL) --all-targets -- -D warnings

doc: ## the crates' documentation, where a broken link is an error, and its examples
	@scripts/bootstrap.sh --dev
	RUSTDOCFLAGS="-D warnings" cargo doc $(ALL) --no-deps
	cargo test $(ALL) --doc

tidy: ## layers, module openings, links, leftovers, wire style
	@scripts/bootstrap.sh --dev
	cargo build $(ALL) --quiet --bin xtask --examples
	"$(CARGO_TARGET_DIR)/debug/xtask" tidy

fmt: ## formats the code
	cargo fmt --all

fix: fmt ## formats, and applies clippy's own fixes
	@scripts/bootstrap.sh --dev
	cargo clippy $(ALL) --all-targets --fix --allow-dirty --allow-staged

bootstrap: ## installs what a bare Debian lacks; quiet where nothing does
	@scripts/bootstrap.sh

root:
	@[ "$$(id -u)" = 0 ] || { echo "make $(MAKECMDGOALS) sets up whole systems, so run it as root" >&2; exit 1; }
