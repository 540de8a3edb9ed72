"""Processes that only gossip: ours, and serf agents."""
