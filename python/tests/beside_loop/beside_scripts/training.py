import gin


@gin.configurable
def train(x, rate=1, depth=1):
    return x * rate * depth
