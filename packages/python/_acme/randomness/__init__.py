"""Gives each call its own random numbers, and notices calls that share them."""
