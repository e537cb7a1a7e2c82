"""An initializer opens a connection in a global variable, as is usual with process pools."""

import sqlite3

connection = None
FACTOR = 2


def connect():
    global connection
    connection = sqlite3.connect(":memory:")
    connection.create_function("scaled", 1, lambda x: x * FACTOR)


def work(x):
    return connection.execute("select scaled(?)", (x,)).fetchone()


inputs = [1, 2]
options = {"initializer": connect}
# %% use
help(connect)
# %% change
FACTOR = 3
