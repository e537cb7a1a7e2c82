import sympy as sp
from compare import run

sp.init_printing(use_unicode=True)
x = sp.symbols("x", positive=True)
with sp.evaluate(False):
    run(lambda n: str(x + x + n), [1, 2])
