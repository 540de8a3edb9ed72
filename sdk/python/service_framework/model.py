"""Models of pydantic 1 and 2. They are known by their methods, so that services without pydantic need none."""

from __future__ import annotations

import json
from typing import Any

from .misfit import Misfit, Problem
from .shape import Schema, Shape


def is_model(kind: Any) -> bool:
    """For a class."""
    return hasattr(kind, "model_validate") or (hasattr(kind, "parse_obj") and hasattr(kind, "__fields__"))


def model_as_json(value: Any) -> Any:
    """As the model itself writes it, with its aliases and serializers."""
    if hasattr(value, "model_dump"):
        return value.model_dump(mode="json", by_alias=True)
    return json.loads(value.json(by_alias=True))


def model_hints(kind: Any) -> dict[str, Any]:
    """The types of its fields, by their names in JSON. A root model has only `__root__`."""
    if not hasattr(kind, "model_fields"):
        return {field.alias: field.outer_type_ for field in kind.__fields__.values()}
    if getattr(kind, "__pydantic_root_model__", False):
        return {"__root__": kind.model_fields["root"].annotation}
    computed = kind.__pydantic_decorators__.computed_fields
    hints = {field.info.alias or name: field.info.return_type for name, field in computed.items()}
    for name, field in kind.model_fields.items():
        if not field.exclude:  # a dict in place of the model may have either name
            hints[name] = hints[field.serialization_alias or name] = field.annotation
    return hints


def as_declared_model(kind: Any, value: Any) -> Any:
    """An object of a model of pydantic 2 as `kind` writes it, which leaves out the fields of subclasses at any depth.
    None for other values, and if a field has a value of another type, which pydantic would write whole."""
    if not hasattr(kind, "model_validate") or not isinstance(value, kind.__pydantic_generic_metadata__["origin"] or kind):
        return None
    try:
        if type(value) is kind:
            return value.model_dump(mode="json", by_alias=True, warnings="error")
        excluded = {name for name, field in type(value).model_fields.items() if field.exclude}
        return kind.__pydantic_serializer__.to_python(value, mode="json", by_alias=True, exclude=excluded, warnings="error")
    except (ValueError, RuntimeError, TypeError):  # TypeError: a model_dump without this option
        return None


def model_shape(kind: Any) -> Shape:
    is_new = hasattr(kind, "model_validate")
    validate = kind.model_validate if is_new else kind.parse_obj

    def read(value: Any) -> Any:
        try:
            return validate(value)
        except ValueError as refused:
            raise _misfit(refused) from refused

    schema = _schema_of(kind.model_json_schema() if is_new else kind.schema())
    if not is_new:
        _add_nulls(schema, kind)
    return Shape(schema, "object", read)


def _add_nulls(schema: Schema, kind: Any) -> None:
    """Pydantic 1 describes Optional[T] as T."""
    for field in getattr(getattr(kind, "__pydantic_model__", kind), "__fields__", {}).values():
        _add_null(schema if field.name == "__root__" else schema.get("properties", {}).get(field.alias), field)


def _add_null(schema: Any, field: Any) -> None:
    if not isinstance(schema, dict):
        return
    inner = schema.get("allOf", [schema])[0]
    if field.sub_fields:
        parts: Any = next((inner[key] for key in ("anyOf", "oneOf", "items", "additionalProperties") if key in inner), [])
        for part, sub_field in zip(parts if isinstance(parts, list) else [parts], field.sub_fields):
            _add_null(part, sub_field)
    else:
        _add_nulls(inner, field.type_)
    rules = [key for key in schema if key not in ("title", "description", "default")]
    if field.allow_none and rules:
        schema["anyOf"] = [{key: schema.pop(key) for key in rules}, {"type": "null"}]


def _misfit(refused: Any) -> Misfit:
    if not callable(getattr(refused, "errors", None)):
        return Misfit(Problem("", str(refused)))
    problems = []
    for error in refused.errors():
        problem = Problem("", error["msg"])
        for step in reversed(error["loc"]):
            if step != "__root__":  # the whole model, in pydantic 1
                problem = problem.under(f"[{step}]" if isinstance(step, int) else str(step))
        problems.append(problem)
    return Misfit(*problems)


def _schema_of(schema: Schema) -> Schema:
    """The schema with its definitions in place: references would not be found inside the schema of a method."""
    definitions = {**schema.pop("definitions", {}), **schema.pop("$defs", {})}

    def placed(part: Any, inside: tuple[str, ...]) -> Any:
        if isinstance(part, list):
            return [placed(one, inside) for one in part]
        if not isinstance(part, dict):
            return part
        name = str(part.get("$ref", "")).rpartition("/")[2]
        found = {name: placed(one, inside) for name, one in part.items() if name != "$ref"}
        if not name:
            return found
        if name in inside:  # a type that contains itself
            return {"type": "object", **found}
        return {**placed(definitions.get(name, {}), (*inside, name)), **found}

    whole: Schema = placed(schema, ())
    return whole
