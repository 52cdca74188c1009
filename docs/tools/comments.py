"""Translates one of our plain comments, without its slashes, into Doxygen's markup."""

import re
import textwrap

WORD = "(?:Returns?|Throws|Canceled|Borrows|Requires)"
# `Throws     Error ...`, or `Throws, Canceled   as above.` With one space it is a sentence.
CONTRACT = re.compile(rf" {{0,2}}({WORD}(?:, {WORD})*) {{2,}}(\S.*)")


def escape(text: str) -> str:
    text = re.sub(r'[\\@#%<>&$"|]|---?', r"\\\g<0>", text)
    text = re.sub(r"(^|[^\w>]|\b\d+)::", r"\1\\::", text)  # otherwise a request for a link
    return re.sub(r"(?<=/)(?=\*)|(?<=\*)(?=/)", "&zwj;", text)  # otherwise a comment in a comment


def inline(text: str) -> str:
    return re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(text))


def first_sentence(text: str) -> str:
    """A period does not end a sentence in code, in an ellipsis, or after `e.g`."""
    for token in re.finditer(r'`[^`]*`|\.\.\.|e\.g\.|(\."?(?= |$))', text):
        if token[1]:
            return text[:token.end()]
    return text


def indent(line: str) -> int:
    return len(line) - len(line.lstrip())


def blocks(lines: list[str]) -> list[tuple[str, list[str]]]:
    """Splits a comment into (kind, lines). The kind is `text`, `item`, `code` or contract words."""
    found: list[tuple[str, list[str]]] = []
    kind = ""  # of the block that the next line may continue
    after_contract = False
    for line in lines:
        if contract := CONTRACT.fullmatch(line):
            kind, after_contract = contract[1], True
            found.append((kind, [contract[2]]))
        elif not line.strip():
            if kind == "code":
                found[-1][1].append("")
            else:
                kind = ""
            after_contract = False
        elif (after_contract and indent(line) > 2) or (kind == "item" and indent(line) > 0):
            found[-1][1].append(line.strip())
        elif line.startswith("- "):
            kind = "item"
            found.append((kind, [line[2:]]))
        else:
            wanted = "code" if indent(line) > 0 and not after_contract else "text"
            if kind != wanted:
                kind = wanted
                found.append((kind, []))
            found[-1][1].append(line if kind == "code" else line.strip())
    return found


def brief(lines: list[str]) -> str:
    """Returns the line that lists of members show."""
    for kind, block in blocks(lines)[:1]:
        sentence = first_sentence(" ".join(block))
        if kind == "text":
            return inline(sentence)
        if kind.startswith("Return"):
            return inline(f"{kind} {sentence}")
    return ""


def details(lines: list[str]) -> list[str]:
    """Returns the whole comment."""
    out: list[str] = []
    for kind, block in blocks(lines):
        if kind == "code":
            code = textwrap.dedent("\n".join(block)).strip("\n")
            is_cpp = re.search(r"([;{}]|\) \.\.\.)( +//.*)?$", code, re.M)
            command = "code" if is_cpp else "verbatim"  # a table gets no colors
            out += [f"\\{command}", *code.split("\n"), f"\\end{command}", ""]
            continue
        text = inline(" ".join(block))
        if kind == "text":
            out += [text, ""]
        elif kind == "item":
            if out[-2:] == ["</ul>", ""]:
                del out[-2:]
            else:
                out.append("<ul>")
            out += [f"<li>{text}</li>", "</ul>", ""]
        else:  # the percent sign keeps the title from becoming a link to the class Canceled
            title = re.sub(r"Return\b", "Returns", kind).replace("Canceled", "%Canceled")
            out += [f"\\par {title}", text, ""]
    return out
