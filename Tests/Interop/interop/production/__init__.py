"""Checks that follow docs/operations/Production.md with real processes."""
