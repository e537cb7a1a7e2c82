"""A "live pool": an ``Executor`` or joblib block that stores nothing. Start at ``_pool.py``.

- ``_program_copy.py`` examines the program, and ``_watch.py`` tells when that must be done again.
- ``_encoding.py`` pickles arguments.
- ``_dispatch.py`` decides which process gets which calls, and ``_dispatcher.py`` carries that out.

``docs/internals/local-maps.md`` explains the design. ``_acme.pooling`` is the other side.
"""
