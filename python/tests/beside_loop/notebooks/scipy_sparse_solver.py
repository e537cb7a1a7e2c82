"""A sparse system is solved with a preconditioner from the notebook."""

import numpy as np
from scipy import sparse
from scipy.sparse.linalg import LinearOperator, cg

matrix = sparse.diags_array([-1.0, 3.0, -1.0], offsets=[-1, 0, 1], shape=(8, 8)).tocsr()
jacobi = LinearOperator(matrix.shape, matvec=lambda x: x / matrix.diagonal())


def work(source):
    return cg(matrix, np.eye(8)[source], M=jacobi)


inputs = [0, 4]
# %% use
print(work(1), matrix.max(), matrix.has_canonical_format)
# %% change
matrix[2, 2] = 5
