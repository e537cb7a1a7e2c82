import duckdb
from compare import run

duckdb.sql("CREATE TABLE trials AS SELECT range AS trial FROM range(10)")
run(lambda low: duckdb.sql(f"SELECT count(*) FROM trials WHERE trial > {low}").fetchall(), [2, 5])
