import io

from compare import run
from PIL import Image, ImageFile

ImageFile.LOAD_TRUNCATED_IMAGES = True
Image.MAX_IMAGE_PIXELS = None


def brightness(size):
    file = io.BytesIO()
    Image.linear_gradient("L").resize((size, size)).save(file, "JPEG")
    try:
        return sum(Image.open(io.BytesIO(file.getvalue()[:-40])).tobytes())
    except OSError:
        return "unreadable"


run(brightness, [64, 128])
