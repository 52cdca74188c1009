"""Makes the tables of docs/reference/options.md from Doxygen's XML."""

import pathlib
import re
import textwrap
from xml.etree import ElementTree

# The structs that get a table.
OPTIONS = re.compile(r".*(Options|Limits|Lifetime)|raft::(Timing|Replication)|net::KeepAlive"
                     r"|Backoff|net::sim::Link|sim::DiskDelays")
FIRST = ["raft::Options", "raft::Replication", "raft::Timing"]  # in their layer
# The fields that applications need not set, which are listed at the end.
APART = ["raft::Options::newest_release"]
LAYERS = ["runtime", "net", "raft"]
UNITS = {"microseconds": "µs", "milliseconds": "ms", "seconds": "s", "minutes": "min", "hours": "h",
         "10": "KiB", "20": "MiB", "30": "GiB"}


def cell(text: str) -> str:
    """Returns the text of a comment as Markdown, on one line."""
    parts = re.split(r"(`[^`]*`)", " ".join(text.split()))
    for index in range(0, len(parts), 2):
        part = re.sub(r"[\\<*]", r"\\\g<0>", parts[index])
        parts[index] = re.sub(r"\bdocs/(\S+)\.md\b", r"[\1](../\1.md)", part)
    return "".join(parts).replace("|", "\\|")


def text_of(element: ElementTree.Element | None) -> str:
    """Returns a description as the text of a comment."""
    if element is None:
        return ""
    text = (element.text or "") + "".join(text_of(child) + (child.tail or "") for child in element)
    if element.tag in ("computeroutput", "verbatim", "programlisting"):
        return f"`{text.strip()}`"
    return text + " " * (element.tag in ("para", "sp", "title", "codeline"))


def code_of(element: ElementTree.Element | None) -> str:
    """Returns C++ with our spacing, which Doxygen changes."""
    code = " ".join("".join(element.itertext()).split()) if element is not None else ""
    code = re.sub(r"(?<=\w<) | (?=>)", "", code)
    return re.sub(r" ([*&]) ?", r"\1 ", code).strip()


def default(initializer: str, type_name: str) -> str:
    value = initializer.removeprefix("=").strip()
    if value in ("", "{}"):
        if re.fullmatch(r"Duration|TimeSpan|int|double|std::(size|u?int\d+)_t", type_name):
            return "0"
        return "empty" if type_name.startswith("std::") else "`{}`"
    plain = re.sub(r"std::chrono::(\w+)\((\d+)\)", lambda time: f"{time[2]} {UNITS[time[1]]}",
                   value)
    plain = re.sub(r"std::(?:size_t|uint64_t)\{(\d+)\} << ([123])(\d)U?\b",
                   lambda size: f"{int(size[1]) << int(size[3])} {UNITS[size[2] + '0']}", plain)
    plain = re.sub(r"^\{(?:\.min = )?(\d+ \w+), (?:\.max = )?(\d+ \w+)(, \{\})?\}$", r"\1 to \2",
                   plain)
    plain = plain.replace("Duration::zero()", "0").replace("'", ",")
    return plain if re.fullmatch(r"\d[\w ,.]*", plain) else f"`{value}`"


def anchor(name: str) -> str:
    return name.replace("::", "").lower()


def table(name: str, struct: ElementTree.Element, names: dict[str, str]) -> list[str]:
    """`names` has the name of each struct with a table, by its id."""
    about = f"In [{header_of(struct)}](../../{header_of(struct)}). "
    about += cell(text_of(struct.find("detaileddescription")))
    out = [f"### {name}", "",
           *textwrap.wrap(about, 120, break_long_words=False, break_on_hyphens=False), "",
           "| field | type | default | meaning |", "| --- | --- | --- | --- |"]
    out += [f"| `{field}` | {cells} |" for field, cells in fields(struct, names).items()
            if f"{name}::{field}" not in APART]
    return out + [""]


def table_apart(structs: dict[str, ElementTree.Element], names: dict[str, str]) -> list[str]:
    out = ["## Fields for tests", "", "Applications need not set these fields.", "",
           "| field | type | default | meaning |", "| --- | --- | --- | --- |"]
    for full_name in APART:
        name, _, field = full_name.rpartition("::")
        out.append(f"| [`{full_name}`](#{anchor(name)}) | {fields(structs[name], names)[field]} |")
    return out + [""]


def fields(struct: ElementTree.Element, names: dict[str, str]) -> dict[str, str]:
    """Returns the cells with the type, the default and the meaning of each field, by its name."""
    out = {}
    for field in struct.iterfind(".//memberdef[@kind='variable'][@static='no']"):
        type_name = code_of(field.find("type"))
        shown = f"`{type_name}`"
        for reference in field.iterfind("type/ref"):
            if target := names.get(reference.attrib["refid"]):
                shown = f"[{shown}](#{anchor(target)})"
        value = default(code_of(field.find("initializer")), type_name)
        meaning = cell(text_of(field.find("detaileddescription")))
        out[field.findtext("name", "")] = f"{shown} | {value} | {meaning}"
    return out


def header_of(struct: ElementTree.Element) -> str:
    return struct.findall("location")[0].attrib["file"].removeprefix("coracle/")


def tables(xml: pathlib.Path) -> str:
    names = {}
    for compound in ElementTree.parse(xml / "index.xml").iterfind("compound[@kind='struct']"):
        name = compound.findtext("name", "").removeprefix("coracle::")
        if OPTIONS.fullmatch(name):
            names[compound.attrib["refid"]] = name
    structs = {name: ElementTree.parse(xml / f"{refid}.xml").findall("compounddef")[0]
               for refid, name in names.items()}
    out = []
    for layer in LAYERS:
        ours = sorted((name for name in structs if header_of(structs[name]).startswith(layer)),
                      key=lambda name: (name not in FIRST, "sim::" in name, name))
        out += [f"## {layer}", ""]
        for name in ours:
            out += table(name, structs[name], names)
    return "\n".join(out + table_apart(structs, names))
