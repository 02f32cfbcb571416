.PHONY: cloud demo test test-long check images manual pure unit setup down

# examples/lab.yaml is a whole OpenStack core: make demo FILE=examples/lab.yaml
FILE = examples/database.yaml

# The reference cloud in containers, with a first server and the power cut of a controller. Root.
cloud:
	@$(MAKE) --no-print-directory demo FILE=examples/cloud-ceph.yaml

# A database that survives a power cut, on three real nodes on this machine. Root.
demo:
	@began=$$(date +%s); ./scripts/setup && .venv/bin/quorate demo --file $(FILE) --began $$began

# All checks and all tests, those on real nodes included (they need root, and say so where there is none).
test: setup
	@$(MAKE) --no-print-directory --jobs=2 images check pure
	.venv/bin/pytest -n 4 tests/unit $(PURE:%=--ignore=%)
	.venv/bin/pytest tests/lab

# These tests mostly calculate, and tolerate a busy machine, so they run while the images are built.
PURE = $(addprefix tests/unit/,cluster proof reconcile)
pure: setup
	.venv/bin/pytest -n 2 $(PURE)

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

# What is too long for CI: the stock client through every failure, drills without a lab, more drills, passwords. Root, several hours.
test-long: setup
	.venv/bin/pytest -m long

# About ten minutes on 2 cores, no root. One folder, file or test: make unit T=tests/unit/cluster
# Many tests wait for something, so more of them run at once than there are processors.
T = tests/unit
unit: setup
	.venv/bin/pytest -n 4 $(T)

setup:
	@./scripts/setup --dev

down:
	.venv/bin/quorate lab down --file $(FILE)
