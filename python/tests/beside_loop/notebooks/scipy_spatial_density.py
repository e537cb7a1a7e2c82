"""A tree, a triangulation, a rotation and a density estimate of one point cloud."""

import numpy as np
from scipy import spatial, stats

points = np.random.default_rng(0).normal(size=(40, 3))
tree = spatial.KDTree(points)
mesh = spatial.Delaunay(points)
density = stats.gaussian_kde(points.T)
turn = spatial.transform.Rotation.from_euler("z", 30, degrees=True)


def work(x):
    point = turn.apply([[x, 0, 0]])
    return tree.query(point), mesh.find_simplex(point), density(point.T)


inputs = [0.1, 0.6]
# %% use
print(work(0), mesh.convex_hull)
# %% change
density.set_bandwidth(0.2)
