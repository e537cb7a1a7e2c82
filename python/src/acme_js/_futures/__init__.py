"""Runs calls that are submitted one by one, for ``Executor`` and for joblib."""
