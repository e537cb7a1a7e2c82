"""Repeats a map's calls in this process, or writes them as source for a cell."""
