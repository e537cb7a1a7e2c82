from collections import namedtuple

import yaml
from compare import run

Dice = namedtuple("Dice", "count sides")


def represent(dumper, dice):
    return dumper.represent_scalar("!dice", f"{dice.count}d{dice.sides}")


yaml.add_representer(Dice, represent)
yaml.Dumper.ignore_aliases = lambda *_: True
run(lambda sides: yaml.dump([Dice(3, sides), *[[sides]] * 2]), [6, 20])
