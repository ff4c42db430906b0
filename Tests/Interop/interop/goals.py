"""The figures of a check that measures."""

from .harness import expect


class Goals:
    """Prints each figure with its goal. The check goes on after a miss, and fails at the end of the `with` block."""

    def __init__(self):
        self.missed = []

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        expect(kind or not self.missed, "\n".join(self.missed))

    def report(self, is_met, text, explanation=""):
        print(f"  {text}", flush=True)
        if not is_met:
            self.missed.append(f"missed: {text}\n{explanation}".rstrip())

    def at_most(self, name, value, limit, unit):
        self.report(value <= limit, f"{name}: {value:,.2f} {unit} (goal: at most {limit:,g})")

    def at_least(self, name, value, limit, unit):
        self.report(value >= limit, f"{name}: {value:,.2f} {unit} (goal: at least {limit:,g})")
