"""A function that is passed as an argument is the one that the notebook's variables refer to."""


def mse(errors):
    return sum(e * e for e in errors) / len(errors)


def mae(errors):
    return sum(map(abs, errors)) / len(errors)


labels = {mse: "root mean square", mae: "mean absolute"}
errors = [3.0, -3.0]


# %%
def work(metric):
    score = metric(errors)
    return labels[metric], score**0.5 if metric is mse else score


inputs = [mse, mae]
# %% use
work(mse)
# %% change
errors[0] = 4.0
