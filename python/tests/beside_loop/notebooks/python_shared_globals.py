"""An argument and the function write to the same variables, and no call sees another's writes."""

steps = 0
history = []


class Walker:
    created = 0

    def __init__(self):
        Walker.created += 1


def step():
    global steps
    steps += 1
    history.append(Walker().created)


def leap():
    step()
    step()


def work(move):
    move()
    return steps, history, Walker.created


inputs = [step, leap, lambda: None]
# %% use
print(history, vars(Walker))
# %% change
step()
