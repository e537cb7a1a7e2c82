import calendar
import csv
import sys
from decimal import Decimal, getcontext

import numpy as np
from compare import run

calendar.setfirstweekday(calendar.SUNDAY)
csv.register_dialect("colons", delimiter=":")
sys.setrecursionlimit(5000)
getcontext().prec = 6
np.set_printoptions(precision=2)


def depth(n):
    return n and 1 + depth(n - 1)


def describe(month):
    row = next(csv.reader([f"{month}:a"], "colons"))
    texts = str(Decimal(month) / 7), str(np.array([month / 7]))
    return calendar.monthcalendar(2024, month)[0], row, texts, depth(2000)


run(describe, [1, 2])
