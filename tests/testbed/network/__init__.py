"""Machines that are network namespaces on one bridge."""
