"""Checks that follow docs/operations/Recovery.md with real processes."""
