"""The connections to ``acme serve``, which runs the maps."""
