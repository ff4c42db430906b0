"""The cases of `Benchmarks/embedded`, and the service, network and checks that they share."""
