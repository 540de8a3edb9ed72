"""Nodes on this machine's loopback addresses, and services for them."""
