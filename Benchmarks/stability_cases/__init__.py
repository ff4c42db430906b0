"""The cases of `Benchmarks/stability`, and what they share. Servers and the raw client are those of `Tests/Interop`."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "Tests", "Interop"))
