"""How soon a lock or a leadership passes on after a signal or an outage."""
