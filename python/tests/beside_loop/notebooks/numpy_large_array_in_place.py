"""Calls modify a large array that is both an argument and a variable."""

import numpy as np

image = np.asfortranarray(np.arange(250_000.0).reshape(500, 500))


def work(row, pixels):
    pixels[row] = 0
    return image.sum(), pixels is image, type(pixels).__name__, pixels.flags.f_contiguous


inputs = range(3)
arguments = {"pixels": image}
# %% use
print(image, image.T.mean())
# %% change
image[251, 307] += 1
