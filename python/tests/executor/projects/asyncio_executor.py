"""asyncio awaits calls in an executor, and their exceptions."""

import asyncio
from concurrent.futures import ProcessPoolExecutor


def squares(count):
    if count < 0:
        raise ValueError(f"{count} is negative")
    return sum(x * x for x in range(count))


async def main():
    loop = asyncio.get_running_loop()
    with ProcessPoolExecutor(2) as executor:
        calls = [loop.run_in_executor(executor, squares, count) for count in (10, 10**5, -1)]
        print(await asyncio.gather(*calls, return_exceptions=True))


if __name__ == "__main__":
    asyncio.run(main())
