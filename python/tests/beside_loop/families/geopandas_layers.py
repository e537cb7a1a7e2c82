"""GeoPandas' subclasses of pandas' objects, whose coordinate system is corrected."""

import geopandas
import shapely


def build_all(crs):
    shapes = [shapely.box(10, 50, 11, 51), shapely.Point(12, 48).buffer(0.5)]
    frame = geopandas.GeoDataFrame({"crop": ["rye", "oat"]}, geometry=shapes, crs=crs)
    return {
        "GeoDataFrame": frame.copy(),
        "GeoSeries": frame.geometry.copy(),
        "GeometryArray": frame.geometry.array.copy(),
        "plain frame": frame.copy().pipe(geopandas.geodataframe.pd.DataFrame),
        "two geometries": frame.assign(outline=frame.envelope).set_geometry("outline"),
    }


def evaluate(one):
    shapes = one["geometry"].array if hasattr(one, "columns") else one
    return [round(area) for area in shapes.to_crs(6933).area]


objects = build_all(3857)
# %% use
for one in objects.values():
    evaluate(one)
    print(one, getattr(one, "sindex", None), getattr(one, "total_bounds", None))
# %% change
objects = build_all(4326)
