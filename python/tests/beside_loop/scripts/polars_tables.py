import polars as pl
from compare import run

pl.Config.set_tbl_rows(20)
pl.Config.set_float_precision(3)


@pl.api.register_expr_namespace("greetings")
class Greetings:
    def __init__(self, expr):
        self._expr = expr

    def hello(self):
        return pl.lit("Hello ") + self._expr


def greet(name):
    return pl.DataFrame({"name": [name]}).select(pl.col("name").greetings.hello()).item()


run(greet, ["world", "moon"])
