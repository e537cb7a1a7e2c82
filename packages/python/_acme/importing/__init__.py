"""Finds and imports the user's modules, and tells them from installed packages."""
