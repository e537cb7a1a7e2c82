"""JAX computes in 64 bits, and draws with another generator, because a cell says so."""

import jax
import jax.numpy as jnp

jax.config.update("jax_enable_x64", True)
jax.config.update("jax_default_prng_impl", "rbg")
jax.config.update("jax_numpy_dtype_promotion", "strict")
base = jnp.ones(2)


@jax.jit
def slope(step):
    return ((base + step) - base) / step


def work(step):
    return slope(step).tolist(), float(jax.random.uniform(jax.random.key(0)))


inputs = [1e-9, 1e-12]
# %% use
print(work(1e-3))
# %% change
jax.config.update("jax_default_prng_impl", "threefry2x32")
