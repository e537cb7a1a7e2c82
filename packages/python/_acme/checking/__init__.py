"""Examines the user's source files before a map starts."""
