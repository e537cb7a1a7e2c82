"""Arrays, keys and transformed functions of JAX."""

import functools

import jax
import jax.numpy as jnp


def build_all(scale):
    def loss(w, power=2):
        return (scale * w) ** power

    @jax.custom_jvp
    def soft(w):
        return scale * jnp.tanh(w)

    soft.defjvp(lambda primals, tangents: (soft(*primals), tangents[0]))
    mapped = jax.vmap(jax.jit(loss))
    return {
        "array": scale * jnp.arange(3.0),
        "key": jax.random.key(scale),
        "jit": jax.jit(loss),
        "static": functools.partial(jax.jit(loss, static_argnames="power"), power=3),
        "grad": jax.jit(jax.grad(loss)),
        "vmap": lambda w: mapped(jnp.full(2, w)),
        "checkpoint": jax.checkpoint(loss),
        "custom_jvp": soft,
        "Partial": jax.tree_util.Partial(jnp.multiply, scale),
    }


def evaluate(one):
    if callable(one):
        return one(1.5).tolist()
    return (one if one.shape else jax.random.normal(one)).tolist()


objects = build_all(1)
# %% use
for one in objects.values():
    evaluate(one)
    repr(one)
# %% change
objects = build_all(2)
