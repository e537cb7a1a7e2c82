import lab_settings
from compare import run

run(lambda x: x * lab_settings.settings.filter.order, [1, 2])
