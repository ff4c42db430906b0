"""Checks that follow docs/Recovery.md with real processes."""
