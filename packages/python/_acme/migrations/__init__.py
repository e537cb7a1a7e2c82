"""Lets workers run what earlier releases have stored. No other module of theirs knows a release."""
