import pint
from compare import run

ureg = pint.get_application_registry()
ureg.define("dog_year = 52 * day = dy")
run(lambda years: (years * ureg.year).to("dog_year").magnitude, [1, 10])
