"""A frozen class with a converter, a validator and a cached hash."""

import attrs


@attrs.frozen(cache_hash=True)
class Sample:
    name: str
    mass: float = attrs.field(converter=float, validator=attrs.validators.gt(0))
    tags: tuple = attrs.Factory(tuple)


blank = Sample("blank", "0.5")


def work(sample):
    net = attrs.evolve(sample, mass=sample.mass - blank.mass)
    return net, attrs.asdict(net), sample in {Sample("soil", 2)}


inputs = [Sample("soil", 2), Sample("sand", 3)]
# %% use
print(hash(blank), work(inputs[0]))
# %% change
blank = attrs.evolve(blank, mass=0.25)
