"""Lets runs of earlier releases keep their results. ``_migration.py`` is the place to start.

Workers do not have ``acme_js``, so they read old archives by themselves. Each such branch names its
release, in ``archive.py``, ``joblib_call.py``, ``modules.py`` and ``streams.py`` of ``_acme``.
"""
