"""Finds what calls need of the user's program: its modules, their state, and its set-up."""
