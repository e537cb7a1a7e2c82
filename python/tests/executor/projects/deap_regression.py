"""DEAP's symbolic regression, whose fitness function uses the toolbox that holds the pool."""

import operator
import random
from functools import partial
from multiprocessing import Pool

from deap import algorithms, base, creator, gp, tools

primitives = gp.PrimitiveSet("main", 1)
for operation in (operator.add, operator.sub, operator.mul):
    primitives.addPrimitive(operation, 2)
primitives.addEphemeralConstant("small", partial(random.randint, -1, 1))
creator.create("FitnessMin", base.Fitness, weights=(-1.0,))
creator.create("Individual", gp.PrimitiveTree, fitness=creator.FitnessMin)

toolbox = base.Toolbox()
toolbox.register("tree", gp.genHalfAndHalf, pset=primitives, min_=1, max_=2)
toolbox.register("individual", tools.initIterate, creator.Individual, toolbox.tree)
toolbox.register("population", tools.initRepeat, list, toolbox.individual)
toolbox.register("compile", gp.compile, pset=primitives)


def error_of(individual, points):
    formula = toolbox.compile(expr=individual)
    return (sum((formula(x) - x**3 - x) ** 2 for x in points),)


toolbox.register("evaluate", error_of, points=[x / 10 for x in range(-10, 10)])
toolbox.register("select", tools.selTournament, tournsize=3)
toolbox.register("mate", gp.cxOnePoint)
toolbox.register("mutate", gp.mutUniform, expr=toolbox.tree, pset=primitives)

if __name__ == "__main__":
    random.seed(318)
    best = tools.HallOfFame(1)
    with Pool(2) as pool:
        toolbox.register("map", pool.map)
        algorithms.eaSimple(toolbox.population(n=30), toolbox, 0.5, 0.1, 6, halloffame=best)
    print(best[0], best[0].fitness)
