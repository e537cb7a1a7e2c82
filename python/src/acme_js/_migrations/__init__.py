"""Lets runs of earlier releases keep their results. ``_migration.py`` is the place to start.

Workers do not have ``acme_js``, so they read old archives through ``_acme.migrations``.
"""
