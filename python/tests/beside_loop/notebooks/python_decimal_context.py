"""The precision and rounding of decimal numbers are set once, at the top."""

import decimal

decimal.getcontext().prec = 5
decimal.getcontext().rounding = decimal.ROUND_DOWN


def work(parts):
    return decimal.Decimal(200) / parts


inputs = [3, 7]
# %% use
work(3)  # This sets the context's flags.
# %% change
decimal.getcontext().prec = 8
