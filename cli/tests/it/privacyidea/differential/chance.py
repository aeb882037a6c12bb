"""Seeded choices."""

import random


class Chance(random.Random):
    def percent(self, share):
        return self.random() * 100 < share

    def weighted(self, weights):
        return self.choices(list(weights), list(weights.values()))[0]

    def some(self, items, most):
        return self.sample(list(items), self.randint(1, min(most, len(items))))
