import gin
from compare import run


@gin.configurable
def train(x, rate=1):
    return x * rate


def main(rate):
    gin.parse_config([f"train.rate = {rate}", "large/train.rate = 100"])
    with gin.config_scope("large"):
        run(lambda x: train(x), [1, 2])


if __name__ == "__main__":
    main(5)
