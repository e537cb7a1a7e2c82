"""A metaclass that keeps one instance of each class."""


class Single(type):
    instances = {}

    def __call__(cls):
        if cls not in Single.instances:
            Single.instances[cls] = super().__call__()
        return Single.instances[cls]


class Settings(metaclass=Single):
    rate = 100


Settings().rate = 250


def work(seconds, settings):
    return seconds * Settings().rate, settings is Settings()


inputs = [1, 2]
arguments = {"settings": Settings()}
# %% use
work(1, Settings())
# %% change
Settings().rate = 500
