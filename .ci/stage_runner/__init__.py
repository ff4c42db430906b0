"""Runs named stages, remembers which have passed, and reports the results. `.ci/stages.py` defines the stages."""
