import astropy.units as u
from astropy.coordinates import Distance
from astropy.cosmology import default_cosmology
from compare import run

default_cosmology.set("WMAP9")
u.add_enabled_equivalencies(u.spectral())
run(lambda z: (float(Distance(z=z).value), float((z * u.nm).to(u.THz).value)), [0.5, 1.0])
