"""Calls save figures in the notebook's style, which does not count as code."""

import matplotlib.pyplot as plt

plt.style.use("ggplot")
plt.rcParams.update({"lines.linewidth": 4, "figure.figsize": (2, 1)})
heights = [1, 3, 2]


def work(name):
    figure, axes = plt.subplots()
    (line,) = axes.plot(heights)
    figure.savefig(f"{name}.png")
    plt.close(figure)
    return line.get_color(), line.get_linewidth(), figure.get_size_inches(), axes.get_ylim()


inputs = ["left", "right"]
# %% use
work("preview")
plt.rcParams["font.size"] = 7
# %% change
heights.append(9)
