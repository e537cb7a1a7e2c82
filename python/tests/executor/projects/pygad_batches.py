"""PyGAD evaluates each batch of solutions in a pool."""

from multiprocessing import Pool

import numpy as np
import pygad

inputs = np.array([4, -2, 3.5, 5])


def fitness(solution):
    return 1 / (abs(solution @ inputs - 44) + 1e-6)


def fitness_of_batch(search, solutions, indices):
    return pool.map(fitness, solutions)


if __name__ == "__main__":
    with Pool(2) as pool:
        search = pygad.GA(
            num_generations=10,
            num_parents_mating=4,
            sol_per_pop=10,
            num_genes=4,
            fitness_func=fitness_of_batch,
            fitness_batch_size=10,
            random_seed=2,
        )
        search.run()
        print(search.best_solution()[0].tolist())
