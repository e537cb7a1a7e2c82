"""An event function is configured through its attributes."""

from scipy.integrate import solve_ivp


def cooling(t, temperature, rate):
    return -rate * (temperature - 20)


def drinkable(t, temperature, rate):
    return temperature[0] - 55


drinkable.terminal = True
reference = solve_ivp(cooling, (0, 30), [90], args=(0.1,), dense_output=True)


def work(rate):
    solution = solve_ivp(cooling, (0, 30), [90], args=(rate,), events=drinkable)
    return solution.t, solution.y - reference.sol(solution.t)


inputs = [0.05, 0.2]
# %% use
print(reference, work(0.1))
# %% change
drinkable.terminal = False
