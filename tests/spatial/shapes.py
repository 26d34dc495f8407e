# SPDX-License-Identifier: Apache-2.0
"""Random geometries as WKT, for the tests of the extension postgis."""

import math
import random

KINDS = ("POINT", "LINESTRING", "POLYGON", "MULTIPOINT", "MULTILINESTRING", "MULTIPOLYGON", "GEOMETRYCOLLECTION")


class Shapes:
    """Valid shapes within `size` of a centre. With `step`, ordinates are its multiples, so that shapes often touch."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.centre, self.size, self.step, self.extra = (0, 0), 1, 0, 0

    def near(self, centre, size, step=0, extra=0):
        """`extra` is the number of ordinates after x and y."""
        self.centre, self.size, self.step, self.extra = centre, size, step, extra
        return self

    def number(self, value):
        return repr(round(value / self.step) * self.step if self.step else value)

    def coord(self, x, y):
        """The arguments are shares of the size."""
        place = [self.centre[0] + x * self.size, self.centre[1] + y * self.size]
        return " ".join(map(self.number, place + [x * 7, y * 5][:self.extra]))

    def ring(self, x, radius):
        """A star around its centre, so it does not cross itself."""
        count = self.random.randrange(4, 9)
        turn, start = self.random.choice((1, -1)) * 2 * math.pi / count, self.random.random()
        reaches = [radius * self.random.uniform(0.7, 1) for _ in range(count)]
        coords = [self.coord(x + r * math.cos(start + i * turn), r * math.sin(start + i * turn))
                  for i, r in enumerate(reaches)]
        return f"({','.join(coords + coords[:1])})"

    def body(self, kind, x=0.0, radius=1.0):
        if kind == "POLYGON":
            holes = [self.ring(x, radius * 0.3)] if self.random.random() < 0.4 and radius > 0.5 else []
            return f"({','.join([self.ring(x, radius), *holes])})"
        if kind == "GEOMETRYCOLLECTION":
            return f"({','.join(self.wkt(KINDS[:5]) for _ in range(2))})"
        if kind.startswith("MULTI"):
            return f"({','.join(self.body(kind[5:], side, 0.4) for side in (-0.55, 0.55))})"
        count = 1 if kind == "POINT" else self.random.randrange(2, 5)
        return f"({','.join(self.coord(self.random.uniform(-1, 1), self.random.uniform(-1, 1)) for _ in range(count))})"

    def wkt(self, kinds=KINDS, empty=0.0):
        kind = self.random.choice(kinds)
        return f"{kind} EMPTY" if self.random.random() < empty else kind + self.body(kind)
