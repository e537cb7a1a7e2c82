"""Describes a map to ``acme serve``, and writes its function and arguments for the workers."""
