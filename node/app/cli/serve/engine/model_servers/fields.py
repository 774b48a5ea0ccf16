"""The fields of a request, from JSON or from a form. Each is checked where it is read."""

from collections.abc import Mapping, Sequence
from typing import Any


class ApiError(Exception):
    """What is wrong with a request. @param param the field, for programs"""

    def __init__(self, message: str, *, param: str | None = None, status: int = 400, code: str | None = None) -> None:
        super().__init__(message)
        self.param = param
        self.status = status
        self.code = code


class Fields:
    def __init__(self, values: Mapping[str, Any]) -> None:
        self.values = {name: value for name, value in values.items() if value is not None}

    def __contains__(self, name: str) -> bool:
        return name in self.values

    def wrong(self, name: str, wanted: str) -> ApiError:
        return ApiError(f"'{name}' must be {wanted}", param=name)

    def required(self, name: str, wanted: str) -> Any:
        if name not in self.values:
            raise ApiError(f"'{name}' is missing: {wanted}", param=name)
        return self.values[name]

    def text(self, name: str, default: str = "") -> str:
        value = self.values.get(name, default)
        if not isinstance(value, str):
            raise self.wrong(name, "a text")
        return value

    def choice(self, name: str, options: Sequence[str], default: str) -> str:
        value = self.text(name, default)
        if value not in options:
            raise self.wrong(name, f"one of {', '.join(options)}")
        return value

    def yes(self, name: str, default: bool = False) -> bool:
        value = self.values.get(name, default)
        # Forms only have texts.
        value = {"true": True, "false": False}.get(value.lower()) if isinstance(value, str) else value
        if not isinstance(value, bool):
            raise self.wrong(name, "true or false")
        return value

    def number(self, name: str, default: float, least: float, most: float) -> float:
        value = self.values.get(name, default)
        try:
            number = float(value) if isinstance(value, (int, float, str)) and not isinstance(value, bool) else None
        except ValueError:
            number = None
        if number is None or not least <= number <= most:
            raise self.wrong(name, f"a number from {least:g} to {most:g}")
        return number

    def whole(self, name: str, default: int, least: int, most: int) -> int:
        number = self.number(name, default, least, most)
        if number != int(number):
            raise self.wrong(name, f"a whole number from {least} to {most}")
        return int(number)
