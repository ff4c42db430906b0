"""The recipes under the loads of `recipe-load`. With `--prove`, all but the soak use Apache's server."""
