# SPDX-License-Identifier: Apache-2.0
"""Small ONNX models, written as protobuf by hand so that the tests need only the runtime's library."""

import importlib.util
import struct
import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.dont_write_bytecode = True
sys.path += [str(TESTS / folder) for folder in ("access", "backup", "server", "cluster", "shard")]

FLOAT, UINT8, INT64, STRING, BOOL, FLOAT16, DOUBLE = 1, 2, 7, 8, 9, 10, 11


def runtime_flag():
    """Names the library in the onnxruntime wheel."""
    folder = Path(importlib.util.find_spec("onnxruntime").origin).parent / "capi"
    return f"--onnxruntime={next(folder.glob('libonnxruntime.so*'))}"


def varint(value):
    value &= (1 << 64) - 1
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)


def field(number, *values):
    encoded = b""
    for value in values:
        if isinstance(value, int):
            encoded += varint(number << 3) + varint(value)
        else:
            data = value.encode() if isinstance(value, str) else value
            encoded += varint(number << 3 | 2) + varint(len(data)) + data
    return encoded


def port(name, element, *shape):
    """None in the shape is any length."""
    dimensions = field(1, *(field(2, f"{name}{at}") if n is None else field(1, n) for at, n in enumerate(shape)))
    return field(1, name) + field(2, field(1, field(1, element) + field(2, dimensions)))


def tensor(name, element, shape, values):
    data = values if isinstance(values, bytes) else struct.pack(f"<{len(values)}{'f' if element == FLOAT else 'q'}", *values)
    return field(1, *shape) + field(2, element) + field(8, name) + field(9, data)


def attribute(name, kind, content):
    return field(5, field(1, name) + field(20, kind) + content)


def node(operator, inputs, outputs, attributes=b"", domain=""):
    return field(1, *inputs.split(",")) + field(2, *outputs.split(",")) + field(4, operator) + attributes + field(7, domain)


def graph(nodes, inputs, outputs, constants=()):
    return field(1, *nodes) + field(2, "g") + field(5, *constants) + field(11, *inputs) + field(12, *outputs)


def model(*parts):
    return field(1, 8) + field(8, field(1, "") + field(2, 17)) + field(7, graph(*parts))


def linear(*weights, batch=None):
    """The dot product of a row with the weights."""
    return model([node("MatMul", "x,w", "y")], [port("x", FLOAT, batch, len(weights))], [port("y", FLOAT, batch, 1)],
                 [tensor("w", FLOAT, [len(weights), 1], weights)])


def unary(operator, element, *shape):
    return model([node(operator, "x", "y")], [port("x", element, *shape)], [port("y", element, *shape)])


def literal(content):
    return f"'\\x{content.hex()}'"


def create(name, content):
    return f"SELECT dbaspot.create_model('{name}', {literal(content)})"
