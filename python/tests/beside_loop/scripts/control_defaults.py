import control as ct
from compare import run

ct.use_matlab_defaults()
ct.set_defaults("control", default_dt=0.1)
ct.config.defaults["freqplot.number_of_samples"] = 7


def respond(pole):
    system = ct.tf([1], [1, pole])
    return system.dt, len(ct.frequency_response(system).omega)


run(respond, [0.2, 0.5])
