"""The index of what the user's modules and cells define and use. Start at ``index.py``."""
