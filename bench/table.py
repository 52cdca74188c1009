"""Tables on the terminal and as CSV. A table is a list of headings and a list of rows of values."""
import csv
import math
import os
import re
from collections.abc import Sequence

from bench import record

# The headings of columns with the project's own targets, which only the terminal shows.
TARGET = re.compile(r"(required|target|reached)\b")

_figures: dict[str, int] = {}  # how many measured figures each printed table has, by its title


def text(value):
    """Formats a value with three significant digits: a benchmark is not more accurate than that."""
    if value is None:
        return ""
    if isinstance(value, float):
        if abs(value) < 0.0005:
            return "0"
        if abs(value) >= 100:
            return f"{value:,.0f}"
        return f"{value:.{3 if abs(value) < 0.1 else 2 if abs(value) < 10 else 1}f}"
    if isinstance(value, int):
        return f"{value:,}"
    return str(value)


def show(title: str, headings: Sequence[str], rows: Sequence[Sequence[object]],
         targets: str = "") -> None:
    """Prints the table, and records it for the page of results, without the columns of targets.

    The title states the conditions. `targets` is a remark that only the terminal shows.
    """
    _figures[title] = sum(isinstance(value, float) and math.isfinite(value)
                          for row in rows for value in row)
    remark = f" ({targets})" if targets else ""
    print(f"\n{title}{remark}\n\n{markdown(headings, rows)}\n", flush=True)
    public = [i for i, heading in enumerate(headings) if not TARGET.match(heading)]
    record.current.tables.append((title, markdown([headings[i] for i in public],
                                                  [[row[i] for i in public] for row in rows])))


def markdown(headings: Sequence[str], rows: Sequence[Sequence[object]]) -> str:
    shown = [[text(value) for value in row] for row in rows]
    numeric = [any(isinstance(row[i], (int, float)) for row in rows) for i in range(len(headings))]
    return aligned([headings, *shown], numeric)


def aligned(lines: Sequence[Sequence[str]], numeric: Sequence[bool]) -> str:
    """Markdown of the headings and rows in `lines`, with numeric columns aligned to the right."""
    widths = [max(map(len, column)) for column in zip(*lines)]

    def line(row: Sequence[str]) -> str:
        padded = (cell.rjust(w) if n else cell.ljust(w) for cell, w, n in zip(row, widths, numeric))
        return "| " + " | ".join(padded) + " |"

    rules = ("-" * (w + 1) + (":" if n else "-") for w, n in zip(widths, numeric))
    return "\n".join([line(lines[0]), "|" + "|".join(rules) + "|", *map(line, lines[1:])])


def cells(table: str) -> list[list[str]]:
    """The cells of a table in Markdown: its headings, the rule below them, and then its rows."""
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines()]


def what_is_missing() -> str | None:
    """What keeps the tables printed so far from being a result; None: they are one."""
    if not _figures:
        return "it printed no table"
    return next((f"it printed no figure in the table '{title}'"
                 for title, count in _figures.items() if count == 0), None)


def save(path, headings, rows):
    """Writes the table as CSV, with full precision."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", newline="", encoding="utf-8") as file:
        writer = csv.writer(file)
        writer.writerow(headings)
        writer.writerows(["" if value is None else value for value in row] for row in rows)
    print(f"wrote {path}")
