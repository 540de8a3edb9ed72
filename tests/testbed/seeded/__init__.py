"""Scenarios in which a seed draws the topology, the workload and the faults; tests/network/seeded_test.py runs them."""
