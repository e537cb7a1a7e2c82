"""Loads a function that ``acme_js`` has pickled, with the settings and set-up of its kernel."""
