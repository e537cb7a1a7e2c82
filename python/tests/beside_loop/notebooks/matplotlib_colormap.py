"""A colormap, which builds its lookup table on first use, and a norm."""

from matplotlib.colors import LinearSegmentedColormap, Normalize

colormap = LinearSegmentedColormap.from_list("depth", ["white", "navy"])
norm = Normalize(0, 10)


def work(depth):
    return colormap(norm(depth))


inputs = [2, 8]
# %% use
work(5)
# %% change
norm.vmax = 20
