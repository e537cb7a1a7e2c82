"""Runs the calls of a pool that stores nothing. ``acme_js._live`` is the program's side."""
