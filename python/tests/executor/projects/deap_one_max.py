"""DEAP's genetic algorithm, with the pool's map registered in the toolbox."""

import random
from multiprocessing import Pool

import numpy as np
from deap import algorithms, base, creator, tools

creator.create("FitnessMax", base.Fitness, weights=(1.0,))
creator.create("Individual", list, fitness=creator.FitnessMax)


def ones(individual):
    return (sum(individual),)


toolbox = base.Toolbox()
toolbox.register("bit", random.randint, 0, 1)
toolbox.register("individual", tools.initRepeat, creator.Individual, toolbox.bit, 40)
toolbox.register("population", tools.initRepeat, list, toolbox.individual)
toolbox.register("evaluate", ones)
toolbox.register("mate", tools.cxTwoPoint)
toolbox.register("mutate", tools.mutFlipBit, indpb=0.05)
toolbox.register("select", tools.selTournament, tournsize=3)

if __name__ == "__main__":
    random.seed(64)
    pool = Pool(processes=2)
    toolbox.register("map", pool.map)
    best, statistics = tools.HallOfFame(1), tools.Statistics(lambda one: one.fitness.values)
    statistics.register("mean", np.mean)
    algorithms.eaSimple(toolbox.population(n=40), toolbox, 0.5, 0.2, 8, statistics, best)
    pool.close()
    print(best[0])
