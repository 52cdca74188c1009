"""header_filter.py HEADER: prints what Doxygen reads instead of a header: its public declarations,
with their plain comments as documentation. Relies on the layout that clang-format gives them."""

import dataclasses
import os
import re
import sys
from collections.abc import Iterator

import comments
import public

LITERAL = r'''"(?:\\.|[^"\\])*"|(?<!\w)'(?:\\.|[^'\\])*'|/\*.*?\*/'''
HEADING = re.compile(r"---- (.+?) ----(?: (.*))?|(.+?) -{4,}")
SCOPE = re.compile(r"(namespace|class|struct|enum)\b[^(=]*\{")


@dataclasses.dataclass
class Item:
    """A part of a scope. `kind` is declaration, comment, heading, label or blank; or namespace,
    class, struct or enum, which have a body."""
    kind: str
    code: list[str] = dataclasses.field(default_factory=list)
    comment: list[str] = dataclasses.field(default_factory=list)  # above it
    trailing: list[str] = dataclasses.field(default_factory=list)  # behind it
    body: list["Item"] = dataclasses.field(default_factory=list)


def split(line: str) -> tuple[str, str | None]:
    """Returns the code of a line, and its comment."""
    for token in re.finditer(f"{LITERAL}|//", line):
        if token[0] == "//":
            return line[:token.start()].rstrip(), line[token.end():].removeprefix(" ")
    return line.rstrip(), None


def parse(lines: list[str], in_enum: bool = False) -> list[Item]:
    """Takes lines from the front of the list, up to the end of the scope."""
    items: list[Item] = []
    while lines:
        if lines[0].startswith("CORACLE_FIELDS("):  # it has no semicolon, and declares no name
            del lines[0]
            continue
        code, comment = split(lines[0])
        if code.strip() and not re.match(r" *(\}|#(?!define)|(public|protected|private):)", code):
            item = parse_declaration(lines, in_enum)
            if items and items[-1].kind == "comment":
                item.comment = items.pop().comment
            items.append(item)
            continue
        del lines[0]
        if code.strip().startswith("}"):
            break
        if code.startswith(("#if", "#else", "#endif")):
            continue
        if code.strip():
            items.append(Item("blank" if code.startswith("#") else "label", [code.strip()]))
        elif comment is None:
            items.append(Item("blank"))
        elif heading := HEADING.fullmatch(comment):
            items.append(Item("heading", [heading[1] or heading[3]]))
            items += [Item("comment", comment=[heading[2]])] if heading[2] else []
        elif not comment.startswith("NOLINT"):
            if not items or items[-1].kind != "comment":
                items.append(Item("comment"))
            items[-1].comment.append(comment)
    return items


def parse_declaration(lines: list[str], in_enum: bool) -> Item:
    item = Item("declaration")
    depth = 0
    while True:
        line = lines.pop(0)
        code, comment = split(line)
        code = re.sub(r"\[\[nodiscard\]\] ?", "", code)
        code = code.replace("Task<>", "Task<void>")  # Doxygen would show only `Task`
        item.code.append(re.sub(r"(?<= )/\*(\w+)\*/", r"\1", code))  # names of unused parameters
        if depth == 0 and (scope := SCOPE.fullmatch(code.strip())):
            item.kind = scope[1]
            item.body = parse(lines, in_enum=item.kind == "enum")
            return item
        bare = re.sub(LITERAL, "", code)
        depth += sum(map(bare.count, "({")) - sum(map(bare.count, ")}"))
        if item.code[0].startswith("#define"):
            if not code.endswith("\\"):
                return item
        elif depth == 0 and bare.endswith("," if in_enum else (";", "}")):
            # A brace that is indented further may end a requires clause instead.
            if bare.strip() != "}" or comments.indent(code) == comments.indent(item.code[0]):
                break
    if comment is not None and not comment.startswith("NOLINT"):
        item.trailing.append(comment)
        column = line.index("//", len(split(line)[0]))
        while lines and lines[0].startswith(" " * column + "//"):
            item.trailing.append(lines.pop(0).strip()[2:].strip())
    return item


def name_of(item: Item) -> str:
    """Returns the declared name: `read`, `Channel::Send`, and `Codec<>` for a specialization."""
    text = re.sub(r"\[\[.*?\]\]", "", " ".join(line.strip() for line in item.code))
    if "operator" in text.partition("(")[0]:
        return "operator"
    while (shorter := re.sub(r"<[^<>]*>", "@", text)) != text:
        text = shorter
    text = re.sub(r"template @|requires ?\((?:[^()]|\([^()]*\))*\)|@(?=::)", "", text)
    found = (re.match(r"\s*(?:namespace|class|struct|enum class|enum) ([\w:@]+)", text)
             or re.search(r"([~\w:@]+) ?[(={;,]", text))
    return found[1].replace("@", "<>") if found else ""


