"""The programs that acme runs in Python. Processes import this folder as the package ``_acme``."""
