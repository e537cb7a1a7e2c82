"""The Python that acme runs on workers, and shares with the front ``acme_js``.

The package is not installed on workers: ``acme-python.py`` makes it importable there. For the
front, ``python/src/_acme`` links to it.

- The subpackages hold one topic each. Their ``__init__`` imports nothing, so that a process loads
  only what its role needs.
- ``joblib_call``, ``module_state`` and the modules of ``sharing`` must keep their names. Stored
  runs refer to them in pickles, and the name of the first is part of fingerprints. No other module
  may be named in stored data.
- The other modules at the top serve Dask, or convert functions and results for any worker.
- ``python-programs.ts`` lists the files that are sent to Dask's workers as text. These must not
  import from this package.
"""