def document(item: Item, in_enum: bool) -> list[str]:
    lines = item.comment + ([""] + item.trailing if item.trailing else [])
    summary = "" if in_enum else comments.brief(lines)  # an enum's table would show both
    return ([f"\\brief {summary}", ""] if summary else []) + comments.details(lines)


def slashes(lines: list[str]) -> list[str]:
    return ["/**", *lines, "*/"] if lines else []


def visible(items: list[Item], scope: str, header: str) -> Iterator[Item]:
    """Leaves out what is not public. A mark covers a section, or the declarations that follow it up
    to the next blank line or comment."""
    is_accessible, in_marked_section, is_marked = scope != "class", False, False
    for item in items:
        if item.kind == "label":
            is_accessible, in_marked_section = item.code == ["public:"], False
        elif item.kind == "heading":
            in_marked_section = bool(public.MARK.search(item.code[0]))
        if item.comment or item.kind in ("blank", "label", "heading"):
            is_marked = bool(public.MARK.search(" ".join(item.comment)))
        if not is_accessible or in_marked_section or is_marked:
            continue
        if item.kind in ("blank", "label", "heading", "comment") or is_public(item, scope, header):
            yield item


def is_public(item: Item, scope: str, header: str) -> bool:
    name, code = name_of(item), " ".join(item.code)
    if public.MARK.search(" ".join(item.trailing)):
        return False
    if re.match(r" *(static_assert|friend (class|struct))", code):
        return False
    if item.kind == "declaration" and re.search(r"\b(class|struct) \w+;$", code):
        return bool(item.comment) and not code.startswith(" ")  # a template for users to specialize
    if item.kind == "namespace":
        return not public.MECHANISM_NAME.fullmatch(name)
    if scope != "namespace":
        return True
    defines_member = item.kind == "declaration" and "::" in name
    return not defines_member and public.is_public_name(header, name)


def shares_comment(first: Item, later: Item) -> bool:
    """Whether the comment of `first` may also be about a declaration that follows it directly."""
    def type_of_field(item: Item) -> str:
        before = item.code[0].partition(f" {name_of(item)}")[0]
        return "" if f"{name_of(item)}(" in " ".join(item.code) else before

    return (first.kind == later.kind == "declaration" and name_of(later) != "operator"
            and not re.match(r"~|[A-Z]", name_of(later))  # constructors, destructors and types
            and type_of_field(first) == type_of_field(later))


def render(items: list[Item], scope: str, header: str) -> list[str]:
    out: list[str] = []
    in_group = False
    loose: list[str] = []  # a comment that a blank line separates from the next declaration
    after_heading = False
    commented: Item | None = None
    for item in visible(items, scope, header):
        if item.kind == "heading":
            if scope in ("class", "struct"):
                out += ["/** @} */"] if in_group else []
                out += ["/**", f"\\name {comments.escape(item.code[0])}", "*/", "/** @{ */"]
                in_group = True
        elif item.kind == "comment" and after_heading and in_group:
            out[-2:-2] = comments.details(item.comment)  # about the whole section
        elif item.kind == "comment":
            loose += item.comment + [""]
        elif item.kind in ("blank", "label"):
            out += item.code if item.kind == "label" else [""]
            commented = None
        else:
            text = document(item, scope == "enum")
            if text:
                commented = item if item.comment else None
            elif commented and scope != "enum" and shares_comment(commented, item):
                name = name_of(commented)
                text = document(commented, False) if name == name_of(item) else [
                    f"See also <code>\\ref {name}</code>."]
            else:
                commented = None
            out += slashes(text + comments.details(loose)) + render_code(item, header)
            loose = []
        after_heading = item.kind == "heading"
    return out + (["/** @} */"] if in_group else [])


def render_code(item: Item, header: str) -> list[str]:
    if item.kind == "declaration":
        return [re.sub(r"^(struct \w+);$", r"\1 {};", line) for line in item.code]
    head = re.sub(r"(,| :) private [\w:]+", "", item.code[-1])
    return [*item.code[:-1], head, *render(item.body, item.kind, header),
            "}" if item.kind == "namespace" else "};"]


def translate(header: str, text: str) -> str:
    """`header` is the path from the root."""
    items = parse(text.split("\n"))
    about = items.pop(0) if items and items[0].kind == "comment" else Item("comment")
    declared = {name_of(item) for namespace in items for item in namespace.body}
    if gone := set(public.FROM_SUBFOLDERS.get(header, [])) - declared:
        raise SystemExit(f"docs/tools/public.py names what {header} does not declare: {gone}")
    out = slashes(["\\file", *document(about, False)]) + render(items, "namespace", header)
    return "\n".join(out) + "\n"


if __name__ == "__main__":
    with open(sys.argv[1], encoding="utf-8") as file:
        path = os.path.relpath(os.path.realpath(sys.argv[1]), public.ROOT)
        sys.stdout.buffer.write(translate(path, file.read()).encode())
