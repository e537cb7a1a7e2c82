from compare import run
from mpmath import mp, zeta

mp.dps = 50
mp.pretty = True
run(lambda s: str(zeta(s)), [2, 3])
