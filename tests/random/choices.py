# SPDX-License-Identifier: Apache-2.0
"""The source of a generator's random decisions."""

import random


class Choices:
    """The same seed gives the same answers."""

    def __init__(self, seed):
        self.random = random.Random(seed)

    def below(self, count):
        """A number from 0 to count - 1."""
        return self.random.randrange(count)

    def pick(self, items):
        return items[self.below(len(items))]

    def chance(self, percent):
        return self.below(100) >= 100 - percent
