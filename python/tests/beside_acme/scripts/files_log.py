import os
import pathlib

from acme import ParallelMap


def double(value):
    return 2 * value


returned = {}
for name, logfile in [("default", None), ("on", True), ("off", False), ("named", "my.log")]:
    with ParallelMap(double, [1, 2], logfile=logfile, output_dir=name) as pmap:
        pmap.compute()
    returned[name] = len(list(pathlib.Path(name).glob("ACME_double_*.log")))
returned["my.log"] = os.path.getsize("my.log") > 0
