"""Machines with a real systemd and the installed package."""
