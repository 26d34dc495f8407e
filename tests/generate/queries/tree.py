# SPDX-License-Identifier: Apache-2.0
"""SQL text as a tree that knows its simpler forms."""

import collections
import dataclasses


@dataclasses.dataclass(frozen=True, eq=False)
class Node:
    """Text and nodes in turn. A node may occur several times, and is then simplified everywhere at once."""

    parts: tuple
    kind: str = ""  # an SQL type, "query" or "from"; a node can be replaced with a descendant of its kind
    separator: str = ""
    removable: bool = False
    tag: str = ""  # the nodes of one output column share a tag, and are removed together
    exact: bool = False  # equal values are identical, unlike 1.0 and 1.00
    ordered: bool = False  # a query whose rows have one right order
    plain: "Node | None" = None  # a constant that can replace it
    identity: object = dataclasses.field(default_factory=object)  # shared with its rewritten copies

    def __str__(self):
        return self.separator.join(map(str, self.parts))

    def but(self, **changes):
        return dataclasses.replace(self, **changes)

    def descendants(self):
        """Each node below this one once, the nearest first."""
        seen, queue = set(), collections.deque([self])
        while queue:
            for part in queue.popleft().parts:
                if isinstance(part, Node) and part not in seen:
                    seen.add(part)
                    queue.append(part)
                    yield part

    def rewritten(self, rewrite, done=None):
        """A copy with rewrite(node) in place of each node; None removes it."""
        done = {} if done is None else done
        if self not in done:
            new = rewrite(self)
            if new is self:
                parts = [part.rewritten(rewrite, done) if isinstance(part, Node) else part for part in self.parts]
                new = self.but(parts=tuple(part for part in parts if part is not None))
            done[self] = new
        return done[self]

    def simpler(self, tried):
        """Shorter trees, those that drop the most first. Many are not valid SQL. No change in `tried` is repeated."""
        changes = []
        for node in self.descendants():
            size = len(str(node))
            if node.removable:
                changes.append((size, node, None))
            others = [other for other in node.descendants() if other.kind == node.kind][:4] if node.kind else []
            changes += [(size - len(str(other)), node, other) for other in [node.plain, *others] if other]
        for gain, old, new in sorted(changes, key=lambda change: -change[0]):
            change = (old.identity, str(new))
            if gain > 0 and change not in tried:
                tried.add(change)
                yield self.rewritten(replacing(old, new))


def replacing(old, new):
    def rewrite(node):
        return new if node is old or (new is None and old.tag and node.tag == old.tag) else node
    return rewrite


def sql(template, *arguments, **fields):
    """The template with an argument in place of each `§`."""
    pieces = template.split("§")
    parts = [pieces[0]]
    for argument, piece in zip(arguments, pieces[1:], strict=True):
        parts += [argument, piece]
    return Node(tuple(parts), **fields)


def optional(template, *arguments, **fields):
    return sql(template, *arguments, removable=True, **fields)


def listed(items, separator=", "):
    return Node(tuple(items), separator=separator)


def some(items, separator=", "):
    """A list whose items can be removed."""
    return listed([optional("§", item) for item in items], separator)
