"""A validating descriptor, a property, and class and static methods."""


class AtLeast:
    def __init__(self, minimum):
        self.minimum = minimum

    def __set_name__(self, owner, name):
        self.name = f"_{name}"

    def __get__(self, instance, owner):
        return self if instance is None else getattr(instance, self.name)

    def __set__(self, instance, value):
        setattr(instance, self.name, max(value, self.minimum))


class Plate:
    side = AtLeast(1)

    @classmethod
    def of(cls, side):
        plate = cls()
        plate.side = side
        return plate

    @staticmethod
    def unit():
        return "cm2"

    @property
    def area(self):
        return self.side**2


def work(plate):
    plate.side -= 3
    return plate.area, plate.unit(), Plate.of(0)


inputs = [Plate.of(2), Plate.of(8)]
# %% use
print(inputs[0].area)
# %% change
Plate.side.minimum = 2
