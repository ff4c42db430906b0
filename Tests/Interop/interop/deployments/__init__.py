"""Checks that an embedded ensemble survives the faults of ordinary deployments, with real processes."""
