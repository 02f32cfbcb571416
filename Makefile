.PHONY: cloud demo test test-lab heavy-labs light-labs test-long check images manual nova nova-2025.1 nova-2026.1 pure impure unit setup down

# examples/lab.yaml is a whole OpenStack core: make demo FILE=examples/lab.yaml
FILE = examples/database.yaml

# The reference cloud in containers, with a first server and the power cut of a controller. Root.
cloud:
	@$(MAKE) --no-print-directory demo FILE=examples/cloud-ceph.yaml

# A database that survives a power cut, on three real nodes on this machine. Root.
demo:
	@began=$$(date +%s); ./scripts/setup && .venv/bin/quorate demo --file $(FILE) --began $$began

# What CI runs: checks, unit tests, and the core tests on real nodes (they need root, and say so where there is none).
test:
	@began=$$(date +%s); ./scripts/setup --dev && .venv/bin/python -m tests.run $$began

test-lab: heavy-labs light-labs

# These labs have only a database, or Identity too, in containers.
LIGHT = $(patsubst %,tests/lab/test_%.py,hosts day_two containers saved_lab small_site)
light-labs: setup
	.venv/bin/pytest -v $(LIGHT)

heavy-labs: setup
	.venv/bin/pytest -v tests/lab $(LIGHT:%=--ignore=%)

# These tests mostly calculate, and tolerate a busy machine, so they run beside the light labs.
PURE = $(addprefix tests/unit/,bench cli cluster converge credentials design discovery environments live proof reconcile)
pure: setup
	.venv/bin/pytest -n 2 $(PURE)

impure: setup
	.venv/bin/pytest -n 4 tests/unit $(PURE:%=--ignore=%)

# Quorate's patches with the real Nova. Each release needs its own virtual environment. 2026.1 gets only the main tests
# of the safety rules, unless ALL is set. For all faults and more seeds: make nova ALL=1 EVERY=1 SEEDS=200
WHOLE = discover -s tests/nova -t .
SAFETY = $(addprefix tests.nova.test_,evacuations failed_queries snapshots)
nova: nova-2025.1 nova-2026.1
nova-2025.1: NOVA_TESTS = $(WHOLE)
nova-2026.1: NOVA_TESTS = $(if $(ALL),$(WHOLE),$(SAFETY))
nova-2025.1 nova-2026.1: nova-%: setup build/nova-%/installed
	PYTHONPATH=src build/$@/bin/python -W ignore -m unittest $(NOVA_TESTS)

build/nova-%/installed: tests/nova/requirements-%.txt
	python3 -m venv --clear $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check --no-compile --no-deps --use-pep517 --require-hashes -r $<
	touch $@

images: setup
	.venv/bin/python -m tests.lab.images

check: manual
	.venv/bin/ruff check
	.venv/bin/ruff format --check
	.venv/bin/mypy
	.venv/bin/lint-imports

# The manual as HTML, in build/manual. A broken link fails it.
manual: setup
	.venv/bin/mkdocs build

# The other tests, those longest without a pass first. Root. For a part: make test-long MINUTES=60 ONLY=evacuation
MINUTES = inf
test-long: setup
	.venv/bin/python -m tests.long --minutes '$(MINUTES)' --only '$(ONLY)'

# About six minutes on 2 cores, no root. One folder, file or test: make unit T=tests/unit/cluster
# Many tests wait for something, so more of them run at once than there are processors.
T = tests/unit
unit: setup
	.venv/bin/pytest -n 4 $(T)

setup:
	@./scripts/setup --dev

down:
	.venv/bin/quorate lab down --file $(FILE)
