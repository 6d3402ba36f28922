"""Programs written against the previous release keep working: its names remain, and its parameters keep their names, order and defaults.

To record a release: PYTHONPATH=its/client/python/src python test_api.py > released_api.json
"""

import dataclasses
import inspect
import json
import re
from pathlib import Path

import pytest

import redfence
import redfence.asyncio
import redfence.fence


def parameters(function):
    return [f"{p.kind.name} {p.replace(annotation=p.empty)}" for p in inspect.signature(function).parameters.values()]


def members(kind):
    for base in kind.__mro__[1:]:
        if base.__name__ in redfence.__all__ or base is Exception:
            yield f"is {base.__name__}", []
    for field in dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ():
        yield field.name, []
    for name, member in inspect.getmembers(kind):
        if isinstance(member, property):
            yield name, []
        elif inspect.isfunction(member):
            yield name + " async" * inspect.iscoroutinefunction(member), parameters(member)
    if not dataclasses.is_dataclass(kind) and inspect.isfunction(kind.__init__):
        yield from ((name, []) for name in re.findall(r"self\.(\w+) =", inspect.getsource(kind.__init__)))


def describe():
    """Return the parameters of each public name."""
    api = {}
    for module in redfence, redfence.asyncio, redfence.fence:
        own = [name for name, value in vars(module).items() if getattr(value, "__module__", "") == module.__name__ and name[0] != "_"]
        for name in getattr(module, "__all__", own):
            value, path = getattr(module, name), f"{module.__name__}.{name}"
            api[path] = parameters(value) if inspect.isfunction(value) else []
            for member, signature in members(value) if inspect.isclass(value) else ():
                if re.match("[^_]|__(init|a?enter|a?exit|call|hash)__", member):
                    api[f"{path}.{member}"] = signature
    return api


def breaks(old, new):
    def compatible(before, after):
        positional = [p for p in before if not p.startswith(("KEYWORD_ONLY", "VAR_KEYWORD"))]
        return after[: len(positional)] == positional and {*before} <= {*after} and all(re.search("[=*]", p) for p in {*after} - {*before})

    return [name for name in old if name not in new or not compatible(old[name], new[name])]


def test_previous_release():
    released = json.loads(Path(__file__).with_name("released_api.json").read_text())
    assert breaks(released, describe()) == []


@pytest.mark.parametrize("new", [None, lambda a: 0, lambda a, c=1: 0, lambda a, b=2: 0, lambda a, c=0, b=1: 0, lambda a, b=1, *, c: 0])
def test_a_break_is_found(new):
    assert breaks({"f": parameters(lambda a, b=1: 0)}, {"f": parameters(new)} if new else {}) == ["f"]


if __name__ == "__main__":
    print("{\n" + ",\n".join(f"{json.dumps(name)}: {json.dumps(value)}" for name, value in sorted(describe().items())) + "\n}")
